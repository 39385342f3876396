# A three-node region on one machine, with PostgreSQL, Prometheus and Grafana. It needs Compose 2.23.1, the cartd image,
# a .env file with two secrets, and a directory shop with API keys and products. "A region with Compose" in docs/install.md
# creates them. Ports are published on the loopback interface only.
name: cartd

x-node: &node
  image: ${IMAGE:?set it to the cartd image}
  environment:
    CARTD_LISTEN: ":8080"
    CARTD_ADMIN_LISTEN: ":8081"
    CARTD_GOSSIP_LISTEN: ":7946"
    CARTD_LINK_LISTEN: ":7947"
    CARTD_JOIN: cartd-1:7946,cartd-2:7946,cartd-3:7946
    CARTD_REGION: local # never change the name of a running region
    CARTD_CLUSTER_KEY: ${CLUSTER_KEY:?generate a key with cartd keygen}
    CARTD_DATABASE_URL: postgres://cartd@postgres/cartd?sslmode=disable
    PGPASSWORD: ${POSTGRES_PASSWORD:?choose a password}
    CARTD_API_KEYS_FILE: ${API_KEYS_FILE:-} # such as /shop/api.keys; needed to complete checkouts
    CARTD_PRODUCTS: ${PRODUCTS:-} # such as /shop/products.csv; needed for prices
    CARTD_DATA_DIR: /data # for changes that are still unsaved when the node stops
    CARTD_MEMORY: 256MiB
    CARTD_MAX_QUEUE_DELAY: 3s # under overload, reads and writes wait this long behind purchases
    CARTD_ADMIN: cartd-1:8081,cartd-2:8081,cartd-3:8081 # the nodes that cartd status queries
  healthcheck:
    test: [CMD, cartd, healthcheck, "--admin=127.0.0.1:8081"]
    interval: 5s
    start_period: 30s
  depends_on: # also stops the nodes before the database
    postgres: {condition: service_healthy}
  stop_grace_period: 2m # --drain-time + --flush-time + 50 s
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  cartd-1:
    <<: *node
    command: [serve, --advertise-host=cartd-1]
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["cartd-1:/data", "./shop:/shop:ro"]
  cartd-2:
    <<: *node
    command: [serve, --advertise-host=cartd-2]
    ports: ["127.0.0.1:8180:8080"]
    volumes: ["cartd-2:/data", "./shop:/shop:ro"]
  cartd-3:
    <<: *node
    command: [serve, --advertise-host=cartd-3]
    ports: ["127.0.0.1:8280:8080"]
    volumes: ["cartd-3:/data", "./shop:/shop:ro"]

  postgres:
    image: postgres:17
    environment:
      POSTGRES_USER: cartd
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?choose a password}
    healthcheck: # over TCP, because the Unix socket already accepts connections during initialization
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
      GF_AUTH_ANONYMOUS_ENABLED: "true" # read-only access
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
