# A Prometheus configuration for one network; see ../monitoring.md. It works with Prometheus 2.42.
#
# Add your Alertmanager. Each alert's runbook_url is a path in mupib's repository, so put your copy's address before it.
# For a local network, this writes targets.json:
#   find .mupib -name run.json | xargs jq -s '[{targets: map(.http | ltrimstr("http://"))}]' > targets.json
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: mupib
    # List services with TLS as a group of their own in targets.json, with "labels": {"__scheme__": "https"}.
    # For a private CA:
    # tls_config: { ca_file: ca.pem }
    # For the amounts of banks and auditors:
    # authorization: { credentials_file: metrics.token }
    file_sd_configs:
      - files: [targets.json]
