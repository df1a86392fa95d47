# Unit tests of the alert rules, for `promtool test rules`.
rule_files:
  - ../../../deploy/monitoring/alerts.yml
tests:
  - name: a cluster whose nodes are all down has no leader
    interval: 1m
    input_series:
      - {series: 'up{job="quorate-down", instance="a"}', values: 0+0x5}
      - {series: 'up{job="quorate-healthy", instance="a"}', values: 0+0x5}
      - {series: 'up{job="quorate-healthy", instance="b"}', values: 1+0x5}
      - {series: 'quorate_has_leader{job="quorate-healthy", instance="b"}', values: 1+0x5}
    alert_rule_test:
      - eval_time: 3m
        alertname: QuorateNoLeader
        exp_alerts:
          - exp_labels: {job: quorate-down, severity: critical}
            exp_annotations:
              summary: No leader
              description: Start the members that are down, to restore the quorum.
  - name: a member whose data differs from the leader's is reported
    interval: 1m
    input_series:
      - {series: 'quorate_state_diverged{job="quorate", instance="a", member="n3"}', values: 1+0x5}
    alert_rule_test:
      - eval_time: 2m
        alertname: QuorateStateDiverged
        exp_alerts:
          - exp_labels: {job: quorate, member: n3, severity: critical}
            exp_annotations:
              summary: Members have different data
              description: Find and replace the minority.
  - name: shards that stay unowned page once per cluster, and a brief gap doesn't
    interval: 1m
    input_series:
      - {series: 'quorate_health_unowned_shards{job="quorate", instance="a", shards="carts"}', values: 64+0x5}
      - {series: 'quorate_health_unowned_shards{job="quorate", instance="b", shards="carts"}', values: 64+0x5}
      - {series: 'quorate_health_unowned_shards{job="quorate", instance="a", shards="feeds"}', values: 0 0 8 8 0}
    alert_rule_test:
      - eval_time: 3m
        alertname: QuorateShardsUnowned
        exp_alerts:
          - exp_labels: {job: quorate, shards: carts, severity: critical}
            exp_annotations:
              summary: Shards have no owner
              description: Start a process that joins the set (docs/troubleshooting.md#shards-have-no-owner).
  - name: requests that keep failing page, and a host that was briefly unreachable doesn't
    interval: 1m
    input_series:
      - {series: 'quorate_health_failing_requests{job="quorate", instance="a", shards="carts"}', values: 2+0x5}
      - {series: 'quorate_health_unreachable_owners{job="quorate", instance="a", shards="carts"}', values: 0 0 1 0}
    alert_rule_test:
      - eval_time: 2m
        alertname: QuorateRequestsFailing
        exp_alerts:
          - exp_labels: {job: quorate, shards: carts, severity: critical}
            exp_annotations:
              summary: Requests to durable entities keep failing
              description: quorate status names the caller and the error (docs/troubleshooting.md#requests-keep-failing).
      - {eval_time: 2m, alertname: QuorateOwnersUnreachable, exp_alerts: []}
  - name: a hung handler and a crash loop page, and a brief overload or backlog doesn't
    interval: 1m
    input_series:
      - {series: 'quorate_health_hung_handlers{job="quorate", instance="a", shards="carts"}', values: 1+0x3}
      - {series: 'quorate_health_crash_loops{job="quorate", instance="a", shards="carts"}', values: 0 0 1}
      - {series: 'quorate_health_overloaded_entities{job="quorate", instance="a", shards="carts"}', values: 0 1 1 0}
      - {series: 'quorate_health_overdue_deliveries{job="quorate", instance="a", shards="carts"}', values: 0 1 1 0}
    alert_rule_test:
      - eval_time: 2m
        alertname: QuorateHandlerHung
        exp_alerts:
          - exp_labels: {job: quorate, shards: carts, severity: critical}
            exp_annotations:
              summary: A durable handler hangs
              description: quorate status names its key and message (docs/troubleshooting.md#a-handler-hangs).
      - eval_time: 2m
        alertname: QuorateHostCrashLoop
        exp_alerts:
          - exp_labels: {job: quorate, shards: carts, severity: critical}
            exp_annotations:
              summary: A host keeps crashing
              description: quorate status names the host (docs/troubleshooting.md#a-host-keeps-crashing).
      - {eval_time: 2m, alertname: QuorateEntitiesOverloaded, exp_alerts: []}
      - {eval_time: 2m, alertname: QuorateDeliveriesOverdue, exp_alerts: []}
  - name: an expiring certificate is reported once
    interval: 1m
    input_series:
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="a", kind="ca"}', values: 86400+0x5}
      - {series: 'quorate_certificate_expiry_timestamp_seconds{job="quorate", instance="a", kind="leaf"}', values: 9000000+0x5}
    alert_rule_test:
      - eval_time: 2m
        alertname: QuorateCertificateExpiring
        exp_alerts:
          - exp_labels: {job: quorate, instance: a, kind: ca, severity: warning}
            exp_annotations:
              summary: A certificate expires soon
              description: Renew it (docs/security.md#renew-a-certificate).
  - name: refused rows are reported once per set
    interval: 1m
    input_series:
      - {series: 'quorate_durable_refused_rows_total{job="quorate", instance="a", shards="orders"}', values: 0 0 2+0x5}
      - {series: 'quorate_durable_refused_rows_total{job="quorate", instance="b", shards="orders"}', values: 0 1+0x6}
      - {series: 'quorate_durable_refused_rows_total{job="quorate", instance="a", shards="stock"}', values: 0+0x7}
    alert_rule_test:
      - eval_time: 6m
        alertname: QuorateRowsRefused
        exp_alerts:
          - exp_labels: {job: quorate, shards: orders, severity: warning}
            exp_annotations:
              summary: An index or constraint of a set's database refuses the JSON of states
              description: The hosts' logs name the keys (docs/troubleshooting.md#rows-are-refused).
  - name: lasting server errors page once per set or API, and refusals, a burst, a small share and an idle route don't
    interval: 1m
    input_series:
      - series: 'quorate_http_requests_total{job="quorate", instance="a", api="entities", set="orders", message="place", status="200"}'
        values: 0+90x12
      - series: 'quorate_http_requests_total{job="quorate", instance="a", api="entities", set="orders", message="place", status="503"}'
        values: 0+4x12
      - series: 'quorate_http_requests_total{job="quorate", instance="b", api="entities", set="orders", message="show", status="504"}'
        values: 0+4x12
      - series: 'quorate_http_requests_total{job="quorate", instance="a", api="queues", set="", message="claim", status="503"}'
        values: 0+1x12
      - series: 'quorate_http_requests_total{job="quorate", instance="a", api="entities", set="refusing", message="place", status="409"}'
        values: 0+100x12
      - series: 'quorate_http_requests_total{job="quorate", instance="a", api="entities", set="refusing", message="place", status="503"}'
        values: 0+0x12
      - series: 'quorate_http_requests_total{job="quorate", instance="a", api="entities", set="burst", message="place", status="200"}'
        values: 0+10x12
      - series: 'quorate_http_requests_total{job="quorate", instance="a", api="entities", set="burst", message="place", status="503"}'
        values: 0 0 500+0x10
      - series: 'quorate_http_requests_total{job="quorate", instance="a", api="entities", set="small", message="place", status="200"}'
        values: 0+99x12
      - series: 'quorate_http_requests_total{job="quorate", instance="a", api="entities", set="small", message="place", status="503"}'
        values: 0+1x12
      - series: 'quorate_http_requests_total{job="quorate", instance="a", api="entities", set="idle", message="place", status="503"}'
        values: 0+0x12
    alert_rule_test:
      - {eval_time: 4m, alertname: QuorateServerErrors, exp_alerts: []}
      - eval_time: 7m
        alertname: QuorateServerErrors
        exp_alerts:
          - exp_labels: {job: quorate, api: entities, set: orders, severity: critical}
            exp_annotations: &server_errors
              summary: Over 5 % of the HTTP requests get a server error
              description: Run `quorate status`, and find the message and the status in the Grafana panel `HTTP errors`.
          - exp_labels: {job: quorate, api: queues, severity: critical}
            exp_annotations: *server_errors
      - {eval_time: 7m, alertname: QuorateHandlerExceptions, exp_alerts: []}
  - name: one exception among many requests is reported for 15 minutes, and a restart isn't
    interval: 1m
    input_series:
      - series: 'quorate_http_requests_total{job="quorate", instance="a", api="entities", set="orders", message="place", status="200"}'
        values: 0+100000x20
      - series: 'quorate_http_requests_total{job="quorate", instance="a", api="entities", set="orders", message="place", status="500"}'
        values: 0 0 0 1+0x17
      - series: 'quorate_http_requests_total{job="quorate", instance="b", api="entities", set="orders", message="show", status="500"}'
        values: 7 7 7 0+0x17
    alert_rule_test:
      - {eval_time: 2m, alertname: QuorateHandlerExceptions, exp_alerts: []}
      - eval_time: 3m
        alertname: QuorateHandlerExceptions
        exp_alerts: &exception
          - exp_labels: {job: quorate, api: entities, set: orders, message: place, severity: warning}
            exp_annotations:
              summary: An HTTP request got status 500
              description: A handler has thrown an exception, or its reply was too large. Read the hosts' logs.
      - {eval_time: 16m, alertname: QuorateHandlerExceptions, exp_alerts: *exception}
      - {eval_time: 19m, alertname: QuorateHandlerExceptions, exp_alerts: []}
      - {eval_time: 9m, alertname: QuorateServerErrors, exp_alerts: []}
