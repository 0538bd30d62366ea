# Prometheus alert rules. Prefix each runbook_url with the URL of your repository.
groups:
  - name: shop
    rules:
      - alert: ShopInvariantViolated
        expr: max(max_over_time(shop_invariant_violations[5m])) > 0
        labels: {severity: critical}
        annotations:
          summary: An invariant is violated. Run shop verify.
          runbook_url: docs/runbook/README.md#first-steps

      - alert: ShopVerificationStale
        expr: max(shop_verification_age_seconds) > 3 * max(shop_verification_interval_seconds)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The invariants have not been checked for three intervals.
          runbook_url: docs/runbook/README.md#needs-attention

      - alert: ShopOperationsNeedAttention
        expr: max(max_over_time(shop_attention_operations[2m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Operations are stuck or past their deadline.
          runbook_url: docs/runbook/README.md#needs-attention

      - alert: ShopPaymentExceptions
        expr: max by (type) (max_over_time(shop_payment_exceptions[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A payment needs an operator. See the overview at /admin.
          runbook_url: docs/runbook/exceptions.md#payment-exceptions

      - alert: ShopDashboardAlert
        expr: max by (code) (shop_alert_active) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The overview at /admin reports a problem.
          runbook_url: docs/runbook/README.md#needs-attention

      - alert: ShopNoWorker
        expr: absent(shop_stripe_breaker_open) # only workers report it
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No worker is reporting metrics.
          runbook_url: docs/runbook/delivery.md#workers

      - alert: ShopFrequentTakeovers
        expr: sum(increase(shop_takeovers_total[5m])) > 5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Leases keep expiring. Workers are crashing or stalling.
          runbook_url: docs/runbook/delivery.md#workers

      - alert: ShopOutboxLagging
        expr: max(shop_outbox_lag_seconds) > 60
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Outbox messages have been pending for over a minute.
          runbook_url: docs/runbook/delivery.md#outbox

      - alert: ShopOutboxParked
        expr: max(shop_outbox_messages{status="parked"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: An outbox message cannot be dispatched.
          runbook_url: docs/runbook/delivery.md#outbox

      - alert: ShopStripeErrors
        expr: |
          sum(rate(shop_stripe_request_duration_seconds_count{status=~"0|401|403|429|5.."}[5m]))
          / sum(rate(shop_stripe_request_duration_seconds_count[5m])) > 0.2
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Over 20% of Stripe requests fail, not counting declines.
          runbook_url: docs/runbook/stripe.md#outage

      - alert: ShopStripeBreakerOpen
        expr: max(shop_stripe_breaker_open) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The Stripe circuit breaker has not closed.
          runbook_url: docs/runbook/stripe.md#outage

      - alert: ShopHTTPErrors
        expr: |
          sum(rate(shop_http_request_duration_seconds_count{status=~"5.."}[5m]))
          / sum(rate(shop_http_request_duration_seconds_count[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Over 5% of requests fail.
          runbook_url: docs/runbook/availability.md#failing-requests

      - alert: ShopDatabaseUnreachable
        expr: shop_database_up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: A process cannot read the database.
          runbook_url: docs/runbook/availability.md#unreachable-database

      - alert: ShopDatabaseDiskFull
        expr: max(max_over_time(shop_database_disk_full[2m])) > 0
        labels: {severity: critical}
        annotations:
          summary: The database's disk is full.
          runbook_url: docs/runbook/availability.md#full-disk

      - alert: ShopPoolSaturated
        expr: rate(shop_db_pool_wait_seconds_total[5m]) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Work is queuing for database connections.
          runbook_url: docs/runbook/availability.md#saturated-pool
