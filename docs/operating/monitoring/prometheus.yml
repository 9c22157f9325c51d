# A Prometheus configuration for one network; see ../monitoring.md.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: mupib
    # For services with TLS:
    # scheme: https
    # tls_config: { ca_file: ca.pem }
    # For the amounts of banks and auditors:
    # authorization: { credentials_file: metrics.token }
    file_sd_configs:
      - files: [targets.json]
