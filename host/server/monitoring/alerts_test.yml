# Run with: promtool test rules *_test.yml
rule_files: [alerts.yml]

tests:
  - name: QuorateServerDown
    interval: 1m
    input_series:
      - series: up{job="quorate"}
        values: 1x10 0x60
    alert_rule_test:
      - {eval_time: 12m, alertname: QuorateServerDown, exp_alerts: []}
      - eval_time: 16m
        alertname: QuorateServerDown
        exp_alerts:
          - exp_labels: {severity: critical, job: quorate}
            exp_annotations:
              summary: The quorate server does not answer.
              description: >-
                No schedule runs, and no job continues. Check `systemctl status quorate` and the token of
                Prometheus.

  - name: A takeover is neither an outage nor a missed run
    interval: 1m
    input_series:
      - series: up{job="quorate",instance="a"}
        values: 1x70 0x20
      - series: up{job="quorate",instance="b"}
        values: 1x90
      - series: quorate_pool_has_leader{job="quorate",instance="b",pool="eu"}
        values: 1x90
      - series: quorate_schedule_slots_total{instance="a",schedule="weekly",outcome="missed"}
        values: 1x70 stale
      - series: quorate_schedule_slots_total{instance="b",schedule="weekly",outcome="missed"}
        values: _x71 1x20
    alert_rule_test:
      - {eval_time: 80m, alertname: QuorateServerDown, exp_alerts: []}
      - {eval_time: 80m, alertname: QuorateScheduleMissed, exp_alerts: []}
      - eval_time: 80m
        alertname: QuorateOneServerDown
        exp_alerts:
          - exp_labels: {severity: warning, job: quorate, instance: a}
            exp_annotations:
              summary: The quorate server a does not answer, but another does.
              description: Run `quorate server list`.

  - name: QuorateServerAlarm
    interval: 1m
    input_series:
      - series: quorate_server_alarms{instance="a",kind="token",severity="warning"}
        values: 0 1x5
      - series: quorate_server_alarms{instance="b",kind="token",severity="warning"}
        values: 0 1x5
      - series: quorate_server_alarms{instance="a",kind="journal",severity="critical"}
        values: 1x6
      - series: quorate_journal_stalled{instance="a"}
        values: 1 0 1 0 1
    alert_rule_test:
      - {eval_time: 1m, alertname: QuorateServerAlarm, exp_alerts: []}
      - eval_time: 3m
        alertname: QuorateServerAlarm
        exp_alerts:
          - exp_labels: {severity: warning, kind: token}
            exp_annotations:
              summary: A quorate server has the alarm token.
              description: Run `quorate server alarms` to see the cause and the remedy.
      - eval_time: 4m
        alertname: QuorateJournalStalled
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: The quorate server cannot write its journal.
              description: No task can begin. Check the disk of the server's QUORATE_HOME, or its database.

  - name: QuorateJournalStalled
    interval: 1m
    input_series:
      - series: quorate_journal_stalled
        values: 0x10 1x60
    alert_rule_test:
      - {eval_time: 10m, alertname: QuorateJournalStalled, exp_alerts: []}
      - eval_time: 13m
        alertname: QuorateJournalStalled
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: The quorate server cannot write its journal.
              description: No task can begin. Check the disk of the server's QUORATE_HOME, or its database.

  - name: QuoratePoolWithoutLeader
    interval: 1m
    input_series:
      - series: quorate_pool_has_leader{pool="eu"}
        values: 1x10 0x60
    alert_rule_test:
      - {eval_time: 12m, alertname: QuoratePoolWithoutLeader, exp_alerts: []}
      - eval_time: 14m
        alertname: QuoratePoolWithoutLeader
        exp_alerts:
          - exp_labels: {severity: critical, pool: eu}
            exp_annotations:
              summary: No server leads pool eu.
              description: Its clusters get no tasks and no alerts. Run `quorate server list`.

  - name: QuoratePoolWithoutStandby
    interval: 1m
    input_series:
      - series: quorate_pool_standbys{pool="eu"}
        values: 1x10 0x60
    alert_rule_test:
      - {eval_time: 35m, alertname: QuoratePoolWithoutStandby, exp_alerts: []}
      - eval_time: 45m
        alertname: QuoratePoolWithoutStandby
        exp_alerts:
          - exp_labels: {severity: warning, pool: eu}
            exp_annotations:
              summary: Pool eu has no standby.
              description: Nobody would take over from its leader. Run `quorate server list`.

  - name: QuoratePoolChangesLeaders
    interval: 1m
    input_series:
      - series: quorate_pool_term{pool="eu"}
        values: 1x60 2 3x10 4+1x10
    alert_rule_test:
      - {eval_time: 70m, alertname: QuoratePoolChangesLeaders, exp_alerts: []}
      - eval_time: 80m
        alertname: QuoratePoolChangesLeaders
        exp_alerts:
          - exp_labels: {severity: warning, pool: eu}
            exp_annotations:
              summary: The leader of pool eu changes often.
              description: Check the servers' load, and their connections to the database and the nodes.

  - name: QuorateServerCannotLead
    interval: 1m
    input_series:
      - series: quorate_server_problems
        values: 0x10 2x60
    alert_rule_test:
      - {eval_time: 20m, alertname: QuorateServerCannotLead, exp_alerts: []}
      - eval_time: 30m
        alertname: QuorateServerCannotLead
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: A quorate server lacks secrets or plugins for its pools.
              description: Tasks would fail there. Run `quorate server alarms`.

  - name: QuorateServerCannotLead on a restored server with SQLite
    interval: 1m
    input_series:
      - series: quorate_server_alarms{kind="shortage",severity="warning"}
        values: 1x60
    alert_rule_test:
      - eval_time: 20m
        alertname: QuorateServerCannotLead
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: A quorate server lacks secrets or plugins for its pools.
              description: Tasks would fail there. Run `quorate server alarms`.

  - name: QuorateServerBlind
    interval: 1m
    input_series:
      - series: quorate_blind
        values: 0x10 1x60
    alert_rule_test:
      - {eval_time: 12m, alertname: QuorateServerBlind, exp_alerts: []}
      - eval_time: 14m
        alertname: QuorateServerBlind
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: Most clusters do not answer the quorate server.
              description: Check the server's network. Alerts about nodes are off meanwhile.

  - name: QuorateNodeUnhealthy
    interval: 1m
    input_series:
      - series: quorate_node_alarm{cluster="prod",node="10.0.0.1"}
        values: 1x70
      - series: quorate_node_alarm{cluster="prod",node="10.0.0.2"}
        values: 0x70
      - series: quorate_blind
        values: 1x10 0x60
    alert_rule_test:
      - {eval_time: 12m, alertname: QuorateNodeUnhealthy, exp_alerts: []}
      - eval_time: 17m
        alertname: QuorateNodeUnhealthy
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, node: 10.0.0.1}
            exp_annotations:
              summary: Node 10.0.0.1 of prod is unhealthy.
              description: No job explains it. Run `quorate health -c prod`.

  - name: QuorateRingUnreadable
    interval: 1m
    input_series:
      - series: quorate_cluster_ring_unreadable{cluster="prod"}
        values: 1x70
      - series: quorate_blind
        values: 1x10 0x60
    alert_rule_test:
      - {eval_time: 35m, alertname: QuorateRingUnreadable, exp_alerts: []}
      - eval_time: 42m
        alertname: QuorateRingUnreadable
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: The ring of prod cannot be read.
              description: Its jobs cannot begin. Run `quorate doctor -c prod`.

  - name: QuorateTaskBlocked
    interval: 1m
    input_series:
      - series: quorate_tasks{cluster="prod",state="blocked"}
        values: 1x70
      - series: quorate_tasks{cluster="prod",state="running"}
        values: 1x70
    alert_rule_test:
      - {eval_time: 10m, alertname: QuorateTaskBlocked, exp_alerts: []}
      - eval_time: 16m
        alertname: QuorateTaskBlocked
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, state: blocked}
            exp_annotations:
              summary: A task on prod needs a decision.
              description: It is half done or left a node unavailable. Run `quorate queue -c prod`.

  - name: QuorateTaskHeld
    interval: 1m
    input_series:
      - series: quorate_tasks_held{cluster="prod"}
        values: 0x10 1x60
    alert_rule_test:
      - {eval_time: 10m, alertname: QuorateTaskHeld, exp_alerts: []}
      - eval_time: 14m
        alertname: QuorateTaskHeld
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: A task on prod has waited for a node for too long.
              description: Run `quorate queue -c prod` to see the node and the reason.

  - name: QuorateTaskNotRecovered
    interval: 1m
    input_series:
      - series: quorate_tasks{cluster="prod",state="interrupted"}
        values: 1x70
    alert_rule_test:
      - {eval_time: 5m, alertname: QuorateTaskNotRecovered, exp_alerts: []}
      - eval_time: 11m
        alertname: QuorateTaskNotRecovered
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, state: interrupted}
            exp_annotations:
              summary: An interrupted task on prod cannot continue.
              description: One of its nodes may be down. Run `quorate queue -c prod`.

  - name: QuorateTaskWaitsLong
    interval: 1m
    input_series:
      - series: quorate_task_oldest_wait_seconds{cluster="prod",reason="approval"}
        values: 13800+60x70
      - series: quorate_task_oldest_wait_seconds{cluster="prod",reason="window"}
        values: 90000+60x70
      - series: quorate_task_oldest_wait_seconds{instance="b",cluster="repairs",reason="behind"}
        values: 90000+60x70
      - series: quorate_server_alarms{instance="b",kind="task-waiting",severity="warning"}
        values: 0x70
      - series: quorate_task_oldest_wait_seconds{cluster="prod",reason="behind"}
        values: 13800+60x70
    alert_rule_test:
      - {eval_time: 15m, alertname: QuorateTaskWaitsLong, exp_alerts: []}
      - eval_time: 25m
        alertname: QuorateTaskWaitsLong
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, reason: behind}
            exp_annotations:
              summary: A task on prod is over 4 hours old and still waits (behind).
              description: Run `quorate queue -c prod`.
          - exp_labels: {severity: warning, cluster: prod, reason: approval}
            exp_annotations:
              summary: A task on prod is over 4 hours old and still waits (approval).
              description: Run `quorate queue -c prod`.

  - name: QuorateScheduleOverdue
    interval: 1m
    input_series:
      - series: quorate_schedule_overdue{cluster="prod",schedule="weekly",command="repair"}
        values: 0x10 1x60
    alert_rule_test:
      - {eval_time: 12m, alertname: QuorateScheduleOverdue, exp_alerts: []}
      - eval_time: 17m
        alertname: QuorateScheduleOverdue
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, schedule: weekly, command: repair}
            exp_annotations:
              summary: Schedule weekly on prod is overdue.
              description: It has not succeeded within its deadline. Run `quorate schedule show weekly`.

  - name: QuorateScheduleAlarm
    interval: 1m
    input_series:
      - series: quorate_schedule_alarm{cluster="shop",schedule="nightly@shop",command="backup"}
        values: 0x10 1x60
    alert_rule_test:
      - {eval_time: 12m, alertname: QuorateScheduleAlarm, exp_alerts: []}
      - eval_time: 17m
        alertname: QuorateScheduleAlarm
        exp_alerts:
          - exp_labels: {severity: warning, cluster: shop, schedule: nightly@shop, command: backup}
            exp_annotations:
              summary: Schedule nightly@shop lacks consent, or fails its check.
              description: Run `quorate schedule show nightly@shop`.

  - name: QuorateScheduleFailed
    interval: 1m
    input_series:
      - series: quorate_schedule_last_failed{cluster="prod",schedule="weekly",command="repair"}
        values: 1x70
      - series: quorate_schedule_paused{cluster="prod",schedule="weekly",command="repair"}
        values: 1x10 0x60
    alert_rule_test:
      - {eval_time: 12m, alertname: QuorateScheduleFailed, exp_alerts: []}
      - eval_time: 17m
        alertname: QuorateScheduleFailed
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, schedule: weekly, command: repair}
            exp_annotations:
              summary: The last run of weekly on prod did not succeed.
              description: Run `quorate schedule show weekly`.

  - name: QuorateScheduleMissed
    interval: 1m
    input_series:
      - series: quorate_schedule_slots_total{cluster="prod",schedule="weekly",command="repair",outcome="missed"}
        values: _x10 1x100 _x90 2x100
      - series: quorate_schedule_slots_total{cluster="prod",schedule="weekly",command="repair",outcome="queued"}
        values: 1+1x300
    alert_rule_test:
      - {eval_time: 5m, alertname: QuorateScheduleMissed, exp_alerts: []}
      - eval_time: 20m
        alertname: QuorateScheduleMissed
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, schedule: weekly, command: repair, outcome: missed}
            exp_annotations:
              summary: Schedule weekly on prod missed a run.
              description: The server was not running in time. To catch up, run `quorate schedule run weekly`.
      - {eval_time: 90m, alertname: QuorateScheduleMissed, exp_alerts: []}
      - eval_time: 210m
        alertname: QuorateScheduleMissed
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, schedule: weekly, command: repair, outcome: missed}
            exp_annotations:
              summary: Schedule weekly on prod missed a run.
              description: The server was not running in time. To catch up, run `quorate schedule run weekly`.
      - {eval_time: 290m, alertname: QuorateScheduleMissed, exp_alerts: []}

  - name: QuorateRepairDue
    interval: 1m
    input_series:
      - series: quorate_repair_tables{cluster="prod",state="due"}
        values: 0x10 2x60
      - series: quorate_repair_tables{cluster="prod",state="ok"}
        values: 9x70
    alert_rule_test:
      - {eval_time: 20m, alertname: QuorateRepairDue, exp_alerts: []}
      - eval_time: 30m
        alertname: QuorateRepairDue
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, state: due}
            exp_annotations:
              summary: Tables of prod are due for a repair.
              description: Run `quorate repairs status -c prod`.

  - name: QuorateRepairOverdue
    interval: 1m
    input_series:
      - series: quorate_repair_tables{cluster="prod",state="overdue"}
        values: 0x10 2x60
      - series: quorate_repair_tables{cluster="prod",state="ok"}
        values: 9x70
    alert_rule_test:
      - {eval_time: 12m, alertname: QuorateRepairOverdue, exp_alerts: []}
      - eval_time: 17m
        alertname: QuorateRepairOverdue
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod, state: overdue}
            exp_annotations:
              summary: Tables of prod were not repaired within gc_grace_seconds.
              description: Deleted rows may come back. Run `quorate repairs status -c prod`.

  - name: QuorateTablesUnreadable
    interval: 1m
    input_series:
      - series: quorate_cluster_tables_unreadable{cluster="prod"}
        values: 0x10 1x200
    alert_rule_test:
      - {eval_time: 2h, alertname: QuorateTablesUnreadable, exp_alerts: []}
      - eval_time: 200m
        alertname: QuorateTablesUnreadable
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: The tables of prod cannot be read.
              description: A late repair may go unnoticed. Run `quorate repairs status -c prod`.

  - name: QuorateBackupOverdue
    interval: 1m
    input_series:
      - series: quorate_backup_overdue{cluster="prod"}
        values: 0x10 1x60
    alert_rule_test:
      - {eval_time: 12m, alertname: QuorateBackupOverdue, exp_alerts: []}
      - eval_time: 17m
        alertname: QuorateBackupOverdue
        exp_alerts:
          - exp_labels: {severity: critical, cluster: prod}
            exp_annotations:
              summary: The last complete backup of prod is too old.
              description: Run `quorate schedule list -c prod`.

  - name: QuorateClusterForgotten
    interval: 1m
    input_series:
      - series: quorate_cluster_forgotten{cluster="prod",kind="backup"}
        values: 0x10 1x80
    alert_rule_test:
      - {eval_time: 60m, alertname: QuorateClusterForgotten, exp_alerts: []}
      - eval_time: 75m
        alertname: QuorateClusterForgotten
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, kind: backup}
            exp_annotations:
              summary: Cluster prod has no backup on record.
              description: Run `quorate cluster show prod`.

  - name: QuorateDrillOverdue
    interval: 1m
    input_series:
      - series: quorate_drill_overdue{cluster="prod"}
        values: 0x10 1x60
    alert_rule_test:
      - {eval_time: 12m, alertname: QuorateDrillOverdue, exp_alerts: []}
      - eval_time: 17m
        alertname: QuorateDrillOverdue
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod}
            exp_annotations:
              summary: A restore drill of prod has failed or is overdue.
              description: Run `quorate repairs status -c prod`.

  - name: QuorateCheckHasFindings
    interval: 1m
    input_series:
      - series: quorate_check_findings{cluster="prod",command="drift"}
        values: _x10 2x60
    alert_rule_test:
      - {eval_time: 12m, alertname: QuorateCheckHasFindings, exp_alerts: []}
      - eval_time: 17m
        alertname: QuorateCheckHasFindings
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, command: drift}
            exp_annotations:
              summary: The check drift has findings on prod.
              description: Run `quorate findings -c prod`.

  - name: QuorateFindingOpen
    interval: 1m
    input_series:
      - series: quorate_findings{cluster="prod",rule="replace-dead",state="open"}
        values: _x10 1x60
      - series: quorate_findings{cluster="test",rule="replace-dead",state="acting"}
        values: 1x70
    alert_rule_test:
      - {eval_time: 20m, alertname: QuorateFindingOpen, exp_alerts: []}
      - eval_time: 30m
        alertname: QuorateFindingOpen
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, rule: replace-dead, state: open}
            exp_annotations:
              summary: A finding of replace-dead on prod waits for a decision.
              description: The server does not act on it. Run `quorate findings -c prod`.

  - name: QuorateBreakerTripped
    interval: 1m
    input_series:
      - series: quorate_heal_breaker_tripped
        values: 0x10 1x60
    alert_rule_test:
      - {eval_time: 10m, alertname: QuorateBreakerTripped, exp_alerts: []}
      - eval_time: 13m
        alertname: QuorateBreakerTripped
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: Self-healing has stopped in all clusters.
              description: Run `quorate findings`. Once the cause is known, an admin runs `quorate findings reset`.

  - name: QuorateRuleDemoted
    interval: 1m
    input_series:
      - series: quorate_heal_rule_demoted{cluster="prod",rule="start-stopped"}
        values: _x10 1x60
    alert_rule_test:
      - {eval_time: 12m, alertname: QuorateRuleDemoted, exp_alerts: []}
      - eval_time: 17m
        alertname: QuorateRuleDemoted
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, rule: start-stopped}
            exp_annotations:
              summary: The rule start-stopped has failed twice on prod, and only proposes.
              description: Run `quorate findings --all -c prod`.

  - name: QuorateStrangerCheckedIn
    interval: 1m
    input_series:
      - series: quorate_machines{cluster="prod",state="stranger"}
        values: _x10 1x60
      - series: quorate_machines{cluster="prod",state="known"}
        values: 3x70
    alert_rule_test:
      - {eval_time: 20m, alertname: QuorateStrangerCheckedIn, exp_alerts: []}
      - eval_time: 30m
        alertname: QuorateStrangerCheckedIn
        exp_alerts:
          - exp_labels: {severity: warning, cluster: prod, state: stranger}
            exp_annotations:
              summary: A machine that does not belong to prod has checked in.
              description: Do not start Cassandra there. Run `quorate check-in list -c prod`.
