# A Prometheus configuration for one network; see ../monitoring.md. It works with Prometheus 2.42.
#
# Add your Alertmanager. Each alert's runbook_url is a path in mupib's repository, so put your copy's address before it.
# For a local network, this writes targets.json:
#   find .mupib -name run.json | xargs jq -s '[{targets: map(.http | ltrimstr("http://"))}]' > targets.json
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files: [alerts.yml]

# List services with TLS as a group of their own in their file, with "labels": {"__scheme__": "https"}.
# For a private CA, add to the job: tls_config: { ca_file: ca.pem }
scrape_configs:
  # Validators, tills, and the services of other operators. Never give this job a secret: it would go to all of them.
  - job_name: mupib
    file_sd_configs:
      - files: [targets.json]

  # Prometheus sends a job's secret to all its targets, so each bank and each auditor has a job, shared only with its standby.
  # The alerts and the dashboard expect the label job="mupib" on all of them.
  - job_name: mupib-bank
    # authorization: { credentials_file: bank.token }
    file_sd_configs:
      - files: [bank.json]
    relabel_configs: [{ target_label: job, replacement: mupib }]

  - job_name: mupib-auditor
    # authorization: { credentials_file: auditor.token }
    file_sd_configs:
      - files: [auditor.json]
    relabel_configs: [{ target_label: job, replacement: mupib }]
