# Prometheus configuration for a cluster with TLS. docs/guides/monitoring.md explains how to create the token. Paths are relative to this file.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

alerting:
  alertmanagers:
    - static_configs:
        - targets: ["127.0.0.1:9093"]

scrape_configs:
  # Use one job per cluster. The alerts expect job names to start with "linera".
  - job_name: linera
    scheme: https
    tls_config: {ca_file: ca.crt}
    authorization: {credentials_file: linera.token}
    file_sd_configs:
      - files: [nodes.yml]
