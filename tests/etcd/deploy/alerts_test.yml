# Unit tests of the alert rules, for `promtool test rules`.
rule_files:
  - ../../../deploy/monitoring/alerts.yml
tests:
  - name: a cluster whose nodes are all down has no leader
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
