# Unit tests for the alert rules. Each test lists exactly the alerts that fire.
rule_files: [../../monitoring/alerts.yml]
tests:
  - name: a healthy worker with a short outage
    interval: 1m
    input_series:
      - {series: 'rowq_live', values: 1x60}
      - {series: 'rowq_ready', values: 1x56 0x3}
      - {series: 'rowq_backlog_up{table="t"}', values: 1x60}
      - {series: 'rowq_backlog_age_seconds{table="t"}', values: 9x60}
      - {series: 'rowq_pool_waiting', values: 0x60}
      - {series: 'rowq_schedule_overdue_seconds{table="t"}', values: 1x60}
      - {series: 'rowq_schedules{table="t",state="retired"}', values: 0x60}
      - {series: 'rowq_jobs_stuck{queue="q"}', values: 0x60}
      - {series: 'rowq_leases_lost_total{queue="q"}', values: 3x60}
      - {series: 'rowq_jobs_settled_total{queue="q",outcome="ack"}', values: 0+100x60}
      - {series: 'rowq_jobs_settled_total{queue="q",outcome="snooze"}', values: 0+100x60}
      - {series: 'rowq_jobs_settled_total{queue="q",outcome="retry"}', values: 0+5x60}
      - {series: 'rowq_jobs_settled_total{queue="q",outcome="dead_letter"}', values: 2x60}
      - {series: 'rowq_jobs_settled_total{queue="idle",outcome="retry"}', values: 0x60}
      - {series: 'rowq_queue_jobs{queue="q",state="due"}', values: 50x60}
      - {series: 'rowq_queue_workers{queue="q"}', values: 4x60}
      - {series: 'rowq_queue_oldest_due_seconds{queue="q"}', values: 30x60}
      - {series: 'rowq_queue_paused{queue="q"}', values: 0x60}
      - {series: 'rowq_queue_jobs{queue="idle",state="due"}', values: 0x60}
      - {series: 'rowq_queue_jobs{queue="idle",state="dead"}', values: 5x60}
      - {series: 'rowq_queue_workers{queue="idle"}', values: 0x60}
    promql_expr_test:
      - {expr: &firing 'count by (alertname) (ALERTS{alertstate="firing"})', eval_time: 60m, exp_samples: []}

  - name: no process at all
    interval: 1m
    promql_expr_test:
      - expr: *firing
        eval_time: 6m
        exp_samples: [{labels: '{alertname="RowqMetricsAbsent"}', value: 1}]

  - name: a process in trouble
    interval: 1m
    input_series:
      - {series: 'rowq_live', values: 0x20}
      - {series: 'rowq_ready', values: 0x20}
      - {series: 'rowq_pool_waiting', values: 2x20}
      - {series: 'rowq_schedule_overdue_seconds{table="t"}', values: 0+60x20}
      - {series: 'rowq_schedules{table="t",state="retired"}', values: 1x20}
      - {series: 'rowq_jobs_stuck{queue="q"}', values: 1x20}
      - {series: 'rowq_backlog_up{table="failing"}', values: 0x20}
      - {series: 'rowq_backlog_age_seconds{table="hanging"}', values: 500+60x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RowqNotLive"}', value: 1}
          - {labels: '{alertname="RowqNotReady"}', value: 1}
          - {labels: '{alertname="RowqPoolExhausted"}', value: 1}
          - {labels: '{alertname="RowqJobsStuck"}', value: 1}
          - {labels: '{alertname="RowqScheduleOverdue"}', value: 1}
          - {labels: '{alertname="RowqScheduleRetired"}', value: 1}
          - {labels: '{alertname="RowqBacklogUnknown"}', value: 2}

  - name: failing jobs
    interval: 1m
    input_series:
      - {series: 'rowq_live', values: 1x30}
      - {series: 'rowq_jobs_settled_total{queue="q",outcome="ack"}', values: 0+30x30}
      - {series: 'rowq_jobs_settled_total{queue="q",outcome="retry_after"}', values: 0+10x30}
      - {series: 'rowq_jobs_settled_total{queue="q",outcome="dead_letter"}', values: 0x25 1x4}
      - {series: 'rowq_leases_lost_total{queue="q"}', values: 0x25 1x4}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="RowqFailureRateHigh"}', value: 1}
          - {labels: '{alertname="RowqJobsDying"}', value: 1}
          - {labels: '{alertname="RowqLeasesLost"}', value: 1}

  - name: the first job of a kind dies, and only failing jobs count as retrying
    interval: 1m
    input_series:
      - {series: 'rowq_live', values: 1x40}
      - {series: 'rowq_jobs_settled_total{queue="q",kind="a",outcome="dead_letter"}', values: _x35 1x5}
      - {series: 'rowq_jobs_expired_total{queue="q",kind="a"}', values: _x35 1x5}
      - {series: 'rowq_jobs_settled_total{queue="old",kind="a",outcome="dead_letter"}', values: 1x40}
      - {series: 'rowq_queue_jobs{queue="q",state="retrying"}', values: 500x40}
      - {series: 'rowq_queue_jobs{queue="old",state="scheduled"}', values: 500x40}
      - {series: 'rowq_queue_jobs{queue="old",state="waiting"}', values: 500x40}
    promql_expr_test:
      - expr: *firing
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="RowqJobsDying"}', value: 1}
          - {labels: '{alertname="RowqJobsExpiring"}', value: 1}
          - {labels: '{alertname="RowqJobsRetrying"}', value: 1}

  - name: a failed scrape does not make old counters new
    interval: 1m
    input_series:
      - {series: 'rowq_live', values: 1x19 stale 1x19}
      - {series: 'rowq_jobs_settled_total{queue="q",kind="a",outcome="dead_letter"}', values: 1x19 stale 1x19}
      - {series: 'rowq_jobs_expired_total{queue="q",kind="a"}', values: 1x19 stale 1x19}
      - {series: 'rowq_leases_lost_total{queue="q",kind="a"}', values: 1x19 stale 1x19}
    promql_expr_test:
      - expr: *firing
        eval_time: 35m
        exp_samples: []

  - name: two processes see a neglected queue and a paused one
    interval: 1m
    input_series:
      - {series: 'rowq_live', values: 1x70}
      - {series: 'rowq_queue_jobs{instance="a",queue="q",state="due"}', values: 5x70}
      - {series: 'rowq_queue_jobs{instance="b",queue="q",state="due"}', values: 5x70}
      - {series: 'rowq_queue_workers{instance="a",queue="q"}', values: 0x70}
      - {series: 'rowq_queue_oldest_due_seconds{instance="a",queue="q"}', values: 0+60x70}
      - {series: 'rowq_queue_oldest_due_seconds{instance="b",queue="q"}', values: 0+60x70}
      - {series: 'rowq_queue_jobs{instance="a",queue="paused",state="due"}', values: 5x70}
      - {series: 'rowq_queue_workers{instance="a",queue="paused"}', values: 0x70}
      - {series: 'rowq_queue_oldest_due_seconds{instance="a",queue="paused"}', values: 0+60x70}
      - {series: 'rowq_queue_paused{instance="a",queue="paused"}', values: 1x70}
    promql_expr_test:
      - expr: *firing
        eval_time: 70m
        exp_samples:
          - {labels: '{alertname="RowqNoWorkers"}', value: 1}
          - {labels: '{alertname="RowqJobsOverdue"}', value: 1}
          - {labels: '{alertname="RowqQueuePaused"}', value: 1}
    alert_rule_test:
      - alertname: RowqJobsOverdue
        eval_time: 20m
        exp_alerts:
          - exp_labels: {queue: q, severity: warning}
            exp_annotations:
              summary: A job of queue q has been due for 20m 0s. Run rowq explain on it.
