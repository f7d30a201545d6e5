# SPDX-License-Identifier: MIT
# As many workers as the queue needs, without KEDA: by the slots that the group asks
# for, which prometheus-adapter brings from Prometheus. A worker has 4 slots
# (settings.yaml), and the target leaves one of them spare. The adapter needs this rule:
#   externalRules:
#     - seriesQuery: stint_demand_slots
#       resources: {namespaced: false}
#       metricsQuery: 'max by (group) (<<.Series>>{<<.LabelMatchers>>})'
# Take `replicas` out of worker.yaml.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: stint-worker
  namespace: stint
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: stint-worker}
  minReplicas: 1
  maxReplicas: 50
  metrics:
    - type: External
      external:
        metric:
          name: stint_demand_slots
          selector:
            matchLabels: {group: main}
        target: {type: AverageValue, averageValue: "3"}
  behavior:
    scaleDown: # a worker that leaves drains first: no hurry
      stabilizationWindowSeconds: 300
      policies: [{type: Percent, value: 25, periodSeconds: 60}]
    scaleUp:
      stabilizationWindowSeconds: 0
