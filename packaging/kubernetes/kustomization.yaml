# weir on Kubernetes: three brokers, or more. README.md one folder up says how to begin.
#   ./credentials.sh && kubectl apply -k .
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [services.yaml, brokers.yaml]
# Change the number of members here. The next apply would undo `kubectl scale`.
replicas:
  - { name: weir, count: 3 }
# The image that docker/Dockerfile builds, in a registry that your cluster reaches.
images:
  - name: weir
    newName: weir
    newTag: latest
# Their names end in a digest, so a change restarts the brokers one after the other.
configMapGenerator:
  - name: weir-scripts
    files: [start.sh]
secretGenerator:
  - name: weir-credentials
    files: [admin.token, members.secret, weir.pem, weir.key]
