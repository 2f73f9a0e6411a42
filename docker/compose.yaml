# One broker without tokens or encryption at localhost:7400, for the examples of README.md:
#   docker compose -f docker/compose.yaml up --build try
#   docker compose -f docker/compose.yaml exec try weir bench pub --seconds 2
#
# Three brokers on one machine, with tokens and encryption, watched by Prometheus:
#   docker compose -f docker/compose.yaml up --build
#   docker compose -f docker/compose.yaml exec n1 weir cluster status
#   docker compose -f docker/compose.yaml exec n1 weir token create shop --allow 'pub:orders/**'
# Programs on this machine reach them at https://localhost:7411, 7412 and 7413, with such a token. They trust this file:
#   docker compose -f docker/compose.yaml cp n1:/etc/weir/weir.pem .
#
# http://localhost:3000 shows the dashboard, http://localhost:9090/alerts the alerts. To leave both out, name what you
# want: `up --build n1 n2 n3`.
#
# To try a bucket, write this file before `up`. It adds an S3 server, and has the brokers use it:
#   printf 'COMPOSE_PROFILES=bucket\nBUCKET_SECRET=%s\n' "$(openssl rand -hex 32)" > docker/.env
# That server shares the brokers' machine, so it does not protect against the loss of it.
#
# Settings may also be variables, such as WEIR_RETENTION_AGE: 7d. One that is empty counts as not set.
name: weir

