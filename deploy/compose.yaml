# A region of three nodes on one machine, with PostgreSQL, Prometheus and Grafana. It needs Compose 2.23.1, the image, and two
# secrets in a file .env beside this one: see "A region with Compose" in docs/install.md. Ports open on the loopback only.
name: cartd

x-node: &node
  image: ${IMAGE:?name the image of cartd}
  environment:
    CARTD_LISTEN: ":8080"
    CARTD_ADMIN_LISTEN: ":8081"
    CARTD_GOSSIP_LISTEN: ":7946"
    CARTD_LINK_LISTEN: ":7947"
    CARTD_JOIN: cartd-1:7946,cartd-2:7946,cartd-3:7946
    CARTD_CLUSTER_KEY: ${CLUSTER_KEY:?make one with cartd keygen}
    CARTD_DATABASE_URL: postgres://cartd@postgres/cartd?sslmode=disable
    PGPASSWORD: ${POSTGRES_PASSWORD:?choose one}
    CARTD_DATA_DIR: /data # of what the database lacks when the node stops
    CARTD_MEMORY: 256MiB
    CARTD_ADMIN: cartd-1:8081,cartd-2:8081,cartd-3:8081 # whom cartd status asks
  healthcheck:
    test: [CMD, cartd, healthcheck, "--admin=127.0.0.1:8081"]
    interval: 5s
    start_period: 30s
  depends_on: # which also stops the nodes first
    postgres: {condition: service_healthy}
  stop_grace_period: 2m # --drain-time, --flush-time and 50 s
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  cartd-1:
    <<: *node
    command: [serve, --advertise-host=cartd-1]
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["cartd-1:/data"]
  cartd-2:
    <<: *node
    command: [serve, --advertise-host=cartd-2]
    ports: ["127.0.0.1:8180:8080"]
    volumes: ["cartd-2:/data"]
  cartd-3:
    <<: *node
    command: [serve, --advertise-host=cartd-3]
    ports: ["127.0.0.1:8280:8080"]
    volumes: ["cartd-3:/data"]

  postgres:
    image: postgres:17
    environment:
      POSTGRES_USER: cartd
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?choose one}
    healthcheck: # by TCP: on its socket the server answers while it is still being set up
      test: [CMD, pg_isready, --host=127.0.0.1, --username=cartd]
      interval: 2s
      start_period: 1m
    volumes: ["postgres:/var/lib/postgresql/data"]
    restart: unless-stopped

  prometheus:
    image: prom/prometheus:v3.5.0
    ports: ["127.0.0.1:9090:9090"]
    configs:
      - {source: prometheus, target: /etc/prometheus/prometheus.yml}
    volumes:
      - ./prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
      - prometheus:/prometheus
    restart: unless-stopped

  grafana:
    image: grafana/grafana:12.1.0
    ports: ["127.0.0.1:3000:3000"]
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true" # to look, not to change
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/cartd.json
    configs:
      - {source: datasources, target: /etc/grafana/provisioning/datasources/cartd.yaml}
      - {source: dashboards, target: /etc/grafana/provisioning/dashboards/cartd.yaml}
    volumes:
      - ./grafana/cartd.json:/etc/grafana/dashboards/cartd.json:ro
    restart: unless-stopped

configs:
  prometheus:
    content: |
      global: {scrape_interval: 15s, evaluation_interval: 15s}
      rule_files: [alerts.yml]
      scrape_configs:
        - job_name: cartd
          static_configs:
            - targets: ["cartd-1:8081", "cartd-2:8081", "cartd-3:8081"]
  datasources:
    content: |
      apiVersion: 1
      datasources:
        - {name: Prometheus, uid: prometheus, type: prometheus, access: proxy, url: "http://prometheus:9090", isDefault: true}
  dashboards:
    content: |
      apiVersion: 1
      providers:
        - {name: cartd, type: file, options: {path: /etc/grafana/dashboards}}

volumes:
  cartd-1:
  cartd-2:
  cartd-3:
  postgres:
  prometheus:
