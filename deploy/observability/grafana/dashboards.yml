apiVersion: 1

providers:
  - name: shop
    type: file
    options:
      path: /etc/grafana/dashboards
