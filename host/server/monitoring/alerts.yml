# Prometheus alert rules for `quorate serve`. Scrape /metrics with a viewer's token, in a job named
# quorate. To test a change: promtool test rules *_test.yml
groups:
  - name: quorate
    rules:
      # Only servers on PostgreSQL report pools. While one of them answers, it tells of lost leaders.
      - alert: QuorateServerDown
        expr: (up{job="quorate"} == 0 unless on (job) quorate_pool_has_leader) or absent(up{job="quorate"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The quorate server does not answer.
          description: >-
            No schedule runs, and no job continues. Check `systemctl status quorate` and the token of
            Prometheus.

      - alert: QuorateOneServerDown
        expr: up{job="quorate"} == 0 and on (job) quorate_pool_has_leader
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The quorate server {{ $labels.instance }} does not answer, but another does.
          description: Run `quorate server list`.

      # The severity comes from the metric. The kinds that are left out have rules of their own.
      - alert: QuorateServerAlarm
        expr: |-
          max without (instance, pod) (
            quorate_server_alarms{kind!~"journal|no-leader|shortage|join-token|task-waiting"}
          ) > 0
        for: 1m
        annotations:
          summary: A quorate server has the alarm {{ $labels.kind }}.
          description: Run `quorate server alarms` to see the cause and the remedy.

      - alert: QuorateJournalStalled
        expr: |-
          quorate_journal_stalled == 1
          or max without (kind, severity) (quorate_server_alarms{kind="journal"}) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The quorate server cannot write its journal.
          description: No task can begin. Check the disk of the server's QUORATE_HOME, or its database.

      - alert: QuoratePoolWithoutLeader
        expr: max by (job, pool) (quorate_pool_has_leader) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No server leads pool {{ $labels.pool }}.
          description: Its clusters get no tasks and no alerts. Run `quorate server list`.

      - alert: QuoratePoolWithoutStandby
        expr: max by (job, pool) (quorate_pool_standbys) == 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Pool {{ $labels.pool }} has no standby.
          description: Nobody would take over from its leader. Run `quorate server list`.

      - alert: QuoratePoolChangesLeaders
        expr: max by (job, pool) (delta(quorate_pool_term[1h])) > 4.5
        labels: {severity: warning}
        annotations:
          summary: The leader of pool {{ $labels.pool }} changes often.
          description: Check the servers' load, and their connections to the database and the nodes.

      - alert: QuorateServerCannotLead
        expr: |-
          quorate_server_problems > 0
          or max without (kind, severity) (quorate_server_alarms{kind="shortage"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A quorate server lacks secrets or plugins for its pools.
          description: Tasks would fail there. Run `quorate server alarms`.

      - alert: QuorateServerBlind
        expr: quorate_blind == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Most clusters do not answer the quorate server.
          description: Check the server's network. Alerts about nodes are off meanwhile.

      - alert: QuorateNodeUnhealthy
        expr: quorate_node_alarm == 1 unless on (job, instance) quorate_blind == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Node {{ $labels.node }} of {{ $labels.cluster }} is unhealthy.
          description: No job explains it. Run `quorate health -c {{ $labels.cluster }}`.

      - alert: QuorateRingUnreadable
        expr: quorate_cluster_ring_unreadable == 1 unless on (job, instance) quorate_blind == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: The ring of {{ $labels.cluster }} cannot be read.
          description: Its jobs cannot begin. Run `quorate doctor -c {{ $labels.cluster }}`.

      - alert: QuorateTaskBlocked
        expr: quorate_tasks{state="blocked"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A task on {{ $labels.cluster }} needs a decision.
          description: It is half done or left a node unavailable. Run `quorate queue -c {{ $labels.cluster }}`.

      - alert: QuorateTaskHeld
        expr: quorate_tasks_held > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: A task on {{ $labels.cluster }} has waited for a node for too long.
          description: Run `quorate queue -c {{ $labels.cluster }}` to see the node and the reason.

      - alert: QuorateTaskNotRecovered
        expr: quorate_tasks{state="interrupted"} > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: An interrupted task on {{ $labels.cluster }} cannot continue.
          description: One of its nodes may be down. Run `quorate queue -c {{ $labels.cluster }}`.

      # Only the server can tell a scheduled repair that waits for its turn.
      - alert: QuorateTaskWaitsLong
        expr: |-
          quorate_task_oldest_wait_seconds{reason!~"window|suspended|canary"} > 4 * 3600
          unless (
            quorate_task_oldest_wait_seconds{reason=~"behind|server-busy"}
            and on (job, instance) quorate_server_alarms{kind="task-waiting"} == 0
          )
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: A task on {{ $labels.cluster }} is over 4 hours old and still waits ({{ $labels.reason }}).
          description: Run `quorate queue -c {{ $labels.cluster }}`.

      - alert: QuorateScheduleOverdue
        expr: quorate_schedule_overdue == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Schedule {{ $labels.schedule }} on {{ $labels.cluster }} is overdue.
          description: It has not succeeded within its deadline. Run `quorate schedule show {{ $labels.schedule }}`.

      - alert: QuorateScheduleAlarm
        expr: quorate_schedule_alarm == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Schedule {{ $labels.schedule }} lacks consent, or fails its check.
          description: Run `quorate schedule show {{ $labels.schedule }}`.

      - alert: QuorateScheduleFailed
        expr: |-
          quorate_schedule_last_failed == 1
          unless on (job, instance, schedule) quorate_schedule_paused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The last run of {{ $labels.schedule }} on {{ $labels.cluster }} did not succeed.
          description: Run `quorate schedule show {{ $labels.schedule }}`.

      # The counter appears with the first missed run, has a gap while the server is down, and moves to
      # another instance at a takeover.
      - alert: QuorateScheduleMissed
        expr: |-
          max without (instance, pod) (quorate_schedule_slots_total{outcome="missed"})
            > max without (instance, pod) (max_over_time(quorate_schedule_slots_total[7d] offset 1h))
          or
          max without (instance, pod) (quorate_schedule_slots_total{outcome="missed"})
            unless max without (instance, pod) (max_over_time(quorate_schedule_slots_total[7d] offset 1h))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Schedule {{ $labels.schedule }} on {{ $labels.cluster }} missed a run.
          description: >-
            The server was not running in time. To catch up, run `quorate schedule run {{ $labels.schedule }}`.

      - alert: QuorateRepairDue
        expr: quorate_repair_tables{state="due"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Tables of {{ $labels.cluster }} are due for a repair.
          description: Run `quorate repairs status -c {{ $labels.cluster }}`.

      - alert: QuorateRepairOverdue
        expr: quorate_repair_tables{state="overdue"} > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Tables of {{ $labels.cluster }} were not repaired within gc_grace_seconds.
          description: Deleted rows may come back. Run `quorate repairs status -c {{ $labels.cluster }}`.

      - alert: QuorateTablesUnreadable
        expr: quorate_cluster_tables_unreadable == 1
        for: 3h
        labels: {severity: warning}
        annotations:
          summary: The tables of {{ $labels.cluster }} cannot be read.
          description: A late repair may go unnoticed. Run `quorate repairs status -c {{ $labels.cluster }}`.

      - alert: QuorateBackupOverdue
        expr: quorate_backup_overdue == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The last complete backup of {{ $labels.cluster }} is too old.
          description: Run `quorate schedule list -c {{ $labels.cluster }}`.

      - alert: QuorateClusterForgotten
        expr: quorate_cluster_forgotten == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Cluster {{ $labels.cluster }} has no {{ $labels.kind }} on record.
          description: Run `quorate cluster show {{ $labels.cluster }}`.

      - alert: QuorateDrillOverdue
        expr: quorate_drill_overdue == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A restore drill of {{ $labels.cluster }} has failed or is overdue.
          description: Run `quorate repairs status -c {{ $labels.cluster }}`.

      - alert: QuorateCheckHasFindings
        expr: quorate_check_findings > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The check {{ $labels.command }} has findings on {{ $labels.cluster }}.
          description: Run `quorate findings -c {{ $labels.cluster }}`.

      - alert: QuorateFindingOpen
        expr: quorate_findings{state="open"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A finding of {{ $labels.rule }} on {{ $labels.cluster }} waits for a decision.
          description: The server does not act on it. Run `quorate findings -c {{ $labels.cluster }}`.

      - alert: QuorateBreakerTripped
        expr: quorate_heal_breaker_tripped == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Self-healing has stopped in all clusters.
          description: Run `quorate findings`. Once the cause is known, an admin runs `quorate findings reset`.

      - alert: QuorateRuleDemoted
        expr: quorate_heal_rule_demoted == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The rule {{ $labels.rule }} has failed twice on {{ $labels.cluster }}, and only proposes.
          description: Run `quorate findings --all -c {{ $labels.cluster }}`.

      - alert: QuorateStrangerCheckedIn
        expr: quorate_machines{state="stranger"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A machine that does not belong to {{ $labels.cluster }} has checked in.
          description: Do not start Cassandra there. Run `quorate check-in list -c {{ $labels.cluster }}`.

      # A token of a day or less is meant to expire.
      - alert: QuorateJoinTokenExpires
        expr: |-
          0 < quorate_join_token_expiry_timestamp_seconds - time() < 86400
          and quorate_join_token_expiry_timestamp_seconds offset 2d
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Join token {{ $labels.token }} of {{ $labels.cluster }} expires within a day.
          description: New machines then cannot check in. Run `quorate check-in token create`.
