# SPDX-License-Identifier: MIT
# Alerts for a fleet of Stint. The limits are a beginning: change those that do
# not fit your tasks. Severity `page`: somebody waits or something may be lost;
# `ticket`: look at it this week.
groups:
  - name: stint
    rules:
      # ---- Nobody is served --------------------------------------------------
      - alert: StintBrokerDown
        expr: absent(up{job="stint"} == 1)
        for: 2m
        labels: {severity: page}
        annotations:
          summary: No broker of Stint can be scraped
          description: >-
            Tasks go on without it, but nobody sees them: dashboard, REST and
            these alerts. See its log.
      - alert: StintRedisAway
        expr: max(stint_up{job="stint"}) == 0
        for: 1m
        labels: {severity: page}
        annotations:
          summary: No broker of Stint gets answers from Redis
          description: >-
            Workers finish what they run and keep the results; nothing is handed
            out. stint doctor says more.
      - alert: StintNoWorkers
        expr: >-
          max by (group) (stint_tasks_due{job="stint"}) > 0
          and on (group) max by (group) (stint_group_workers{job="stint"}) == 0
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.group }}: tasks are due and no worker serves them"
          description: >-
            {{ $value | humanize }} tasks are due in group {{ $labels.group }}.
            See stint workers, stint why ID.
      - alert: StintStuck
        expr: >-
          max by (group) (stint_tasks_due{job="stint"}) > 0
          and on (group) max by (group) (stint_group_workers{job="stint"}) > 0
          and on (group)
          max by (group) (max_over_time(stint_runs_started_per_second{job="stint"}[10m]))
          == 0
          and on (group) max by (group) (stint_tasks_running{job="stint"}) == 0
          unless on (group) max by (group) (stint_group_paused{job="stint"}) == 1
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.group }}: tasks are due, workers live, none starts"
          description: >-
            Do the workers know the functions? stint why ID says what a task
            waits for.

      # ---- People wait -------------------------------------------------------
      - alert: StintBacklogOld
        expr: max by (group) (stint_late_seconds{job="stint",reason=~"worker|paused"}) > 300
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.group }}: a task has been due for {{ $value | humanizeDuration }}"
          description: >-
            More workers (/api/v1/autoscale says how many), or a function became
            slow: see its run time.
      - alert: StintFunctionUnserved
        expr: max by (group) (stint_late_seconds{job="stint",reason="function"}) > 300
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.group }}: no worker has run a function for {{ $value | humanizeDuration }}"
          description: Has a deployment renamed it, or are its processes busy? stint backlog names the function.
      - alert: StintBreakerHolds
        expr: max by (group) (stint_late_seconds{job="stint",reason="breaker"}) > 300
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.group }}: a breaker has held tasks for {{ $value | humanizeDuration }}"
          description: stint group NAME names the function, and a task with its error.
      - alert: StintLimitClogged
        expr: >-
          max by (group, limit) (stint_limit_late_seconds{job="stint"}) > 300
          unless on (group) max by (group) (stint_group_paused{job="stint"}) == 1
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: tasks have waited for limit {{ $labels.limit }} for {{ $value | humanizeDuration }}"
          description: stint backlog names the keys that hold most tasks.
      - alert: StintQueueTimeHigh
        expr: >-
          histogram_quantile(0.95, max by (group, le)
          (rate(stint_group_queue_time_seconds_bucket{job="stint"}[10m]))) > 60
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: one task in twenty waits over a minute"
          description: The 95th percentile is {{ $value | humanizeDuration }}.

      # ---- Tasks fail --------------------------------------------------------
      # A run after which a schedule goes on counts as a task that has ended.
      - alert: StintFailures
        expr: >-
          sum by (group) (max by (group, function, status)
          (rate(stint_tasks_ended_total{job="stint",status=~"FAILED|TIMEOUT"}[10m])
          or rate(stint_schedule_runs_total{job="stint",status=~"FAILED|TIMEOUT"}[10m])))
          / sum by (group) (max by (group, function, status)
          (rate(stint_tasks_ended_total{job="stint"}[10m])
          or rate(stint_schedule_runs_total{job="stint"}[10m]))) > 0.1
          and sum by (group) (max by (group, function, status)
          (increase(stint_tasks_ended_total{job="stint",status=~"FAILED|TIMEOUT"}[10m])
          or increase(stint_schedule_runs_total{job="stint",status=~"FAILED|TIMEOUT"}[10m])))
          > 5
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: {{ $value | humanizePercentage }} of tasks fail"
          description: >-
            Search by the error's text on the dashboard; when it is mended, queue
            all that match again.
      # A function fails that did not in the day before, and a release is new.
      - alert: StintFailuresAfterRelease
        expr: >-
          (max by (group, function, status)
          (stint_runs_ended_total{job="stint",status=~"FAILED|TIMEOUT"}) > 0
          unless max by (group, function, status)
          (stint_runs_ended_total{job="stint"} == stint_runs_ended_total{job="stint"} offset 1h)
          unless max by (group, function, status)
          (increase(stint_runs_ended_total{job="stint"}[1d] offset 1h)) > 0)
          and on () time() - max(stint_release_first_seen_timestamp_seconds{job="stint"}) < 3600
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: {{ $labels.function }} has begun to fail around a new release"
          description: stint releases shows the errors that began in each release.
      - alert: StintRunsLost
        expr: >-
          sum by (group) (max by (group, function)
          (increase(stint_runs_ended_total{job="stint",status="LOST"}[15m]))) > 3
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: runs are lost with their workers"
          description: >-
            {{ $value | humanize }} in 15 minutes: hosts die, or a task kills its
            worker (memory?).

      # ---- The fleet ---------------------------------------------------------
      - alert: StintWorkersDead
        expr: max(stint_workers{job="stint",status="DEAD"}) > 0
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} workers died without a word"
          description: Their tasks run elsewhere. See stint workers for the hosts.
      - alert: StintWorkerTrouble
        expr: max by (worker) (stint_worker_troubles{job="stint"}) > 0
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.worker }} cannot do all of its work"
          description: stint workers and stint doctor name the cause.
      - alert: StintLeasesLost
        expr: >-
          sum(max by (worker) (increase(stint_worker_leases_lost_total{job="stint"}[15m])))
          > 0
        labels: {severity: ticket}
        annotations:
          summary: Workers lost their lease and gave up what they ran
          description: >-
            They did not reach Redis in time: network, a busy Redis, hosts that
            stood still.
      - alert: StintOutboxGrows
        expr: max(stint_worker_outbox{job="stint"}) > 1000
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: Results wait in workers because Redis does not take them
          description: Redis is slow, full or cannot write to its disk. See stint doctor.
