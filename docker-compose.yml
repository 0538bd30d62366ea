# Runs the shop for local development:
#
#   docker compose up --build
#
# Shop http://localhost:8080, Stripe simulator http://localhost:8081, inbox http://localhost:8082.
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

# Containers reach the simulator at stripe-sim:8081; browsers use the published port.
x-shop: &shop
  build: .
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges:true]
  healthcheck:
    # The image has no HTTP client, so use bash's /dev/tcp.
    test:
      - CMD
      - bash
      - -c
      - exec 3<>/dev/tcp/127.0.0.1/$$HEALTH_PORT && printf 'GET /healthz HTTP/1.0\r\n\r\n' >&3 && head -n 1 <&3 | grep -q ' 200 '
    interval: 3s
    timeout: 3s
    retries: 10

x-settings: &settings
  DATABASE_URL: postgres://shop:shop@postgres:5432/shop?sslmode=disable
  STRIPE_SECRET_KEY: ${STRIPE_SECRET_KEY:-sk_test_compose}
  STRIPE_PUBLISHABLE_KEY: ${STRIPE_PUBLISHABLE_KEY:-pk_test_compose}
  STRIPE_API_BASE: ${STRIPE_API_BASE-http://stripe-sim:8081}
  STRIPE_PUBLIC_URL: http://localhost:8081
  SHOP_URL: http://localhost:8080
  SHOP_INBOX_URL: http://localhost:8082
  SHOP_DEMO: "true"
  SHOP_SECRETS_KEY: ${SHOP_SECRETS_KEY:-Y29tcG9zZS1kZXZlbG9wbWVudC1rZXktbm90LTR1c2U=}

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
    command: [web]
    environment:
      <<: *settings
      SHOP_ADDR: 0.0.0.0:8080
      SHOP_TRUSTED_PROXIES: none
      STRIPE_WEBHOOK_SECRET: ${STRIPE_WEBHOOK_SECRET-whsec_compose}
      HEALTH_PORT: "8080"
    ports: ["127.0.0.1:8080:8080"]
    depends_on:
      migrate: {condition: service_completed_successfully}
      stripe-sim: {condition: service_healthy}

  worker:
    <<: *shop
    command: [worker]
    environment:
      <<: *settings
      SMTP_URL: smtp://mail-sim:1025
      SHOP_INBOX_URL: http://mail-sim:8082
      SHOP_WORKER_ADDR: 127.0.0.1:8083
      HEALTH_PORT: "8083"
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
      HEALTH_PORT: "8081"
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
      HEALTH_PORT: "8082"
    volumes: [mail:/data]
    ports: ["127.0.0.1:8082:8082"]

volumes:
  postgres:
  stripe:
  mail:
