# Alert rules for Prometheus. They expect all processes of one network to have the label job="mupib"; see ../monitoring.md.
groups:
  - name: mupib-processes
    rules:
      - alert: MupibDown
        expr: up{job="mupib"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          description: If it has left permanently, remove it from Prometheus' targets.
          runbook_url: docs/operating/troubleshooting.md#a-process-does-not-serve

      - alert: MupibServerErrors
        expr: increase(mupib_http_responses_total{status="5xx"}[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has failed requests."
          description: Find the route with sum by (route, status) (mupib_http_request_seconds_count{status=~"5.."}).
          runbook_url: docs/operating/troubleshooting.md#a-process-does-not-serve

      - alert: MupibCertificateExpires
        expr: mupib_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: The certificate of {{ $labels.instance }} expires within two weeks.
          runbook_url: docs/operating/membership.md#a-certificate-expires

      - alert: MupibTlsCertificateExpires
        expr: mupib_tls_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels: { severity: warning }
        annotations:
          summary: The TLS certificate of {{ $labels.instance }} expires within two weeks.
          runbook_url: docs/operating/deploy.md#tls

      - alert: MupibLedgerUnreachable
        expr: 3 * sum by (job, instance) (mupib_validator_link) < count by (job, instance) (mupib_validator_link)
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} reaches too few validators."
          runbook_url: docs/operating/recovery.md#a-validator-is-lost

      - alert: MupibAmountsHidden
        expr: >-
          count by (job, instance) (mupib_validator_link) unless on (job, instance) (mupib_bank_liabilities or
          mupib_auditor_exposure)
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} shows Prometheus no amounts, so the alerts on money cannot fire."
          runbook_url: docs/operating/monitoring.md#amounts-need-a-secret

      - alert: MupibStillStarting
        expr: mupib_state{state="starting"} == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has been starting for minutes, and serves nobody."
          runbook_url: docs/operating/troubleshooting.md#a-process-does-not-serve

      - alert: MupibCertificateExpired
        expr: mupib_state{state="certificate_expired"} == 1
        labels: { severity: critical }
        annotations:
          summary: The certificate of {{ $labels.instance }} has expired, so its payments fail.
          runbook_url: docs/operating/membership.md#a-certificate-expires

      - alert: MupibLinkLost
        expr: mupib_validator_link == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not reach the validator {{ $labels.validator }}."
          runbook_url: docs/operating/membership.md#a-host-gets-a-new-name

      - alert: MupibDiskFillsUp
        expr: predict_linear(mupib_disk_free_bytes[1d], 7 * 86400) < 0
        for: 3h
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.instance }} will be full within a week.
          runbook_url: docs/operating/troubleshooting.md#a-disk-fills-up

      - alert: MupibDiskLow
        expr: mupib_disk_free_bytes < 0.1 * mupib_disk_size_bytes
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Less than a tenth of the disk of {{ $labels.instance }} is free.
          runbook_url: docs/operating/troubleshooting.md#a-disk-fills-up

      - alert: MupibLogHasGaps
        expr: increase(mupib_log_lines_dropped_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} drops lines of its log."
          runbook_url: docs/operating/monitoring.md#the-log-has-a-gap

      - alert: MupibNoRoomToPrune
        expr: (mupib_disk_free_bytes < 1.5 * mupib_store_bytes) and on (job, instance) mupib_height
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} will soon lack the room that pruning needs."
          description: Silence this alert for a validator that never prunes.
          runbook_url: docs/operating/troubleshooting.md#a-disk-fills-up

  - name: mupib-validators
    rules:
      - alert: MupibLedgerStalled
        expr: max by (job) (changes(mupib_height[2m])) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No block has become final for minutes.
          runbook_url: docs/operating/troubleshooting.md#verdicts-are-slow-or-none-come

      - alert: MupibValidatorBehind
        expr: >-
          (mupib_height < on (job) group_left max by (job) (mupib_height offset 2m)) unless on (job, instance)
          mupib_state{state="retired"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is more than two minutes behind the others."
          runbook_url: docs/operating/troubleshooting.md#verdicts-are-slow-or-none-come

      - alert: MupibValidatorHalted
        expr: mupib_state{state="halted"} == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has another outcome than the certified one."
          runbook_url: docs/operating/troubleshooting.md#validators-get-different-outcomes

      - alert: MupibValidatorSuspended
        expr: mupib_state{state="suspended"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not vote, because its store lacks votes."
          runbook_url: docs/operating/recovery.md#a-validator-is-lost

      - alert: MupibValidatorStalled
        expr: mupib_state{state="stalled"} == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} waits for a quorum or for its disk."
          runbook_url: docs/operating/troubleshooting.md#verdicts-are-slow-or-none-come

      - alert: MupibValidatorLinksLost
        expr: (mupib_validators_connected < mupib_validators - 1) and on (job, instance) mupib_state{state="voting"}
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} lacks links to other validators."
          runbook_url: docs/operating/recovery.md#a-validator-is-lost

      - alert: MupibValidatorDiskSlow
        expr: rate(mupib_write_seconds_sum[5m]) / rate(mupib_write_seconds_count[5m]) > 0.2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A write of {{ $labels.instance }} takes more than 200 ms on average.
          runbook_url: docs/operating/troubleshooting.md#verdicts-are-slow-or-none-come

      - alert: MupibValidatorClockOff
        expr: abs(mupib_clock_offset_seconds) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The clock of {{ $labels.instance }} is more than a second off.
          runbook_url: docs/operating/troubleshooting.md#verdicts-are-slow-or-none-come

      - alert: MupibEquivocation
        expr: increase(mupib_equivocations_total[1h]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has seen a validator sign two conflicting messages; /evidence names it."
          runbook_url: docs/operating/stolen-keys.md#a-validators-key-is-stolen

      - alert: MupibClientBudgetLow
        expr: max by (job, client) (mupib_client_budget_spent) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.client }} has spent most of its daily budget on the ledger."
          runbook_url: docs/operating/troubleshooting.md#verdicts-are-slow-or-none-come

  - name: mupib-money
    rules:
      - alert: MupibFloatLow
        expr: predict_linear(mupib_auditor_float[1h], 4 * 3600) < 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The float of {{ $labels.instance }} at {{ $labels.bank }} will be used up within four hours.
          runbook_url: docs/operating/bank.md#a-vendor-is-not-paid

      - alert: MupibVendorsUnpaid
        expr: mupib_auditor_oldest_unpaid_transfer_seconds > 300
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has not paid a vendor for five minutes."
          runbook_url: docs/operating/bank.md#a-vendor-is-not-paid

      - alert: MupibTransfersFrozen
        expr: mupib_auditor_open_transfers{state="frozen"} > 0
        labels: { severity: warning }
        annotations:
          summary: Transfers of {{ $labels.instance }} wait for your ruling.
          runbook_url: docs/operating/stolen-keys.md#transfers-are-frozen

      - alert: MupibCertificatesEnding
        expr: mupib_bank_certificates_ending > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Certificates of {{ $labels.role }}s at {{ $labels.instance }} end within 30 days.
          runbook_url: docs/operating/membership.md#a-certificate-expires

      - alert: MupibExposureHigh
        expr: mupib_auditor_exposure > 0.8 * mupib_auditor_exposure_limit
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is near its limit with {{ $labels.bank }}."
          runbook_url: docs/operating/troubleshooting.md#an-auditor-declines-payments

      - alert: MupibDeclinesHigh
        expr: >-
          sum without (reason) (rate(mupib_auditor_declined_total[5m])) > 0.25 *
          rate(mupib_auditor_approved_total[5m])
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} declines more than a fifth of its payments."
          runbook_url: docs/operating/troubleshooting.md#an-auditor-declines-payments

      - alert: MupibBlocksRefused
        expr: mupib_auditor_users{state="refused"} > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The ledger has refused token blocks of {{ $labels.instance }}.
          runbook_url: docs/operating/troubleshooting.md#an-auditor-declines-payments

  - name: mupib-postgres
    rules:
      - alert: MupibPostgresDown
        expr: mupib_postgres_up == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} does not reach PostgreSQL."
          runbook_url: docs/operating/postgres.md#no-process-serves

      - alert: MupibNoOwner
        expr: sum by (job, name) (mupib_owner * on (job, instance) group_left (name) mupib_info) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No process serves {{ $labels.name }}.
          runbook_url: docs/operating/postgres.md#no-process-serves

      - alert: MupibNoStandby
        expr: count by (job, name) (mupib_owner * on (job, instance) group_left (name) mupib_info) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.name }} has only one process."
          runbook_url: docs/operating/postgres.md#a-standby

      - alert: MupibStandbyLags
        expr: mupib_standby_lag_batches > 1000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The standby {{ $labels.instance }} is far behind, and would take over slowly.
          runbook_url: docs/operating/postgres.md#a-standby
