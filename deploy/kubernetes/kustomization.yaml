# Add the image, your settings, the Secret "shop" and an Ingress in an overlay. See docs/deployment.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization

resources:
  - migrate.yaml
  - web.yaml
  - worker.yaml

labels:
  - pairs:
      app.kubernetes.io/name: shop
    includeSelectors: true

configMapGenerator:
  - name: shop
    literals:
      - DATABASE_URL_FILE=/etc/shop/database_url
      - DATABASE_DIRECT_URL_FILE=/etc/shop/database_direct_url
      - SHOP_SECRETS_KEY_FILE=/etc/shop/secrets_key
      - STRIPE_SECRET_KEY_FILE=/etc/shop/stripe_secret_key
      - STRIPE_WEBHOOK_SECRET_FILE=/etc/shop/stripe_webhook_secret
      - SMTP_URL_FILE=/etc/shop/smtp_url
