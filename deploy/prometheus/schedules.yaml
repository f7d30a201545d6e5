# SPDX-License-Identifier: MIT
# Alerts about schedules. docs/guides/schedules.md says what each problem means.
groups:
  - name: stint-schedules
    rules:
      - alert: StintScheduleFailing
        expr: >-
          max by (group, id) (label_replace(stint_trouble{job="stint",code="schedule_failing"},
          "id", "$1", "subject", "(.*)"))
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: the schedule {{ $labels.id }} is failing"
          description: stint schedules shows its error.
      - alert: StintScheduleLate
        expr: >-
          max by (group, id) (label_replace(stint_trouble{job="stint",code="schedule_late"},
          "id", "$1", "subject", "(.*)"))
        for: 5m
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: the schedule {{ $labels.id }} is late"
          description: stint why says what holds its run.
      - alert: StintScheduleOverdue
        expr: >-
          max by (group, id) (label_replace(stint_trouble{job="stint",code="schedule_overdue"},
          "id", "$1", "subject", "(.*)"))
        labels: {severity: ticket}
        annotations:
          summary: "{{ $labels.group }}: the schedule {{ $labels.id }} has not succeeded for too long"
          description: Its run hangs, or its runs are stopped or lost.
