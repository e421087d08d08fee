apiVersion: 1
providers:
  - { name: destiny, type: file, options: { path: /etc/grafana/dashboards } }
