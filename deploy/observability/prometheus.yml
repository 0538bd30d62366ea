global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: shop
    # Compose publishes one DNS record per replica.
    dns_sd_configs:
      - names: [web, worker]
        type: A
        port: 8083
