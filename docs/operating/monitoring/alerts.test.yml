# Run `promtool test rules alerts.test.yml`. In each case, the alert fires for the series named "bad", and not for
# its neighbour, which is healthy. Samples are a minute apart.
rule_files: [alerts.yml]

tests:
  - interval: 1m
    input_series:
      - { series: 'up{job="mupib", instance="bad"}', values: 0x60 }
      - { series: 'up{job="mupib", instance="good"}', values: 1x60 }
    alert_rule_test:
      - { alertname: MupibDown, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibDown
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: mupib, instance: bad }
            exp_annotations:
              summary: bad does not answer.
              description: If it has left permanently, remove it from Prometheus' targets.
              runbook_url: docs/operating/troubleshooting.md#a-process-does-not-serve

  - interval: 1m
    input_series:
      - { series: 'mupib_http_responses_total{job="mupib", instance="bad", status="5xx"}', values: 0+1x60 }
      - { series: 'mupib_http_responses_total{job="mupib", instance="good", status="5xx"}', values: 7x60 }
    alert_rule_test:
      - alertname: MupibServerErrors
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad, status: 5xx }
            exp_annotations:
              summary: bad has failed requests.
              description: Find the route with sum by (route, status) (mupib_http_request_seconds_count{status=~"5.."}).
              runbook_url: docs/operating/troubleshooting.md#a-process-does-not-serve

  - interval: 1m
    input_series:
      - { series: 'mupib_certificate_expiry_timestamp_seconds{job="mupib", instance="bad"}', values: 1200000x60 }
      - { series: 'mupib_certificate_expiry_timestamp_seconds{job="mupib", instance="good"}', values: 1300000x60 }
    alert_rule_test:
      - alertname: MupibCertificateExpires
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad }
            exp_annotations:
              summary: The certificate of bad expires within two weeks.
              runbook_url: docs/operating/membership.md#a-certificate-expires

  - interval: 1m
    input_series:
      - { series: 'mupib_tls_certificate_expiry_timestamp_seconds{job="mupib", instance="bad"}', values: 1200000x60 }
      - { series: 'mupib_tls_certificate_expiry_timestamp_seconds{job="mupib", instance="good"}', values: 1300000x60 }
    alert_rule_test:
      - alertname: MupibTlsCertificateExpires
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad }
            exp_annotations:
              summary: The TLS certificate of bad expires within two weeks.
              runbook_url: docs/operating/deploy.md#tls

  - interval: 1m
    input_series:
      - { series: 'mupib_validator_link{job="mupib", instance="bad", validator="v1"}', values: 1x60 }
      - { series: 'mupib_validator_link{job="mupib", instance="bad", validator="v2"}', values: 0x60 }
      - { series: 'mupib_validator_link{job="mupib", instance="bad", validator="v3"}', values: 0x60 }
      - { series: 'mupib_validator_link{job="mupib", instance="bad", validator="v4"}', values: 0x60 }
      - { series: 'mupib_validator_link{job="mupib", instance="good", validator="v1"}', values: 1x60 }
      - { series: 'mupib_validator_link{job="mupib", instance="good", validator="v2"}', values: 1x60 }
      - { series: 'mupib_validator_link{job="mupib", instance="good", validator="v3"}', values: 0x60 }
      - { series: 'mupib_validator_link{job="mupib", instance="good", validator="v4"}', values: 0x60 }
    alert_rule_test:
      - { alertname: MupibLedgerUnreachable, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibLedgerUnreachable
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: mupib, instance: bad }
            exp_annotations:
              summary: bad reaches too few validators.
              runbook_url: docs/operating/recovery.md#a-validator-is-lost

  - interval: 1m
    input_series:
      - { series: 'mupib_validator_link{job="mupib", instance="bad", validator="v1"}', values: 1x60 }
      - { series: 'mupib_validator_link{job="mupib", instance="good", validator="v1"}', values: 1x60 }
      - { series: 'mupib_auditor_exposure{job="mupib", instance="good"}', values: 0x60 }
    alert_rule_test:
      - { alertname: MupibAmountsHidden, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibAmountsHidden
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad }
            exp_annotations:
              summary: bad shows Prometheus no amounts, so the alerts on money cannot fire.
              runbook_url: docs/operating/monitoring.md#amounts-need-a-secret

  - interval: 1m
    input_series:
      - { series: 'mupib_state{job="mupib", instance="bad", state="starting"}', values: 1x60 }
      - { series: 'mupib_state{job="mupib", instance="good", state="running"}', values: 1x60 }
    alert_rule_test:
      - { alertname: MupibStillStarting, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibStillStarting
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: mupib, instance: bad, state: starting }
            exp_annotations:
              summary: bad has been starting for minutes, and serves nobody.
              runbook_url: docs/operating/troubleshooting.md#a-process-does-not-serve

  - interval: 1m
    input_series:
      - { series: 'mupib_state{job="mupib", instance="bad", state="certificate_expired"}', values: 1x60 }
      - { series: 'mupib_state{job="mupib", instance="good", state="running"}', values: 1x60 }
    alert_rule_test:
      - alertname: MupibCertificateExpired
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: mupib, instance: bad, state: certificate_expired }
            exp_annotations:
              summary: The certificate of bad has expired, so its payments fail.
              runbook_url: docs/operating/membership.md#a-certificate-expires

  - interval: 1m
    input_series:
      - { series: 'mupib_validator_link{job="mupib", instance="bad", validator="v3"}', values: 0x60 }
      - { series: 'mupib_validator_link{job="mupib", instance="good", validator="v3"}', values: 1x60 }
    alert_rule_test:
      - { alertname: MupibLinkLost, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibLinkLost
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad, validator: v3 }
            exp_annotations:
              summary: bad does not reach the validator v3.
              runbook_url: docs/operating/membership.md#a-host-gets-a-new-name

  - interval: 1m
    input_series:
      - { series: 'mupib_disk_free_bytes{job="mupib", instance="bad"}', values: 9000-1x300 }
      - { series: 'mupib_disk_free_bytes{job="mupib", instance="good"}', values: 11000-1x300 }
    alert_rule_test:
      - { alertname: MupibDiskFillsUp, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibDiskFillsUp
        eval_time: 4h
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad }
            exp_annotations:
              summary: The disk of bad will be full within a week.
              runbook_url: docs/operating/troubleshooting.md#a-disk-fills-up

  - interval: 1m
    input_series:
      - { series: 'mupib_disk_free_bytes{job="mupib", instance="bad"}', values: 9x60 }
      - { series: 'mupib_disk_size_bytes{job="mupib", instance="bad"}', values: 100x60 }
      - { series: 'mupib_disk_free_bytes{job="mupib", instance="good"}', values: 11x60 }
      - { series: 'mupib_disk_size_bytes{job="mupib", instance="good"}', values: 100x60 }
    alert_rule_test:
      - { alertname: MupibDiskLow, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibDiskLow
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: mupib, instance: bad }
            exp_annotations:
              summary: Less than a tenth of the disk of bad is free.
              runbook_url: docs/operating/troubleshooting.md#a-disk-fills-up

  - interval: 1m
    input_series:
      - { series: 'mupib_log_lines_dropped_total{job="mupib", instance="bad"}', values: 0+5x60 }
      - { series: 'mupib_log_lines_dropped_total{job="mupib", instance="good"}', values: 7x60 }
    alert_rule_test:
      - { alertname: MupibLogHasGaps, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibLogHasGaps
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad }
            exp_annotations:
              summary: bad drops lines of its log.
              runbook_url: docs/operating/monitoring.md#the-log-has-a-gap

  - interval: 1m
    input_series:
      - { series: 'mupib_disk_free_bytes{job="mupib", instance="bad"}', values: 14x60 }
      - { series: 'mupib_store_bytes{job="mupib", instance="bad"}', values: 10x60 }
      - { series: 'mupib_height{job="mupib", instance="bad"}', values: 0+1x60 }
      - { series: 'mupib_disk_free_bytes{job="mupib", instance="good"}', values: 16x60 }
      - { series: 'mupib_store_bytes{job="mupib", instance="good"}', values: 10x60 }
      - { series: 'mupib_height{job="mupib", instance="good"}', values: 0+1x60 }
      - { series: 'mupib_disk_free_bytes{job="mupib", instance="bank"}', values: 14x60 }
      - { series: 'mupib_store_bytes{job="mupib", instance="bank"}', values: 10x60 }
    alert_rule_test:
      - { alertname: MupibNoRoomToPrune, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibNoRoomToPrune
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad }
            exp_annotations:
              summary: bad will soon lack the room that pruning needs.
              description: Silence this alert for a validator that never prunes.
              runbook_url: docs/operating/troubleshooting.md#a-disk-fills-up

  - interval: 1m
    input_series:
      - { series: 'mupib_height{job="mupib", instance="v1"}', values: 5x60 }
      - { series: 'mupib_height{job="mupib", instance="v2"}', values: 4x60 }
      - { series: 'mupib_height{job="other", instance="v1"}', values: 0+6x60 }
    alert_rule_test:
      - { alertname: MupibLedgerStalled, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibLedgerStalled
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: mupib }
            exp_annotations:
              summary: No block has become final for minutes.
              runbook_url: docs/operating/troubleshooting.md#verdicts-are-slow-or-none-come

  - interval: 1m
    input_series:
      - { series: 'mupib_height{job="mupib", instance="bad"}', values: 0+1x60 }
      - { series: 'mupib_height{job="mupib", instance="good"}', values: 0+6x60 }
      - { series: 'mupib_height{job="mupib", instance="left"}', values: 5x60 }
      - { series: 'mupib_state{job="mupib", instance="left", state="retired"}', values: 1x60 }
    alert_rule_test:
      - { alertname: MupibValidatorBehind, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibValidatorBehind
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad }
            exp_annotations:
              summary: bad is more than two minutes behind the others.
              runbook_url: docs/operating/troubleshooting.md#verdicts-are-slow-or-none-come

  - interval: 1m
    input_series:
      - { series: 'mupib_state{job="mupib", instance="bad", state="halted"}', values: 1x60 }
      - { series: 'mupib_state{job="mupib", instance="good", state="voting"}', values: 1x60 }
    alert_rule_test:
      - alertname: MupibValidatorHalted
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: mupib, instance: bad, state: halted }
            exp_annotations:
              summary: bad has another outcome than the certified one.
              runbook_url: docs/operating/troubleshooting.md#validators-get-different-outcomes

  - interval: 1m
    input_series:
      - { series: 'mupib_state{job="mupib", instance="bad", state="suspended"}', values: 1x60 }
      - { series: 'mupib_state{job="mupib", instance="good", state="voting"}', values: 1x60 }
    alert_rule_test:
      - { alertname: MupibValidatorSuspended, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibValidatorSuspended
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: mupib, instance: bad, state: suspended }
            exp_annotations:
              summary: bad does not vote, because its store lacks votes.
              runbook_url: docs/operating/recovery.md#a-validator-is-lost

  - interval: 1m
    input_series:
      - { series: 'mupib_state{job="mupib", instance="bad", state="stalled"}', values: 1x60 }
      - { series: 'mupib_state{job="mupib", instance="good", state="voting"}', values: 1x60 }
    alert_rule_test:
      - { alertname: MupibValidatorStalled, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibValidatorStalled
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad, state: stalled }
            exp_annotations:
              summary: bad waits for a quorum or for its disk.
              runbook_url: docs/operating/troubleshooting.md#verdicts-are-slow-or-none-come

  - interval: 1m
    input_series:
      - { series: 'mupib_validators_connected{job="mupib", instance="bad"}', values: 2x60 }
      - { series: 'mupib_validators_connected{job="mupib", instance="good"}', values: 3x60 }
      - { series: 'mupib_validators{job="mupib", instance="bad"}', values: 4x60 }
      - { series: 'mupib_validators{job="mupib", instance="good"}', values: 4x60 }
      - { series: 'mupib_state{job="mupib", instance="bad", state="voting"}', values: 1x60 }
      - { series: 'mupib_state{job="mupib", instance="good", state="voting"}', values: 1x60 }
    alert_rule_test:
      - { alertname: MupibValidatorLinksLost, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibValidatorLinksLost
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad }
            exp_annotations:
              summary: bad lacks links to other validators.
              runbook_url: docs/operating/recovery.md#a-validator-is-lost

  - interval: 1m
    input_series:
      - { series: 'mupib_write_seconds_sum{job="mupib", instance="bad"}', values: 0+30x60 }
      - { series: 'mupib_write_seconds_sum{job="mupib", instance="good"}', values: 0+1x60 }
      - { series: 'mupib_write_seconds_count{job="mupib", instance="bad"}', values: 0+100x60 }
      - { series: 'mupib_write_seconds_count{job="mupib", instance="good"}', values: 0+100x60 }
    alert_rule_test:
      - { alertname: MupibValidatorDiskSlow, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibValidatorDiskSlow
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad }
            exp_annotations:
              summary: A write of bad takes more than 200 ms on average.
              runbook_url: docs/operating/troubleshooting.md#verdicts-are-slow-or-none-come

  - interval: 1m
    input_series:
      - { series: 'mupib_clock_offset_seconds{job="mupib", instance="bad"}', values: -2x60 }
      - { series: 'mupib_clock_offset_seconds{job="mupib", instance="good"}', values: 0.5x60 }
    alert_rule_test:
      - { alertname: MupibValidatorClockOff, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibValidatorClockOff
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad }
            exp_annotations:
              summary: The clock of bad is more than a second off.
              runbook_url: docs/operating/troubleshooting.md#verdicts-are-slow-or-none-come

  - interval: 1m
    input_series:
      - { series: 'mupib_equivocations_total{job="mupib", instance="bad"}', values: 0x5 1x55 }
      - { series: 'mupib_equivocations_total{job="mupib", instance="good"}', values: 0x60 }
    alert_rule_test:
      - alertname: MupibEquivocation
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: mupib, instance: bad }
            exp_annotations:
              summary: bad has seen a validator sign two conflicting messages; /evidence names it.
              runbook_url: docs/operating/stolen-keys.md#a-validators-key-is-stolen

  - interval: 1m
    input_series:
      - { series: 'mupib_client_budget_spent{job="mupib", instance="v1", client="bad"}', values: 0.9x60 }
      - { series: 'mupib_client_budget_spent{job="mupib", instance="v1", client="good"}', values: 0.5x60 }
    alert_rule_test:
      - { alertname: MupibClientBudgetLow, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibClientBudgetLow
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, client: bad }
            exp_annotations:
              summary: bad has spent most of its daily budget on the ledger.
              runbook_url: docs/operating/troubleshooting.md#verdicts-are-slow-or-none-come

  - interval: 1m
    input_series:
      - { series: 'mupib_auditor_float{job="mupib", instance="bad", bank="bank"}', values: 10000-100x60 }
      - { series: 'mupib_auditor_float{job="mupib", instance="good", bank="bank"}', values: 10000-10x60 }
    alert_rule_test:
      - { alertname: MupibFloatLow, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibFloatLow
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad, bank: bank }
            exp_annotations:
              summary: The float of bad at bank will be used up within four hours.
              runbook_url: docs/operating/bank.md#a-vendor-is-not-paid

  - interval: 1m
    input_series:
      - { series: 'mupib_auditor_oldest_unpaid_transfer_seconds{job="mupib", instance="bad"}', values: 400x60 }
      - { series: 'mupib_auditor_oldest_unpaid_transfer_seconds{job="mupib", instance="good"}', values: 20x60 }
    alert_rule_test:
      - { alertname: MupibVendorsUnpaid, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibVendorsUnpaid
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: mupib, instance: bad }
            exp_annotations:
              summary: bad has not paid a vendor for five minutes.
              runbook_url: docs/operating/bank.md#a-vendor-is-not-paid

  - interval: 1m
    input_series:
      - { series: 'mupib_auditor_open_transfers{job="mupib", instance="bad", state="frozen"}', values: 2x60 }
      - { series: 'mupib_auditor_open_transfers{job="mupib", instance="good", state="frozen"}', values: 0x60 }
    alert_rule_test:
      - alertname: MupibTransfersFrozen
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad, state: frozen }
            exp_annotations:
              summary: Transfers of bad wait for your ruling.
              runbook_url: docs/operating/stolen-keys.md#transfers-are-frozen

  - interval: 1m
    input_series:
      - { series: 'mupib_bank_certificates_ending{job="mupib", instance="bad", role="user"}', values: 3x60 }
      - { series: 'mupib_bank_certificates_ending{job="mupib", instance="good", role="user"}', values: 0x60 }
    alert_rule_test:
      - { alertname: MupibCertificatesEnding, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibCertificatesEnding
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad, role: user }
            exp_annotations:
              summary: Certificates of users at bad end within 30 days.
              runbook_url: docs/operating/membership.md#a-certificate-expires

  - interval: 1m
    input_series:
      - { series: 'mupib_auditor_exposure{job="mupib", instance="bad", bank="bank"}', values: 90x60 }
      - { series: 'mupib_auditor_exposure{job="mupib", instance="good", bank="bank"}', values: 70x60 }
      - { series: 'mupib_auditor_exposure_limit{job="mupib", instance="bad", bank="bank"}', values: 100x60 }
      - { series: 'mupib_auditor_exposure_limit{job="mupib", instance="good", bank="bank"}', values: 100x60 }
    alert_rule_test:
      - { alertname: MupibExposureHigh, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibExposureHigh
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad, bank: bank }
            exp_annotations:
              summary: bad is near its limit with bank.
              runbook_url: docs/operating/troubleshooting.md#an-auditor-declines-payments

  - interval: 1m
    input_series:
      - { series: 'mupib_auditor_declined_total{job="mupib", instance="bad", reason="bank_limit"}', values: 0+30x60 }
      - { series: 'mupib_auditor_declined_total{job="mupib", instance="good", reason="bank_limit"}', values: 0+20x60 }
      - { series: 'mupib_auditor_approved_total{job="mupib", instance="bad"}', values: 0+100x60 }
      - { series: 'mupib_auditor_approved_total{job="mupib", instance="good"}', values: 0+100x60 }
    alert_rule_test:
      - { alertname: MupibDeclinesHigh, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibDeclinesHigh
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad }
            exp_annotations:
              summary: bad declines more than a fifth of its payments.
              runbook_url: docs/operating/troubleshooting.md#an-auditor-declines-payments

  - interval: 1m
    input_series:
      - { series: 'mupib_auditor_users{job="mupib", instance="bad", state="refused"}', values: 1x60 }
      - { series: 'mupib_auditor_users{job="mupib", instance="good", state="refused"}', values: 0x60 }
    alert_rule_test:
      - { alertname: MupibBlocksRefused, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibBlocksRefused
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad, state: refused }
            exp_annotations:
              summary: The ledger has refused token blocks of bad.
              runbook_url: docs/operating/troubleshooting.md#an-auditor-declines-payments

  - interval: 1m
    input_series:
      - { series: 'mupib_postgres_up{job="mupib", instance="bad"}', values: 0x60 }
      - { series: 'mupib_postgres_up{job="mupib", instance="good"}', values: 1x60 }
    alert_rule_test:
      - { alertname: MupibPostgresDown, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibPostgresDown
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: mupib, instance: bad }
            exp_annotations:
              summary: bad does not reach PostgreSQL.
              runbook_url: docs/operating/postgres.md#no-process-serves

  - interval: 1m
    input_series:
      - { series: 'mupib_owner{job="mupib", instance="bad-1"}', values: 0x60 }
      - { series: 'mupib_info{job="mupib", instance="bad-1", name="bad"}', values: 1x60 }
      - { series: 'mupib_owner{job="mupib", instance="bad-2"}', values: 0x60 }
      - { series: 'mupib_info{job="mupib", instance="bad-2", name="bad"}', values: 1x60 }
      - { series: 'mupib_owner{job="mupib", instance="good-1"}', values: 1x60 }
      - { series: 'mupib_info{job="mupib", instance="good-1", name="good"}', values: 1x60 }
      - { series: 'mupib_owner{job="mupib", instance="good-2"}', values: 0x60 }
      - { series: 'mupib_info{job="mupib", instance="good-2", name="good"}', values: 1x60 }
    alert_rule_test:
      - { alertname: MupibNoOwner, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibNoOwner
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: mupib, name: bad }
            exp_annotations:
              summary: No process serves bad.
              runbook_url: docs/operating/postgres.md#no-process-serves

  - interval: 1m
    input_series:
      - { series: 'mupib_owner{job="mupib", instance="bad-1"}', values: 1x60 }
      - { series: 'mupib_info{job="mupib", instance="bad-1", name="bad"}', values: 1x60 }
      - { series: 'mupib_owner{job="mupib", instance="good-1"}', values: 1x60 }
      - { series: 'mupib_info{job="mupib", instance="good-1", name="good"}', values: 1x60 }
      - { series: 'mupib_owner{job="mupib", instance="good-2"}', values: 0x60 }
      - { series: 'mupib_info{job="mupib", instance="good-2", name="good"}', values: 1x60 }
    alert_rule_test:
      - { alertname: MupibNoStandby, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibNoStandby
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, name: bad }
            exp_annotations:
              summary: bad has only one process.
              runbook_url: docs/operating/postgres.md#a-standby

  - interval: 1m
    input_series:
      - { series: 'mupib_standby_lag_batches{job="mupib", instance="bad"}', values: 5000x60 }
      - { series: 'mupib_standby_lag_batches{job="mupib", instance="good"}', values: 20x60 }
    alert_rule_test:
      - { alertname: MupibStandbyLags, eval_time: 0m, exp_alerts: [] }
      - alertname: MupibStandbyLags
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: mupib, instance: bad }
            exp_annotations:
              summary: The standby bad is far behind, and would take over slowly.
              runbook_url: docs/operating/postgres.md#a-standby
