# Tests that span days. promtool evaluates all rules at each interval, so theirs is longer.
rule_files: [alerts.yml]
evaluation_interval: 30m

tests:
  - name: QuorateJoinTokenExpires
    interval: 5m
    input_series:
      - series: quorate_join_token_expiry_timestamp_seconds{cluster="prod",token="group"}
        values: 345600x1200
      - series: quorate_join_token_expiry_timestamp_seconds{cluster="prod",token="once"}
        values: _x840 338400x300
    alert_rule_test:
      - {eval_time: 70h, alertname: QuorateJoinTokenExpires, exp_alerts: []}
      - eval_time: 74h
        alertname: QuorateJoinTokenExpires
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, token: group}
            exp_annotations:
              summary: Join token group of prod expires within a day.
              description: New machines then cannot check in. Run `quorate check-in token create`.
