# Prometheus configuration. Fill in your own targets. See docs/hosting/monitoring.md to create the two tokens.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

# The alerts and the dashboard rely on these job names.
scrape_configs:
  - job_name: rustidocs
    authorization: { credentials_file: service.token }
    static_configs:
      - targets: ["127.0.0.1:8080"]

  # Remove this job if your document services run their own nodes, since those nodes have no HTTP port.
  - job_name: rustidocs-node
    authorization: { credentials_file: node.token }
    static_configs:
      - targets: ["127.0.0.1:7080"]
