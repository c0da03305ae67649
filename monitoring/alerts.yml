# Prometheus alert rules for rowq. Adjust the thresholds to your queues; see
# docs/guides/operations/metrics.md.
#
# Every process reports the same rowq_queue_* values for a table, so the rules take their maximum.
# A kind's counters appear with its first job, so increase() alone would miss that job's outcome.
# A counter is new if it had no sample in an earlier hour, because a failed scrape also leaves a gap.
groups:
  - name: rowq
    rules:
      - alert: RowqMetricsAbsent
        expr: absent(rowq_live)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: No rowq process is being scraped. Check that the workers run.

      - alert: RowqNotLive
        expr: rowq_live == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has stopped or all its workers are stuck. Restart it."

      - alert: RowqNotReady
        expr: rowq_ready == 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot claim jobs. Its /readyz says why."

      - alert: RowqNoWorkers
        expr: |
          max by (job, table, queue) (rowq_queue_jobs{state=~"due|deferred"}) > 0
            and max by (job, table, queue) (rowq_queue_workers) == 0
            unless max by (job, table, queue) (rowq_queue_paused) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Queue {{ $labels.queue }} has due jobs and no worker. Start one.

      - alert: RowqJobsOverdue
        expr: |
          max by (job, table, queue) (rowq_queue_oldest_due_seconds) > 600
            unless max by (job, table, queue) (rowq_queue_paused) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A job of queue {{ $labels.queue }} has been due for {{ $value | humanizeDuration }}. Run rowq explain on it.

      - alert: RowqQueuePaused
        expr: max by (job, table, queue) (rowq_queue_paused) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Queue {{ $labels.queue }} has been paused for over an hour. rowq resume ends the pause.

      - alert: RowqFailureRateHigh
        expr: |
          sum by (job, table, queue) (rate(rowq_jobs_settled_total{outcome=~"retry|retry_after|dead_letter"}[10m]))
            / sum by (job, table, queue) (rate(rowq_jobs_settled_total[10m])) > 0.1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the attempts in queue {{ $labels.queue }} fail. rowq ls shows the errors."

      - alert: RowqJobsRetrying
        expr: max by (job, table, queue) (rowq_queue_jobs{state="retrying"}) > 100
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Many jobs of queue {{ $labels.queue }} are backing off. rowq ls --state retrying shows why.

      - alert: RowqJobsDying
        expr: |
          sum by (job, table, queue) (increase(rowq_jobs_settled_total{outcome="dead_letter"}[15m])) > 0
            or sum by (job, table, queue) (
              rowq_jobs_settled_total{outcome="dead_letter", kind!=""}
                unless last_over_time(rowq_jobs_settled_total[1h] offset 15m)) > 0
        labels: {severity: warning}
        annotations:
          summary: Jobs of queue {{ $labels.queue }} have failed for good. Fix the cause, then run rowq redrive --queue {{ $labels.queue }}.

      - alert: RowqJobsExpiring
        expr: |
          sum by (job, table, queue) (increase(rowq_jobs_expired_total[15m])) > 0
            or sum by (job, table, queue) (
              rowq_jobs_expired_total{kind!=""}
                unless last_over_time(rowq_jobs_expired_total[1h] offset 15m)) > 0
        labels: {severity: warning}
        annotations:
          summary: Jobs of queue {{ $labels.queue }} have missed their deadline. rowq ls --state expired lists them.

      - alert: RowqJobsStuck
        expr: rowq_jobs_stuck > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A handler of queue {{ $labels.queue }} on {{ $labels.instance }} ignores its timeout. Restart the process.

      - alert: RowqLeasesLost
        expr: |
          sum by (job, table, queue) (increase(rowq_leases_lost_total[15m])) > 0
            or sum by (job, table, queue) (
              rowq_leases_lost_total{kind!=""}
                unless last_over_time(rowq_leases_lost_total[1h] offset 15m)) > 0
        labels: {severity: warning}
        annotations:
          summary: Jobs of queue {{ $labels.queue }} lost their lease or lock and may have run twice. Run rowq doctor.

      - alert: RowqScheduleOverdue
        expr: max by (job, table) (rowq_schedule_overdue_seconds) > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A schedule of {{ $labels.table }} does not enqueue its jobs. rowq doctor says why.

      - alert: RowqScheduleRetired
        expr: max by (job, table) (rowq_schedules{state="retired"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: No process declares a schedule of {{ $labels.table }}. Start its program, or run rowq schedule delete.

      - alert: RowqPoolExhausted
        expr: rowq_pool_waiting > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} waits for database connections. Raise its pool size."

      - alert: RowqBacklogUnknown
        expr: rowq_backlog_up == 0 or rowq_backlog_age_seconds > 600
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot count the jobs of {{ $labels.table }}. rowq stats shows the error."
