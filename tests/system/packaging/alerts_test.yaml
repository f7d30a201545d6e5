# SPDX-License-Identifier: MIT
# For promtool test rules: what must wake somebody, and what must not. The file
# of rules lies beside this one when it runs.
rule_files: [alerts.yaml]
evaluation_interval: 30s
tests:
  - name: each trouble that lasts has one alert, also if two brokers tell it
    interval: 30s
    input_series:
      - {series: 'stint_trouble{job="stint",code="memory_full",severity="fault",shard="h:1"}', values: '1x30'}
      - {series: 'stint_trouble{job="stint",code="group_unserved",severity="warning",group="a",instance="x"}', values: '1x30'}
      - {series: 'stint_trouble{job="stint",code="group_unserved",severity="warning",group="a",instance="y"}', values: '1x30'}
      - {series: 'stint_trouble{job="stint",code="group_unserved",severity="warning",group="brief"}', values: '_x22 1x8'}
      - {series: 'stint_trouble{job="stint",code="group_stuck",severity="warning",group="b"}', values: '1x30'}
      - {series: 'stint_trouble{job="stint",code="workers_behind",severity="warning",group="c"}', values: '1x30'}
      - {series: 'stint_trouble{job="stint",code="group_paused",severity="warning",group="d"}', values: '1x30'}
      - {series: 'stint_trouble{job="stint",code="group_paused",severity="warning",group="idle"}', values: '1x30'}
      - {series: 'stint_tasks_due{job="stint",group="d"}', values: '5x30'}
      - {series: 'stint_tasks_due{job="stint",group="idle"}', values: '0x30'}
      - {series: 'stint_trouble{job="stint",code="function_unserved",severity="warning",group="e"}', values: '1x30'}
      - {series: 'stint_trouble{job="stint",code="breaker_open",severity="warning",group="f"}', values: '1x30'}
      - {series: 'stint_trouble{job="stint",code="limit_clogged",severity="warning",group="g"}', values: '1x30'}
      - {series: 'stint_limit_late_seconds{job="stint",group="g",limit="customer"}', values: '600x30'}
      - {series: 'stint_limit_late_seconds{job="stint",group="g",limit="gpu"}', values: '1x30'}
      - {series: 'stint_limit_late_seconds{job="stint",group="d",limit="customer"}', values: '600x30'}
      - {series: 'stint_trouble{job="stint",code="runs_failing",severity="warning",group="h"}', values: '1x30'}
      - {series: 'stint_trouble{job="stint",code="worker_dead",severity="warning",subject="v"}', values: '1x30'}
      - {series: 'stint_trouble{job="stint",code="worker_impaired",severity="warning",subject="w"}', values: '1x30'}
      - {series: 'stint_trouble{job="stint",code="worker_stands_back",severity="warning",subject="mail"}', values: '1x30'}
      - {series: 'stint_trouble{job="stint",code="results_waiting",severity="warning",subject="w"}', values: '1x30'}
      - {series: 'stint_trouble{job="stint",code="archive_behind",severity="warning",group="j"}', values: '1x30'}
      - {series: 'stint_trouble{job="stint",code="undos_owed",severity="warning",group="k"}', values: '1x30'}
      - {series: 'stint_trouble{job="stint",code="schedule_missing",severity="warning",group="i",subject="s"}', values: '1x30'}
      - {series: 'stint_trouble{job="stint",code="schedule_late",severity="warning",group="i",subject="t"}', values: '1x30'}
    alert_rule_test:
      - eval_time: 12m
        alertname: StintFault
        exp_alerts:
          - exp_labels: {severity: page, code: memory_full, shard: "h:1"}
            exp_annotations:
              summary: "Redis has the problem memory_full"
              description: &doctor stint doctor says more, and what to do.
      - eval_time: 12m
        alertname: StintNoWorkers
        exp_alerts:
          - exp_labels: {severity: ticket, group: a}
            exp_annotations:
              summary: "a: tasks are due and no worker serves them"
              description: *doctor
      - eval_time: 12m
        alertname: StintStuck
        exp_alerts:
          - exp_labels: {severity: ticket, group: b}
            exp_annotations:
              summary: "b: tasks are due, workers live, none starts"
              description: *doctor
      - eval_time: 12m
        alertname: StintBacklogOld
        exp_alerts:
          - exp_labels: {severity: ticket, group: c}
            exp_annotations:
              summary: "c: due tasks have waited for ten minutes"
              description: *doctor
          - exp_labels: {severity: ticket, group: d}
            exp_annotations:
              summary: "d: due tasks have waited for ten minutes"
              description: *doctor
      - eval_time: 12m
        alertname: StintFunctionUnserved
        exp_alerts:
          - exp_labels: {severity: ticket, group: e}
            exp_annotations:
              summary: "e: no worker can run a function"
              description: *doctor
      - eval_time: 12m
        alertname: StintBreakerHolds
        exp_alerts:
          - exp_labels: {severity: ticket, group: f}
            exp_annotations:
              summary: "f: a breaker holds tasks"
              description: *doctor
      - eval_time: 12m
        alertname: StintLimitClogged
        exp_alerts:
          - exp_labels: {severity: ticket, group: g, limit: customer}
            exp_annotations:
              summary: "g: tasks wait long for limit customer"
              description: *doctor
      - eval_time: 12m
        alertname: StintFailures
        exp_alerts:
          - exp_labels: {severity: ticket, group: h}
            exp_annotations:
              summary: "h: many runs fail"
              description: *doctor
      - eval_time: 12m
        alertname: StintWorkersDead
        exp_alerts:
          - exp_labels: {severity: ticket}
            exp_annotations:
              summary: "1 workers died without a word"
              description: *doctor
      - eval_time: 12m
        alertname: StintWorkerStandsBack
        exp_alerts:
          - exp_labels: {severity: ticket, function: mail}
            exp_annotations:
              summary: "mail keeps failing on some workers, while others complete it"
              description: *doctor
      - eval_time: 12m
        alertname: StintWorkerTrouble
        exp_alerts:
          - exp_labels: {severity: ticket, worker: w}
            exp_annotations:
              summary: "w cannot do all of its work"
              description: *doctor
      - eval_time: 12m
        alertname: StintOutboxGrows
        exp_alerts:
          - exp_labels: {severity: ticket}
            exp_annotations:
              summary: "Results wait in workers because Redis does not take them"
              description: *doctor
      - eval_time: 1m
        alertname: StintArchiveBehind
        exp_alerts:
          - exp_labels: {severity: ticket, group: j}
            exp_annotations:
              summary: "j: finished tasks are not archived"
              description: >-
                They stay, so Redis fills up, and then refuses new tasks. Start stint
                archive, or release them with stint group GROUP --archive off.
      - eval_time: 1m
        alertname: StintUndosOwed
        exp_alerts:
          - exp_labels: {severity: ticket, group: k}
            exp_annotations:
              summary: "k: failed workflows owe undos"
              description: stint list --owing lists them. Requeue or stop each.
      - eval_time: 12m
        alertname: StintTrouble
        exp_alerts:
          - exp_labels: {severity: ticket, code: schedule_missing, group: i}
            exp_annotations:
              summary: "Stint has the problem schedule_missing"
              description: *doctor

  - name: the symptom pages while its causes take turns, and a short wait does not
    interval: 30s
    input_series:
      - {series: 'stint_unstarted_seconds{job="stint",group="a"}', values: '0+30x20'}
      - {series: 'stint_unstarted_seconds{job="stint",group="b"}', values: '200x20'}
      - {series: 'stint_trouble{job="stint",code="group_unserved",group="a"}', values: '1x10 stale'}
      - {series: 'stint_trouble{job="stint",code="breaker_open",group="a"}', values: '_x11 1x9'}
    alert_rule_test:
      - {eval_time: 5m, alertname: StintWorkNotStarting, exp_alerts: []}
      - eval_time: 6m
        alertname: StintWorkNotStarting
        exp_alerts:
          - exp_labels: {severity: page, group: a}
            exp_annotations:
              summary: "a: due tasks have not started for minutes"
              cause: breaker_open
              description: stint doctor says more, and what to do.

  - name: Redis is away for one broker of two, then for both
    interval: 30s
    input_series:
      - {series: 'stint_up{job="stint",instance="a"}', values: '1x4 0x20'}
      - {series: 'stint_up{job="stint",instance="b"}', values: '1x10 0x14'}
    alert_rule_test:
      - {eval_time: 5m, alertname: StintRedisAway, exp_alerts: []}
      - eval_time: 7m
        alertname: StintRedisAway
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: No broker of Stint gets answers from Redis
              description: >-
                Workers finish what they run and keep the results; nothing is
                handed out. stint doctor says more.

  - name: nothing is scraped
    interval: 30s
    input_series:
      - {series: 'up{job="stint",instance="a"}', values: '1x4 0x20'}
    alert_rule_test:
      - {eval_time: 3m, alertname: StintBrokerDown, exp_alerts: []}
      - eval_time: 6m
        alertname: StintBrokerDown
        exp_alerts:
          - exp_labels: {severity: page}
            exp_annotations:
              summary: No broker of Stint can be scraped
              description: >-
                Tasks go on without it, but nobody sees them: dashboard, REST and
                these alerts. See its log.

  - name: a release brings an error, and a worker that was cut off has lost runs
    interval: 1m
    input_series:
      - {series: 'stint_trouble{job="stint",code="release_failing",severity="warning",group="g",subject="v2"}', values: '_x5 1x10'}
      - {series: 'stint_trouble{job="stint",code="runs_lost",severity="warning",subject="w"}', values: '_x5 1x10'}
      - {series: 'stint_runs_ended_total{job="stint",group="g",function="f",status="LOST"}', values: '0x5 1x10'}
      - {series: 'stint_runs_ended_total{job="stint",group="h",function="f",status="LOST"}', values: '3x15'}
    alert_rule_test:
      - {eval_time: 3m, alertname: StintFailuresAfterRelease, exp_alerts: []}
      - {eval_time: 14m, alertname: StintTrouble, exp_alerts: []}
      - eval_time: 8m
        alertname: StintFailuresAfterRelease
        exp_alerts:
          - exp_labels: {severity: ticket, group: g}
            exp_annotations:
              summary: "g: a release has brought a new error"
              description: stint doctor says more, and what to do.
      - eval_time: 8m
        alertname: StintRunsLost
        exp_alerts:
          - exp_labels: {severity: ticket, group: g}
            exp_annotations:
              summary: "g: runs are lost with their workers"
              description: stint doctor says more, and what to do.
      - eval_time: 8m
        alertname: StintLeasesLost
        exp_alerts:
          - exp_labels: {severity: ticket}
            exp_annotations:
              summary: Workers lost their lease and gave up what they ran
              description: stint doctor says more, and what to do.
