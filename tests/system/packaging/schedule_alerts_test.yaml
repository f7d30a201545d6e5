# SPDX-License-Identifier: MIT
# For promtool test rules: see test_deploy.sh.
rule_files: [schedules.yaml]
tests:
  - name: one fails, one is late for a moment, one is late for long, one is overdue
    interval: 1m
    input_series:
      - {series: 'stint_trouble{job="stint",code="schedule_failing",group="g",subject="a"}', values: '1x10'}
      - {series: 'stint_trouble{job="stint",code="schedule_late",group="g",subject="b"}', values: '_x6 1x5'}
      - {series: 'stint_trouble{job="stint",code="schedule_late",group="g",subject="c"}', values: '1x10'}
      - {series: 'stint_trouble{job="stint",code="schedule_overdue",group="g",subject="d"}', values: '1x10'}
    alert_rule_test:
      - eval_time: 8m
        alertname: StintScheduleFailing
        exp_alerts:
          - exp_labels: {severity: ticket, group: g, id: a}
            exp_annotations:
              summary: "g: the schedule a is failing"
              description: stint schedules shows its error.
      - eval_time: 8m
        alertname: StintScheduleLate
        exp_alerts:
          - exp_labels: {severity: ticket, group: g, id: c}
            exp_annotations:
              summary: "g: the schedule c is late"
              description: stint why says what holds its run.
      - eval_time: 8m
        alertname: StintScheduleOverdue
        exp_alerts:
          - exp_labels: {severity: ticket, group: g, id: d}
            exp_annotations:
              summary: "g: the schedule d has not succeeded for too long"
              description: Its run hangs, or its runs are stopped or lost.
