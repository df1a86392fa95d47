# Prometheus alert rules for quorate. Scrape each cluster as one job whose name contains "quorate".
groups:
  - name: quorate
    rules:
      - alert: QuorateNodeHalted
        expr: quorate_halted == 1
        labels:
          severity: critical
        annotations:
          summary: A node has halted
          description: "Find the cause (docs/troubleshooting.md#a-node-has-halted)."
      - alert: QuorateNodeDown
        expr: up{job=~".*quorate.*"} == 0 or quorate_status_known == 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A process is down or stuck
          description: "Restart it. After `replace_after` (default 5 min) a spare replaces it."
      - alert: QuorateNoLeader
        # The second part covers a cluster in which no node reports its status.
        expr: >-
          max by (job) (quorate_has_leader) == 0
          or (max by (job) (up{job=~".*quorate.*"}) unless max by (job) (quorate_has_leader))
        for: 30s
        labels:
          severity: critical
        annotations:
          summary: No leader
          description: "Start the members that are down, to restore the quorum."
      - alert: QuorateMemberUnreachable
        expr: max by (job, member) (quorate_member_reachable) == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: A member doesn't respond
          description: "Check the process and the network of the member in the label `member`."
      - alert: QuorateNoFailureTolerance
        expr: max by (job) (quorate_failure_tolerance) < 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: No failure tolerance
          description: "Start more nodes, or raise `quorate target`."
      - alert: QuorateBelowTargetMembers
        expr: max by (job) (quorate_voters) < max by (job) (quorate_target_members)
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Fewer members than the target
          description: "`quorate controller plan` shows what the cluster waits for."
      - alert: QuorateMemberDiskLost
        expr: max by (job) (quorate_lost_members) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A member's disk is lost
          description: "Start a spare to replace the member."
      - alert: QuorateStateDiverged
        expr: max by (job, member) (quorate_state_diverged) > 0
        labels:
          severity: critical
        annotations:
          summary: Members have different data
          description: "Find and replace the minority."
      - alert: QuorateClockWrong
        expr: quorate_clock_error_seconds > 0 or quorate_durable_clock_error_seconds > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: A wall clock is wrong
          description: "quorate status names the process (docs/troubleshooting.md#a-clock-is-wrong)."
      - alert: QuorateDiskAlmostFull
        expr: quorate_disk_room{room="enough"} == 0
        labels:
          severity: critical
        annotations:
          summary: A disk is almost full
          description: "Free space; writes resume automatically."
      - alert: QuorateMemoryLow
        expr: quorate_memory_bytes / (quorate_memory_limit_bytes > 0) > 0.8
        labels:
          severity: warning
        annotations:
          summary: Memory is low
          description: "Delete keys, or add memory (docs/troubleshooting.md#memory_full). At 1, writes that add data are refused."
      - alert: QuorateDiskSlow
        expr: histogram_quantile(0.99, rate(quorate_storage_sync_duration_seconds_bucket[5m])) > 0.1
        labels:
          severity: warning
        annotations:
          summary: A disk is slow
          description: "Check the disk. If its node still leads, run `quorate leader transfer`."
      - alert: QuorateDiskStuck
        expr: quorate_storage_stalls_total > quorate_storage_stalls_ended_total
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A disk is stuck
          description: "Check the disk; leadership has already moved."
      - alert: QuorateCertificateExpiring
        expr: quorate_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: A certificate expires soon
          description: "Renew it (docs/security.md#renew-a-certificate)."
      - alert: QuorateCertificateUnusable
        expr: quorate_certificate_renewal_fails == 1
        labels:
          severity: warning
        annotations:
          summary: A renewed certificate is unusable
          description: "See the log for the cause."
      - alert: QuorateFrequentElections
        expr: changes(quorate_term[10m]) > 5
        labels:
          severity: warning
        annotations:
          summary: Frequent elections
          description: "Check the network, disks and CPUs."
      - alert: QuorateNodeLagging
        expr: quorate_commit_index - quorate_applied_index > 1000
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: A node lags
          description: "Check its CPU and disk."
      - alert: QuorateAutomationPaused
        expr: max by (job) (quorate_controller_paused) == 1
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: Automation is paused
          description: "Run `quorate controller resume`, unless the pause is intended."
      - alert: QuorateQueueStuck
        expr: quorate_queue_oldest_ready_seconds > 300 or quorate_queue_schedule_problem == 1
        labels:
          severity: warning
        annotations:
          summary: A queue is stuck
          description: "`quorate queue ls` shows the workers, a pause, and the problem."
      - alert: QuorateConnectionsRejected
        expr: rate(quorate_connections_refused_total[5m]) > 1
        labels:
          severity: warning
        annotations:
          summary: Connections are rejected
          description: "See the label `code`, and the peer's log."
      - alert: QuorateWritesSlow
        expr: histogram_quantile(0.99, rate(quorate_kv_write_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: Writes are slow
          description: "Check the slow requests in the log (docs/troubleshooting.md#requests-are-slow)."
      - alert: QuorateRequestsDenied
        expr: rate(quorate_auth_denied_total[5m]) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Many requests are denied
          description: "See the `denied` lines in the log."
      - alert: QuorateDeadLetters
        expr: increase(quorate_durable_dead_letters_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: Durable entities have new dead letters
          description: "Run `quorate entity ls SET dead`, fix the cause, and retry them."
      - alert: QuorateDatabaseErrors
        expr: sum by (job, shards) (increase(quorate_durable_database_errors_total[2m])) > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Requests to a set's database keep failing
          description: "Read the hosts' logs (docs/postgres.md#when-the-database-fails)."
      - alert: QuorateDatabaseBehind
        expr: max by (job, shards) (quorate_durable_refused_partitions) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A set's database fails, or doesn't match the store
          description: "quorate entity reconcile names the cause (docs/postgres.md#when-the-database-fails)."
      - alert: QuorateRowsRefused
        expr: sum by (job, shards) (increase(quorate_durable_refused_rows_total[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: An index or constraint of a set's database refuses the JSON of states
          description: "The hosts' logs name the keys (docs/troubleshooting.md#rows-are-refused)."
      - alert: QuorateShardsUnowned
        expr: max by (job, shards) (quorate_health_unowned_shards) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: Shards have no owner
          description: "Start a process that joins the set (docs/troubleshooting.md#shards-have-no-owner)."
      - alert: QuorateOwnersUnreachable
        expr: max by (job, shards) (quorate_health_unreachable_owners) > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: Callers can't connect to a host of shards
          description: "Check the network between them (docs/troubleshooting.md#a-host-is-unreachable)."
      - alert: QuorateRequestsFailing
        expr: max by (job, shards) (quorate_health_failing_requests) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: Requests to durable entities keep failing
          description: "quorate status names the caller and the error (docs/troubleshooting.md#requests-keep-failing)."
      - alert: QuorateEntitiesOverloaded
        expr: max by (job, shards) (quorate_health_overloaded_entities) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Requests to a set arrive faster than they are handled
          description: "quorate status names a key and its message (docs/troubleshooting.md#entities-are-overloaded)."
      - alert: QuorateHandlerHung
        expr: max by (job, shards) (quorate_health_hung_handlers) > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: A durable handler hangs
          description: "quorate status names its key and message (docs/troubleshooting.md#a-handler-hangs)."
      - alert: QuorateDeliveriesOverdue
        expr: max by (job, shards) (quorate_health_overdue_deliveries) > 0
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: Messages or reminders are overdue
          description: "quorate status names the entity (docs/troubleshooting.md#deliveries-are-overdue)."
      - alert: QuorateHostCrashLoop
        expr: max by (job, shards) (quorate_health_crash_loops) > 0
        labels:
          severity: critical
        annotations:
          summary: A host keeps crashing
          description: "quorate status names the host (docs/troubleshooting.md#a-host-keeps-crashing)."
      - alert: QuorateServerErrors
        # The window is shorter than `for`, so that one burst, as in a failover, doesn't fire the alert.
        expr: >-
          sum by (job, api, set) (rate(quorate_http_requests_total{status=~"5.."}[2m]))
          / sum by (job, api, set) (rate(quorate_http_requests_total[2m])) > 0.05
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Over 5 % of the HTTP requests get a server error
          description: "Run `quorate status`, and find the message and the status in the Grafana panel `HTTP errors`."
      - alert: QuorateHandlerExceptions
        # Each route exports this series from its start, so its first exception is an increase.
        expr: sum by (job, api, set, message) (increase(quorate_http_requests_total{status="500"}[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: An HTTP request got status 500
          description: "A handler has thrown an exception, or its reply was too large. Read the hosts' logs."
      - alert: QuorateQueueWithoutWorkers
        expr: max by (job, queue) (quorate_health_unserved_jobs) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: A queue has ready jobs and no worker
          description: "Start a worker, or pause the queue (docs/troubleshooting.md#a-queue-has-no-worker)."
      - alert: QuorateJobsFailed
        expr: max by (job, queue) (quorate_health_failed_jobs) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A queue has dead letters
          description: "Retry or delete the failed jobs (docs/troubleshooting.md#dead-letters)."
      - alert: QuorateJobsPostponed
        expr: max by (job, queue) (quorate_health_postponed_jobs) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: A queue's jobs keep failing, or being postponed
          description: "Read the causes with 'quorate queue ls' (docs/troubleshooting.md#jobs-are-postponed)."
      - alert: QuorateDeadLettersUnresolved
        expr: max by (job, shards) (quorate_health_dead_letters) > 0
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: Durable entities still have dead letters
          description: "Retry or discard them (docs/troubleshooting.md#dead-letters)."
      - alert: QuorateZoneCritical
        expr: max by (job, voter_zone) (quorate_health_critical_zones) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The failure of one zone would stop writes
          description: "Start a server in another zone (docs/troubleshooting.md#a-zone-is-critical)."
      - alert: QuorateHealthUnknown
        expr: min by (job, check) (quorate_health_unknown) == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: No server can complete a health check
          description: "Find the cause (docs/troubleshooting.md#a-check-is-unknown)."
