# SPDX-License-Identifier: MIT
# Alerts for a fleet of Stint. Stint decides what is a problem, and publishes it
# as stint_trouble: docs/reference/troubles.md lists the codes. These rules only say
# how long a problem may last, and whom it wakes. Severity `page`: somebody waits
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

      # ---- The symptom -------------------------------------------------------
      # The cause is no label, because causes may take turns, and each new label
      # would be a new page. The alerts on single causes below are tickets.
      - alert: StintWorkNotStarting
        expr: max by (group) (stint_unstarted_seconds{job="stint"}) > 240
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "{{ $labels.group }}: due tasks have not started for minutes"
          cause: >-
            {{ $of := printf "stint_trouble{job='stint',group='%s',code=~'%%s'}" $labels.group -}}
            {{ $load := printf $of "load_failing" -}}
            {{ $workers := printf $of "group_unserved|group_stuck|workers_behind" -}}
            {{ $functions := printf $of "function_unserved|breaker_open" -}}
            {{ with printf "%s or on () %s or on () %s" $load $workers $functions | query -}}
            {{ . | first | label "code" }}{{ else }}unknown{{ end }}
          description: stint doctor says more, and what to do.

      # ---- Problems ----------------------------------------------------------
      - alert: StintFault
        expr: max by (code, shard) (stint_trouble{job="stint",severity="fault"})
        for: 1m
        labels: {severity: page}
        annotations:
          summary: "Redis has the problem {{ $labels.code }}"
          description: stint doctor says more, and what to do.
      - alert: StintNoWorkers
        expr: max by (group) (stint_trouble{job="stint",code="group_unserved"})
        for: 2m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: tasks are due and no worker serves them"
          description: stint doctor says more, and what to do.
      - alert: StintStuck
        expr: max by (group) (stint_trouble{job="stint",code="group_stuck"})
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: tasks are due, workers live, none starts"
          description: stint doctor says more, and what to do.
      - alert: StintBacklogOld
        expr: >-
          max by (group) (stint_trouble{job="stint",code="workers_behind"})
          or max by (group) (stint_trouble{job="stint",code="group_paused"})
          and max by (group) (stint_tasks_due{job="stint"}) > 0
        for: 9m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: due tasks have waited for ten minutes"
          description: stint doctor says more, and what to do.
      - alert: StintFunctionUnserved
        expr: max by (group) (stint_trouble{job="stint",code="function_unserved"})
        for: 6m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: no worker can run a function"
          description: stint doctor says more, and what to do.
      - alert: StintBreakerHolds
        expr: max by (group) (stint_trouble{job="stint",code="breaker_open"})
        for: 6m
        labels: {severity: ticket}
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
      - alert: StintWorkerStandsBack
        expr: >-
          max by (function) (label_replace(stint_trouble{job="stint",code="worker_stands_back"},
          "function", "$1", "subject", "(.*)"))
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.function }} keeps failing on some workers, while others complete it"
          description: stint doctor says more, and what to do.
      - alert: StintOutboxGrows
        expr: max(stint_trouble{job="stint",code="results_waiting"})
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Results wait in workers because Redis does not take them"
          description: stint doctor says more, and what to do.
      - alert: StintQueueTimeHigh
        expr: max by (group) (stint_trouble{job="stint",code="workers_behind"})
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: tasks wait long for a free worker"
          description: stint doctor says more, and what to do.
      - alert: StintFailuresAfterRelease
        expr: max by (group) (stint_trouble{job="stint",code="release_failing"})
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: a release has brought a new error"
          description: stint doctor says more, and what to do.
      # The counter only says in which groups the workers had runs.
      - alert: StintRunsLost
        expr: >-
          max by (group) (increase(stint_runs_ended_total{job="stint",status="LOST"}[15m])) > 0
          and on () stint_trouble{job="stint",code=~"worker_dead|runs_lost"}
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: runs are lost with their workers"
          description: stint doctor says more, and what to do.
      - alert: StintLeasesLost
        expr: max(stint_trouble{job="stint",code="runs_lost"})
        labels: {severity: ticket}
        annotations:
          summary: Workers lost their lease and gave up what they ran
          description: stint doctor says more, and what to do.
      - alert: StintArchiveBehind
        expr: max by (group) (stint_trouble{job="stint",code="archive_behind"})
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: finished tasks are not archived"
          description: >-
            They stay, so Redis fills up, and then refuses new tasks. Start stint
            archive, or release them with stint group GROUP --archive off.
      - alert: StintUndosOwed
        expr: max by (group) (stint_trouble{job="stint",code="undos_owed"})
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: failed workflows owe undos"
          description: stint list --owing lists them. Requeue or stop each.
      # All warnings that have no rule above or in schedules.yaml.
      - alert: StintTrouble
        expr: >-
          max by (code, shard, group) (stint_trouble{job="stint",severity="warning",
          code!~"group_.*|workers_behind|function_unserved|breaker_open|limit_clogged",
          code!~"runs_failing|release_failing|worker_(dead|impaired|stands_back)|results_waiting",
          code!~"archive_behind|no_workers|runs_lost|undos_owed|schedule_(failing|late|overdue)"})
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "Stint has the problem {{ $labels.code }}"
          description: stint doctor says more, and what to do.
