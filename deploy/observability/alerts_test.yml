# Run with: promtool test rules alerts_test.yml
# Each input is healthy for 30 minutes, and then is not.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'shop_invariant_violations', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: ShopInvariantViolated, eval_time: 30m}
      - alertname: ShopInvariantViolated
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: An invariant is violated. Run shop verify.
              runbook_url: docs/runbook/README.md#first-steps

  - interval: 1m
    input_series:
      - {series: 'shop_verification_age_seconds', values: 7200x30 11000x30}
      - {series: 'shop_verification_interval_seconds', values: 3600x61}
    alert_rule_test:
      - {alertname: ShopVerificationStale, eval_time: 30m}
      - alertname: ShopVerificationStale
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The invariants have not been checked for three intervals.
              runbook_url: docs/runbook/README.md#needs-attention

  - interval: 1m
    input_series:
      - {series: 'shop_attention_operations', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: ShopOperationsNeedAttention, eval_time: 30m}
      - alertname: ShopOperationsNeedAttention
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: Operations are stuck or past their deadline.
              runbook_url: docs/runbook/README.md#needs-attention

  - interval: 1m
    input_series:
      - {series: 'shop_payment_exceptions{type="owed_refund",instance="web"}', values: 0x30 1x30}
      - {series: 'shop_payment_exceptions{type="owed_refund",instance="worker"}', values: 0x30 1x30}
      - {series: 'shop_payment_exceptions{type="dispute"}', values: 0x30 2x16 stale 2x12} # one scrape fails
      - {series: 'shop_payment_exceptions{type="orphan"}', values: 0x48 1x1 0x10} # resolved at once
    alert_rule_test:
      - {alertname: ShopPaymentExceptions, eval_time: 30m}
      - alertname: ShopPaymentExceptions
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, type: owed_refund}
            exp_annotations: &exception
              summary: A payment needs an operator. See the overview at /admin.
              runbook_url: docs/runbook/exceptions.md#payment-exceptions
          - exp_labels: {severity: warning, type: dispute}
            exp_annotations: *exception

  - interval: 1m
    input_series:
      - {series: 'shop_alert_active{code="sync_failing"}', values: _x30 1x30}
    alert_rule_test:
      - {alertname: ShopDashboardAlert, eval_time: 30m}
      - alertname: ShopDashboardAlert
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning, code: sync_failing}
            exp_annotations:
              summary: The overview at /admin reports a problem.
              runbook_url: docs/runbook/README.md#needs-attention

  - interval: 1m
    input_series:
      - {series: 'shop_stripe_breaker_open', values: 0x30 stale}
    alert_rule_test:
      - {alertname: ShopNoWorker, eval_time: 30m}
      - alertname: ShopNoWorker
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: No worker is reporting metrics.
              runbook_url: docs/runbook/delivery.md#workers

  - interval: 1m
    input_series:
      - {series: 'shop_takeovers_total', values: 0x27 32x2 32+2x30}
    alert_rule_test:
      - {alertname: ShopFrequentTakeovers, eval_time: 30m}
      - alertname: ShopFrequentTakeovers
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: Leases keep expiring. Workers are crashing or stalling.
              runbook_url: docs/runbook/delivery.md#workers

  - interval: 1m
    input_series:
      - {series: 'shop_outbox_lag_seconds', values: 1x30 90x30}
    alert_rule_test:
      - {alertname: ShopOutboxLagging, eval_time: 30m}
      - alertname: ShopOutboxLagging
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: Outbox messages have been pending for over a minute.
              runbook_url: docs/runbook/delivery.md#outbox

  - interval: 1m
    input_series:
      - {series: 'shop_outbox_messages{status="parked"}', values: 0x30 1x30}
      - {series: 'shop_outbox_messages{status="pending"}', values: 9x61}
    alert_rule_test:
      - {alertname: ShopOutboxParked, eval_time: 30m}
      - alertname: ShopOutboxParked
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: An outbox message cannot be dispatched.
              runbook_url: docs/runbook/delivery.md#outbox

  - interval: 1m
    input_series:
      - {series: 'shop_stripe_request_duration_seconds_count{status="402"}', values: 0+10x61}
      - {series: 'shop_stripe_request_duration_seconds_count{status="0"}', values: 0x30 0+10x30}
    alert_rule_test:
      - {alertname: ShopStripeErrors, eval_time: 30m}
      - alertname: ShopStripeErrors
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: Over 20% of Stripe requests fail, not counting declines.
              runbook_url: docs/runbook/stripe.md#outage

  - interval: 1m
    input_series:
      - {series: 'shop_stripe_breaker_open', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: ShopStripeBreakerOpen, eval_time: 30m}
      - alertname: ShopStripeBreakerOpen
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: The Stripe circuit breaker has not closed.
              runbook_url: docs/runbook/stripe.md#outage

  - interval: 1m
    input_series:
      - {series: 'shop_http_request_duration_seconds_count{status="404"}', values: 0+100x61}
      - {series: 'shop_http_request_duration_seconds_count{status="503"}', values: 0+1x30 30+20x30}
    alert_rule_test:
      - {alertname: ShopHTTPErrors, eval_time: 30m}
      - alertname: ShopHTTPErrors
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: Over 5% of requests fail.
              runbook_url: docs/runbook/availability.md#failing-requests

  - interval: 1m
    input_series:
      - {series: 'shop_database_up', values: 1x30 0x30}
    alert_rule_test:
      - {alertname: ShopDatabaseUnreachable, eval_time: 30m}
      - alertname: ShopDatabaseUnreachable
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: A process cannot read the database.
              runbook_url: docs/runbook/availability.md#unreachable-database

  - interval: 1m
    input_series:
      - {series: 'shop_database_disk_full', values: 0x30 1x30}
    alert_rule_test:
      - {alertname: ShopDatabaseDiskFull, eval_time: 30m}
      - alertname: ShopDatabaseDiskFull
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: The database's disk is full.
              runbook_url: docs/runbook/availability.md#full-disk

  - interval: 1m
    input_series:
      - {series: 'shop_db_pool_wait_seconds_total', values: 0+1x30 30+120x30}
    alert_rule_test:
      - {alertname: ShopPoolSaturated, eval_time: 30m}
      - alertname: ShopPoolSaturated
        eval_time: 50m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: Work is queuing for database connections.
              runbook_url: docs/runbook/availability.md#saturated-pool
