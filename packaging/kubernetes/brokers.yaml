# Three members survive the loss of one, five the loss of two. kustomization.yaml has their number.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: weir
  labels: { app: weir }
spec:
  serviceName: weir
  # The first three wait for each other. Updates go one by one all the same.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: weir }
  template:
    metadata:
      labels: { app: weir }
    spec:
      terminationGracePeriodSeconds: 15
      automountServiceAccountToken: false
      # Kubernetes would set variables such as WEIR_PORT, which look like settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 7400
        runAsGroup: 7400
        fsGroup: 7400
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: weir }
      containers:
        - name: broker
          image: weir
          command: [sh, /scripts/start.sh]
          env:
            - name: NODE
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: DOMAIN, value: weir.$(NAMESPACE).svc }
            - { name: WEIR_DATA, value: /var/lib/weir }
            - { name: WEIR_HTTP, value: "0.0.0.0:7400" }
            - { name: WEIR_RAFT, value: "0.0.0.0:7401" }
            # Without a limit of CPU, a broker would start a thread for each core of the machine.
            - { name: WEIR_NET_THREADS, value: "2" }
            - { name: WEIR_ADMIN_TOKEN_FILE, value: /etc/weir/admin.token }
            - { name: WEIR_RAFT_SECRET_FILE, value: /etc/weir/members.secret }
            - { name: WEIR_HTTP_TLS_CERT, value: /etc/weir/weir.pem }
            - { name: WEIR_HTTP_TLS_KEY, value: /etc/weir/weir.key }
            # For `weir` commands: kubectl exec weir-0 -- weir cluster status
            - { name: WEIR_SERVER, value: "https://weir-clients.$(NAMESPACE).svc:7400" }
            - { name: WEIR_CA, value: /etc/weir/weir.pem }
            - { name: WEIR_TOKEN_FILE, value: /etc/weir/admin.token }
          ports:
            - { name: https, containerPort: 7400 }
            - { name: raft, containerPort: 7401 }
          # A broker opens its data before it answers, which can take minutes.
          startupProbe:
            httpGet: { path: /healthz, port: https, scheme: HTTPS }
            periodSeconds: 2
            failureThreshold: 900
          livenessProbe:
            httpGet: { path: /healthz, port: https, scheme: HTTPS }
            periodSeconds: 10
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: https, scheme: HTTPS }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            requests: { cpu: 500m, memory: 1Gi }
            # The broker keeps to three quarters of it.
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/weir }
            - { name: credentials, mountPath: /etc/weir, readOnly: true }
            - { name: scripts, mountPath: /scripts, readOnly: true }
      volumes:
        - name: credentials
          secret: { secretName: weir-credentials, defaultMode: 0440 }
        - name: scripts
          configMap: { name: weir-scripts }
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
---
# Whoever empties machines takes one broker at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: weir
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: weir }