x-container: &container
  # The service `credentials` builds it, and the others depend on that service.
  image: weir
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-broker: &broker
  <<: *container
  restart: unless-stopped
  stop_grace_period: 15s
  networks: [brokers, published]
  depends_on:
    credentials: { condition: service_completed_successfully }
  environment: &settings
    WEIR_PEERS: n1=n1:7401,n2=n2:7401,n3=n3:7401
    WEIR_RAFT: 0.0.0.0:7401
    WEIR_RAFT_SECRET_FILE: /etc/weir/members.secret
    WEIR_ADMIN_TOKEN_FILE: /etc/weir/admin.token
    WEIR_HTTP_TLS_CERT: /etc/weir/weir.pem
    WEIR_HTTP_TLS_KEY: /etc/weir/weir.key
    WEIR_BUCKET_URL: ${BUCKET_SECRET:+http://s3:8333/weir}
    WEIR_BUCKET_ALLOW_HTTP: ${BUCKET_SECRET:+true}
    AWS_ACCESS_KEY_ID: compose
    AWS_SECRET_ACCESS_KEY: ${BUCKET_SECRET:-}
    # For `weir` commands in these containers.
    WEIR_SERVER: https://n1:7400,https://n2:7400,https://n3:7400
    WEIR_CA: /etc/weir/weir.pem
    WEIR_TOKEN_FILE: /etc/weir/admin.token

services:
  # Makes the files of docs/operating.md#start-three-brokers, the first time. The volume keeps them.
  credentials:
    <<: *container
    build:
      context: ..
      dockerfile: docker/Dockerfile
    network_mode: none
    volumes: ["credentials:/etc/weir"]
    entrypoint: ["bash", "-euo", "pipefail", "-c"]
    command:
      - |
        cd /etc/weir
        [ ! -e complete ] || exit 0
        umask 077
        rm -f members.secret admin.token weir.key weir.pem ca.key ca.pem
        weir secret create members.secret
        echo "weir_admin_$$(openssl rand -base64 32 | tr '+/' '-_' | tr -d '=')" > admin.token
        weir certificate create localhost 127.0.0.1 n1 n2 n3 --days 3650
        # weir.pem ends with the CA's certificate. Without the CA's key, nobody can sign for other hosts.
        rm ca.key ca.pem
        touch complete
  n1:
    <<: *broker
    environment: { <<: *settings, WEIR_NODE: n1, WEIR_ADVERTISE_HTTP: "n1:7400" }
    ports: ["127.0.0.1:7411:7400"]
    volumes: ["n1:/var/lib/weir", "credentials:/etc/weir:ro"]
  n2:
    <<: *broker
    environment: { <<: *settings, WEIR_NODE: n2, WEIR_ADVERTISE_HTTP: "n2:7400" }
    ports: ["127.0.0.1:7412:7400"]
    volumes: ["n2:/var/lib/weir", "credentials:/etc/weir:ro"]
  n3:
    <<: *broker
    environment: { <<: *settings, WEIR_NODE: n3, WEIR_ADVERTISE_HTTP: "n3:7400" }
    ports: ["127.0.0.1:7413:7400"]
    volumes: ["n3:/var/lib/weir", "credentials:/etc/weir:ro"]

  # Anybody who reaches this broker may do everything. So it has a network of its own, and is published only on loopback.
  try:
    <<: *container
    profiles: [try]
    networks: [try]
    depends_on:
      credentials: { condition: service_completed_successfully }
    command: ["serve", "--insecure", "--advertise-http", "localhost:7400"]
    ports: ["127.0.0.1:7400:7400"]
    volumes: ["try:/var/lib/weir"]

  # SeaweedFS. Only its S3 gateway listens beyond the container's loopback, and only the network `brokers` reaches that.
  s3:
    image: chrislusf/seaweedfs:4.18
    profiles: [bucket]
    restart: unless-stopped
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    networks: [brokers]
    environment:
      AWS_ACCESS_KEY_ID: compose
      AWS_SECRET_ACCESS_KEY: ${BUCKET_SECRET:-}
    volumes: ["s3:/var/lib/s3"]
    entrypoint: ["sh", "-eu", "-c"]
    command:
      - |
        # Without a key, SeaweedFS would let everybody in.
        [ -n "$$AWS_SECRET_ACCESS_KEY" ] || { echo "BUCKET_SECRET is not set; see the top of compose.yaml" >&2; exit 2; }
        administer() { echo "$$1" | weed shell -master=127.0.0.1:9333; }
        for _ in $$(seq 120); do
          administer s3.bucket.list | grep -qw weir && break
          administer "s3.bucket.create -name weir" || true
          sleep 1
        done &
        exec weed server -s3 -dir=/var/lib/s3 -ip=127.0.0.1 -s3.ip.bind=0.0.0.0 -s3.port.iceberg=0 \
          -master.peers=none -master.telemetry=false -master.volumeSizeLimitMB=1024 -volume.max=0

  # Gives Prometheus a token that allows nothing else, the first time.
  watcher:
    <<: *container
    restart: on-failure
    networks: [brokers]
    depends_on:
      n1: { condition: service_healthy }
      n2: { condition: service_healthy }
      n3: { condition: service_healthy }
    environment: *settings
    volumes: ["watcher:/var/lib/weir", "credentials:/etc/weir:ro"]
    entrypoint: ["bash", "-euo", "pipefail", "-c"]
    command:
      - |
        cd /var/lib/weir
        # The volume has the mode of the image's directory, and Prometheus runs as another user.
        chmod 0755 .
        [ ! -e complete ] || exit 0
        # The first token must be an admin's. Nobody keeps this one, because admin.token gives the same rights.
        weir token create first --allow admin --timeout 60 > /dev/null || true
        weir token rm prometheus --timeout 60 || true
        rm -f prometheus.token
        weir token create prometheus --allow metrics --out prometheus.token --timeout 60
        cp -f /etc/weir/weir.pem .
        chmod 0444 prometheus.token weir.pem
        touch complete
  prometheus:
    image: prom/prometheus:v2.53.2
    restart: unless-stopped
    networks: [brokers, published]
    depends_on:
      watcher: { condition: service_completed_successfully }
    ports: ["127.0.0.1:9090:9090"]
    volumes: ["prometheus:/prometheus", "./prometheus:/etc/prometheus:ro", "watcher:/etc/weir:ro"]
  grafana:
    image: grafana/grafana:11.2.0
    restart: unless-stopped
    networks: [brokers, published]
    depends_on: [prometheus]
    ports: ["127.0.0.1:3000:3000"]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/provisioning/dashboards/weir.json
    volumes:
      - grafana:/var/lib/grafana
      - ./grafana/datasources.yaml:/etc/grafana/provisioning/datasources/weir.yaml:ro
      - ./grafana/dashboards.yaml:/etc/grafana/provisioning/dashboards/weir.yaml:ro
      - ./grafana/weir.json:/etc/grafana/provisioning/dashboards/weir.json:ro

networks:
  # Raft between the brokers: no way in or out.
  brokers:
    internal: true
  # Only so that the ports above can be published on this machine's loopback.
  published: {}
  try: {}

volumes:
  credentials: {}
  n1: {}
  n2: {}
  n3: {}
  try: {}
  s3: {}
  watcher: {}
  prometheus: {}
  grafana: {}
