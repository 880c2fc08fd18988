# Prometheus alert rules for `quorate serve`. Scrape /metrics with a viewer's token, in a job named
# quorate. To test a change: promtool test rules alerts_test.yml
groups:
  - name: quorate
    rules:
      - alert: QuorateServerDown
        expr: up{job="quorate"} == 0 or absent(up{job="quorate"})
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The quorate server does not answer.
          description: >-
            No schedule runs, and no job continues. Check `systemctl status quorate` and the token of
            Prometheus.

      - alert: QuorateJournalStalled
        expr: quorate_journal_stalled == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The quorate server cannot write its journal.
          description: No task can begin. Check the disk of the server's QUORATE_HOME.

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

      - alert: QuorateTaskNotRecovered
        expr: quorate_tasks{state="interrupted"} > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: An interrupted task on {{ $labels.cluster }} cannot continue.
          description: One of its nodes may be down. Run `quorate queue -c {{ $labels.cluster }}`.

      - alert: QuorateTaskWaitsLong
        expr: quorate_task_oldest_wait_seconds{reason=~"approval|cluster-lock|retry|server-busy|no-leader"} > 4 * 3600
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

      - alert: QuorateScheduleFailed
        expr: |-
          quorate_schedule_last_failed == 1
          unless on (job, instance, schedule) quorate_schedule_paused == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The last run of {{ $labels.schedule }} on {{ $labels.cluster }} did not succeed.
          description: Run `quorate schedule show {{ $labels.schedule }}`.

      # The counter appears with the first missed run, and has a gap while the server is down.
      - alert: QuorateScheduleMissed
        expr: |-
          quorate_schedule_slots_total{outcome="missed"}
            > max_over_time(quorate_schedule_slots_total[7d] offset 1h)
          or
          quorate_schedule_slots_total{outcome="missed"}
            unless max_over_time(quorate_schedule_slots_total[7d] offset 1h)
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
          summary: Tables of {{ $labels.cluster }} are close to gc_grace_seconds without a repair.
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
