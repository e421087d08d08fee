# Four replicas on one host, for trying Destiny out. The host is a single point of failure. deploy/README.md has the commands.
name: destiny

x-image: &image
  image: destiny
  # The owner of ./cluster.
  user: ${DESTINY_USER:-1000:1000}
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-replica: &replica
  <<: *image
  # A replica that has been removed from the cluster ends with status 0.
  restart: on-failure
  stop_grace_period: 20s
  healthcheck:
    test: [CMD, node, -e, "fetch('http://127.0.0.1:7103/readyz').then(({ ok }) => process.exit(ok ? 0 : 1))"]
    interval: 10s
    start_period: 30s

services:
  replica-0:
    <<: *replica
    volumes: ["./cluster/replica-0:/var/lib/destiny/replica"]
    ports: ["127.0.0.1:7102:7102"]
  replica-1:
    <<: *replica
    volumes: ["./cluster/replica-1:/var/lib/destiny/replica"]
  replica-2:
    <<: *replica
    volumes: ["./cluster/replica-2:/var/lib/destiny/replica"]
  replica-3:
    <<: *replica
    volumes: ["./cluster/replica-3:/var/lib/destiny/replica"]

  # docker compose run --rm cli status --dir /cluster
  cli:
    <<: *image
    profiles: [cli]
    volumes: ["./cluster:/cluster"]

  prometheus:
    image: prom/prometheus:v3.5.0
    profiles: [monitoring]
    volumes: ["../prometheus:/etc/prometheus:ro"]
    ports: ["127.0.0.1:9090:9090"]
  grafana:
    image: grafana/grafana:12.1.0
    profiles: [monitoring]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
    volumes:
      - ../grafana/datasource.yaml:/etc/grafana/provisioning/datasources/destiny.yaml:ro
      - ../grafana/provider.yaml:/etc/grafana/provisioning/dashboards/destiny.yaml:ro
      - ../grafana/dashboard.json:/etc/grafana/dashboards/destiny.json:ro
    ports: ["127.0.0.1:3000:3000"]
