# SPDX-License-Identifier: MIT
# For promtool test rules: what must wake somebody, and what must not. The file
# of rules lies beside this one when it runs.
rule_files: [alerts.yaml]
evaluation_interval: 30s
tests:
  - name: tasks are due and nobody is there; two brokers say so
    interval: 30s
    input_series:
      - {series: 'stint_tasks_due{job="stint",instance="a",group="main"}', values: '0x4 7x20'}
      - {series: 'stint_tasks_due{job="stint",instance="b",group="main"}', values: '0x4 7x20'}
      - {series: 'stint_group_workers{job="stint",instance="a",group="main"}', values: '0x24'}
      - {series: 'stint_group_workers{job="stint",instance="b",group="main"}', values: '0x24'}
      - {series: 'stint_tasks_due{job="stint",instance="a",group="fine"}', values: '9x24'}
      - {series: 'stint_group_workers{job="stint",instance="a",group="fine"}', values: '1x24'}
    alert_rule_test:
      - {eval_time: 3m, alertname: StintNoWorkers, exp_alerts: []}
      - eval_time: 6m
        alertname: StintNoWorkers
        exp_alerts:
          - exp_labels: {severity: page, group: main}
            exp_annotations:
              summary: "main: tasks are due and no worker serves them"
              description: >-
                7 tasks are due in group main. See stint workers, stint why ID.

  - name: nothing starts; but a paused group and long tasks are no fault
    interval: 30s
    input_series:
      - {series: 'stint_tasks_due{job="stint",group="stuck"}', values: '5x40'}
      - {series: 'stint_group_workers{job="stint",group="stuck"}', values: '2x40'}
      - {series: 'stint_group_paused{job="stint",group="stuck"}', values: '0x40'}
      - {series: 'stint_tasks_running{job="stint",group="stuck"}', values: '0x40'}
      - {series: 'stint_runs_started_per_second{job="stint",group="stuck"}', values: '0x40'}
      - {series: 'stint_tasks_due{job="stint",group="paused"}', values: '5x40'}
      - {series: 'stint_group_workers{job="stint",group="paused"}', values: '2x40'}
      - {series: 'stint_group_paused{job="stint",group="paused"}', values: '1x40'}
      - {series: 'stint_tasks_running{job="stint",group="paused"}', values: '0x40'}
      - {series: 'stint_runs_started_per_second{job="stint",group="paused"}', values: '0x40'}
      - {series: 'stint_tasks_due{job="stint",group="long"}', values: '5x40'}
      - {series: 'stint_group_workers{job="stint",group="long"}', values: '2x40'}
      - {series: 'stint_group_paused{job="stint",group="long"}', values: '0x40'}
      - {series: 'stint_tasks_running{job="stint",group="long"}', values: '4x40'}
      - {series: 'stint_runs_started_per_second{job="stint",group="long"}', values: '0x40'}
    alert_rule_test:
      - eval_time: 18m
        alertname: StintStuck
        exp_alerts:
          - exp_labels: {severity: page, group: stuck}
            exp_annotations:
              summary: "stuck: tasks are due, workers live, none starts"
              description: >-
                Do the workers know the functions? stint why ID says what a task
                waits for.

  - name: every fourth task fails; a single failure is no alert
    interval: 1m
    input_series:
      - {series: 'stint_tasks_ended_total{job="stint",group="bad",status="COMPLETED"}', values: '0+30x40'}
      - {series: 'stint_tasks_ended_total{job="stint",group="bad",status="FAILED"}', values: '0+6x40'}
      - {series: 'stint_tasks_ended_total{job="stint",group="bad",status="TIMEOUT"}', values: '0+4x40'}
      - {series: 'stint_tasks_ended_total{job="stint",group="quiet",status="COMPLETED"}', values: '0x40'}
      - {series: 'stint_tasks_ended_total{job="stint",group="quiet",status="FAILED"}', values: '0x20 1x20'}
    alert_rule_test:
      - eval_time: 30m
        alertname: StintFailures
        exp_alerts:
          - exp_labels: {severity: ticket, group: bad}
            exp_annotations:
              summary: "bad: 25% of tasks fail"
              description: >-
                Search by the error's text on the dashboard; when it is mended,
                queue all that match again.

  - name: the runs of schedules count as tasks, also the successful ones
    interval: 1m
    input_series:
      - {series: 'stint_tasks_ended_total{job="stint",group="bad",status="FAILED"}', values: '0+1x40'}
      - {series: 'stint_schedule_runs_total{job="stint",group="bad",function="f",status="FAILED"}', values: '0+1x40'}
      - {series: 'stint_schedule_runs_total{job="stint",group="bad",function="g",status="COMPLETED"}', values: '0+2x40'}
    alert_rule_test:
      - eval_time: 30m
        alertname: StintFailures
        exp_alerts:
          - exp_labels: {severity: ticket, group: bad}
            exp_annotations:
              summary: "bad: 50% of tasks fail"
              description: >-
                Search by the error's text on the dashboard; when it is mended,
                queue all that match again.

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

  - name: one worker has trouble, another had it for a moment
    interval: 30s
    input_series:
      - {series: 'stint_worker_troubles{job="stint",worker="a"}', values: '1x20'}
      - {series: 'stint_worker_troubles{job="stint",worker="b"}', values: '0x10 1 0x9'}
    alert_rule_test:
      - eval_time: 6m
        alertname: StintWorkerTrouble
        exp_alerts:
          - exp_labels: {severity: ticket, worker: a}
            exp_annotations:
              summary: "a cannot do all of its work"
              description: stint workers and stint doctor name the cause.

  - name: each reason for a wait has its alert; parents and the limits of a paused group have none
    interval: 30s
    input_series:
      - {series: 'stint_late_seconds{job="stint",group="a",reason="worker"}', values: '600x20'}
      - {series: 'stint_late_seconds{job="stint",group="b",reason="function"}', values: '600x20'}
      - {series: 'stint_late_seconds{job="stint",group="c",reason="breaker"}', values: '600x20'}
      - {series: 'stint_late_seconds{job="stint",group="d",reason="parent"}', values: '600x20'}
      - {series: 'stint_limit_late_seconds{job="stint",group="e",limit="customer"}', values: '600x20'}
      - {series: 'stint_limit_late_seconds{job="stint",group="f",limit="customer"}', values: '600x20'}
      - {series: 'stint_group_paused{job="stint",group="f"}', values: '1x20'}
    alert_rule_test:
      - eval_time: 6m
        alertname: StintBacklogOld
        exp_alerts:
          - exp_labels: {severity: page, group: a}
            exp_annotations:
              summary: "a: a task has been due for 10m 0s"
              description: >-
                More workers (/api/v1/autoscale says how many), or a function became
                slow: see its run time.
      - eval_time: 6m
        alertname: StintFunctionUnserved
        exp_alerts:
          - exp_labels: {severity: page, group: b}
            exp_annotations:
              summary: "b: no worker has run a function for 10m 0s"
              description: Has a deployment renamed it, or are its processes busy? stint backlog names the function.
      - eval_time: 6m
        alertname: StintBreakerHolds
        exp_alerts:
          - exp_labels: {severity: page, group: c}
            exp_annotations:
              summary: "c: a breaker has held tasks for 10m 0s"
              description: stint group NAME names the function, and a task with its error.
      - eval_time: 6m
        alertname: StintLimitClogged
        exp_alerts:
          - exp_labels: {severity: ticket, group: e, limit: customer}
            exp_annotations:
              summary: "e: tasks have waited for limit customer for 10m 0s"
              description: stint backlog names the keys that hold most tasks.

  - name: a release makes one function fail; another always fails, and a third did long ago
    interval: 1m
    input_series:
      - {series: 'stint_release_first_seen_timestamp_seconds{job="stint",release="v2"}', values: '_x120 7200x100'}
      - {series: 'stint_runs_ended_total{job="stint",group="main",function="new",status="FAILED"}', values: '0x125 1+1x95'}
      - {series: 'stint_runs_ended_total{job="stint",group="main",function="always",status="FAILED"}', values: '1+1x220'}
      - {series: 'stint_runs_ended_total{job="stint",group="main",function="once",status="FAILED"}', values: '3x220'}
    alert_rule_test:
      - {eval_time: 122m, alertname: StintFailuresAfterRelease, exp_alerts: []}
      - eval_time: 130m
        alertname: StintFailuresAfterRelease
        exp_alerts:
          - exp_labels: {severity: ticket, group: main, function: new, status: FAILED}
            exp_annotations:
              summary: "main: new has begun to fail around a new release"
              description: stint releases shows the errors that began in each release.
      - {eval_time: 200m, alertname: StintFailuresAfterRelease, exp_alerts: []}
