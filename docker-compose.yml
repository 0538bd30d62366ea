# Runs the shop for local development. For production, see docs/deployment.md.
#
#   docker compose up --build
#
# Shop http://localhost:8080, Stripe simulator http://localhost:8081, inbox http://localhost:8082.
#
# To add Grafana (http://localhost:3000), Prometheus (:9090) and Jaeger (:16686):
#
#   docker compose --env-file deploy/observability/compose.env up --build
#
# To use a Stripe test account, first delete the data, because it refers to simulated payments:
#
#   docker compose down --volumes
#   STRIPE_API_BASE= STRIPE_SECRET_KEY=sk_test_… STRIPE_PUBLISHABLE_KEY=pk_test_… \
#   STRIPE_WEBHOOK_SECRET= docker compose up --build
#
# The default SHOP_SECRETS_KEY is public. To use your own, generate it before the first start
# (see docs/runbook/access.md to rotate it later):
#
#   echo "SHOP_SECRETS_KEY=$(openssl rand -base64 32)" >> .env
#
# Create a user for the dashboard at http://localhost:8080/admin:
#
#   docker compose exec web shop user add you@example.com --name You --role admin

name: shop

# Every container runs shopdev, because the demo notice and the link to the inbox are development features.
# Containers reach the simulator at stripe-sim:8081; browsers use the published port.
x-shop: &shop
  image: shop-dev
  pull_policy: never
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges:true]
  stop_grace_period: 30s

x-settings: &settings
  DATABASE_URL: postgres://shop:shop@postgres:5432/shop?sslmode=disable
  STRIPE_SECRET_KEY: ${STRIPE_SECRET_KEY:-sk_test_compose}
  STRIPE_PUBLISHABLE_KEY: ${STRIPE_PUBLISHABLE_KEY:-pk_test_compose}
  STRIPE_API_BASE: ${STRIPE_API_BASE-http://stripe-sim:8081}
  STRIPE_PUBLIC_URL: http://localhost:8081
  SMTP_URL: smtp://mail-sim:1025
  SHOP_URL: http://localhost:8080
  SHOP_INBOX_URL: http://mail-sim:8082
  SHOP_DEMO: "true"
  SHOP_SECRETS_KEY: ${SHOP_SECRETS_KEY:-Y29tcG9zZS1kZXZlbG9wbWVudC1rZXktbm90LTR1c2U=}
  # Passed through if set, as in deploy/observability/compose.env.
  OTEL_EXPORTER_OTLP_ENDPOINT:
  SHOP_TRACE_URL:

services:
  postgres:
    image: postgres:17
    restart: unless-stopped
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: shop
      POSTGRES_DB: shop
    volumes: [postgres:/var/lib/postgresql/data]
    healthcheck:
      # Check over TCP, because the temporary server used for initialization listens only on a Unix socket.
      test: [CMD, pg_isready, -h, 127.0.0.1, -U, shop, -d, shop]
      interval: 2s
      timeout: 3s
      retries: 30

  migrate:
    <<: *shop
    # Builds the image for every service. Without BuildKit, each service with a build would compile it again.
    build: {context: ., target: dev}
    command: [migrate]
    restart: on-failure
    healthcheck: {disable: true}
    environment:
      DATABASE_URL: postgres://shop:shop@postgres:5432/shop?sslmode=disable
      SHOP_SEED: "true"
    depends_on:
      postgres: {condition: service_healthy}

  web:
    <<: *shop
    # Pages link to the published inbox. Commands in this container, such as shopdev verify, use SHOP_INBOX_URL.
    command: [web, "--inbox-url=http://localhost:8082"]
    environment:
      <<: *settings
      SHOP_ADDR: 0.0.0.0:8080
      SHOP_INTERNAL_ADDR: 0.0.0.0:8083
      SHOP_TRUSTED_PROXIES: none
      STRIPE_WEBHOOK_SECRET: ${STRIPE_WEBHOOK_SECRET-whsec_compose}
    ports: ["127.0.0.1:8080:8080"]
    depends_on:
      migrate: {condition: service_completed_successfully}
      stripe-sim: {condition: service_healthy}

  worker:
    <<: *shop
    command: [worker]
    environment:
      <<: *settings
      SHOP_WORKER_ADDR: 0.0.0.0:8083
    depends_on:
      migrate: {condition: service_completed_successfully}
      stripe-sim: {condition: service_healthy}
      mail-sim: {condition: service_healthy}

  stripe-sim:
    <<: *shop
    command: [stripe-sim]
    environment:
      STRIPE_SIM_ADDR: 0.0.0.0:8081
      STRIPE_SIM_URL: http://localhost:8081
      STRIPE_SIM_JOURNAL: /data/stripe.journal
      STRIPE_SIM_WEBHOOK: http://web:8080/webhooks/stripe
      STRIPE_WEBHOOK_SECRET: whsec_compose
    healthcheck:
      test: [CMD, shop, health, "http://127.0.0.1:8081/healthz"]
    volumes: [stripe:/data]
    ports: ["127.0.0.1:8081:8081"]

  mail-sim:
    <<: *shop
    command: [mail-sim]
    environment:
      MAIL_SIM_ADDR: 0.0.0.0:8082
      MAIL_SIM_SMTP_ADDR: 0.0.0.0:1025
      MAIL_SIM_URL: http://localhost:8082
      MAIL_SIM_JOURNAL: /data/mail.journal
    healthcheck:
      test: [CMD, shop, health, "http://127.0.0.1:8082/healthz"]
    volumes: [mail:/data]
    ports: ["127.0.0.1:8082:8082"]

  prometheus:
    profiles: [observability]
    image: prom/prometheus:v3.5.0
    volumes:
      - ./deploy/observability/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ./deploy/observability/alerts.yml:/etc/prometheus/alerts.yml:ro
    ports: ["127.0.0.1:9090:9090"]

  grafana:
    profiles: [observability]
    image: grafana/grafana:12.1.0
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/grafana/dashboards/shop.json
    volumes:
      - ./deploy/observability/grafana/datasources.yml:/etc/grafana/provisioning/datasources/shop.yml:ro
      - ./deploy/observability/grafana/dashboards.yml:/etc/grafana/provisioning/dashboards/shop.yml:ro
      - ./deploy/observability/dashboard.json:/etc/grafana/dashboards/shop.json:ro
    ports: ["127.0.0.1:3000:3000"]

  jaeger:
    profiles: [observability]
    image: jaegertracing/jaeger:2.10.0
    ports: ["127.0.0.1:16686:16686"]

volumes:
  postgres:
  stripe:
  mail:
