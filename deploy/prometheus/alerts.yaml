# SPDX-License-Identifier: MIT
# Alerts for a fleet of Stint. Stint decides what is a trouble, and publishes it
# as stint_trouble: docs/guides/on-call.md lists the codes. These rules only say
# how long a trouble may last, and whom it wakes. Severity `page`: somebody waits
# or something may be lost; `ticket`: look at it this week.
groups:
  - name: stint
    rules:
      # ---- The broker cannot tell these --------------------------------------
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

      # ---- Troubles ----------------------------------------------------------
      - alert: StintFault
        expr: max by (code, shard) (stint_trouble{job="stint",severity="fault"})
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Redis has the trouble {{ $labels.code }}"
          description: stint doctor says more, and what to do.
      - alert: StintNoWorkers
        expr: max by (group) (stint_trouble{job="stint",code="group_unserved"})
        for: 2m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.group }}: tasks are due and no worker serves them"
          description: stint doctor says more, and what to do.
      - alert: StintStuck
        expr: max by (group) (stint_trouble{job="stint",code="group_stuck"})
        for: 5m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.group }}: tasks are due, workers live, none starts"
          description: stint doctor says more, and what to do.
      - alert: StintBacklogOld
        expr: >-
          max by (group) (stint_trouble{job="stint",code="workers_behind"})
          or max by (group) (stint_trouble{job="stint",code="group_paused"})
          and max by (group) (stint_tasks_due{job="stint"}) > 0
        for: 9m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.group }}: due tasks have waited for ten minutes"
          description: stint doctor says more, and what to do.
      - alert: StintFunctionUnserved
        expr: max by (group) (stint_trouble{job="stint",code="function_unserved"})
        for: 6m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.group }}: no worker can run a function"
          description: stint doctor says more, and what to do.
      - alert: StintBreakerHolds
        expr: max by (group) (stint_trouble{job="stint",code="breaker_open"})
        for: 6m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.group }}: a breaker holds tasks"
          description: stint doctor says more, and what to do.
      - alert: StintLimitClogged
        expr: >-
          topk by (group) (1, max by (group, limit) (stint_limit_late_seconds{job="stint"}))
          and on (group) max by (group) (stint_trouble{job="stint",code="limit_clogged"})
        for: 9m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: tasks wait long for limit {{ $labels.limit }}"
          description: stint doctor says more, and what to do.
      - alert: StintFailures
        expr: max by (group) (stint_trouble{job="stint",code="runs_failing"})
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: many runs fail"
          description: stint doctor says more, and what to do.
      - alert: StintWorkersDead
        expr: count(max by (subject) (stint_trouble{job="stint",code="worker_dead"}))
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $value }} workers died without a word"
          description: stint doctor says more, and what to do.
      - alert: StintWorkerTrouble
        expr: >-
          max by (worker) (label_replace(stint_trouble{job="stint",code="worker_impaired"},
          "worker", "$1", "subject", "(.*)"))
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.worker }} cannot do all of its work"
          description: stint doctor says more, and what to do.
      - alert: StintOutboxGrows
        expr: max(stint_trouble{job="stint",code="results_waiting"})
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Results wait in workers because Redis does not take them"
          description: stint doctor says more, and what to do.
      # All warnings that have no rule above or in schedules.yaml.
      - alert: StintTrouble
        expr: >-
          max by (code, shard, group) (stint_trouble{job="stint",severity="warning",
          code!~"group_.*|workers_behind|function_unserved|breaker_open|limit_clogged",
          code!~"runs_failing|release_failing|worker_dead|worker_impaired|results_waiting",
          code!~"no_workers|schedule_(failing|late|overdue)"})
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Stint has the trouble {{ $labels.code }}"
          description: stint doctor says more, and what to do.

      # ---- Trends, which only the history in Prometheus shows ----------------
      - alert: StintQueueTimeHigh
        expr: >-
          histogram_quantile(0.95, max by (group, le)
          (rate(stint_group_queue_time_seconds_bucket{job="stint"}[10m]))) > 60
        for: 10m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: one task in twenty waits over a minute"
          description: The 95th percentile is {{ $value | humanizeDuration }}.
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
