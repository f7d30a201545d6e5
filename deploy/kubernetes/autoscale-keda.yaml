# SPDX-License-Identifier: MIT
# As many workers as the queue needs, by KEDA: the broker says how many, from how
# long tasks have waited of late and how long they may (target_s). Take `replicas`
# out of worker.yaml.
apiVersion: keda.sh/v1alpha1
kind: TriggerAuthentication
metadata:
  name: stint-broker
  namespace: stint
spec:
  secretTargetRef:
    - {parameter: token, name: stint-broker, key: token}
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: stint-worker
  namespace: stint
spec:
  scaleTargetRef: {name: stint-worker}
  minReplicaCount: 1
  maxReplicaCount: 50
  pollingInterval: 15
  cooldownPeriod: 300
  # It has no fallback, so the fleet keeps its size while no broker answers.
  advanced:
    horizontalPodAutoscalerConfig:
      behavior:
        scaleDown: # a worker that leaves drains first: no hurry
          stabilizationWindowSeconds: 300
          policies: [{type: Percent, value: 25, periodSeconds: 60}]
        scaleUp:
          stabilizationWindowSeconds: 0
  triggers:
    - type: metrics-api
      metricType: AverageValue
      metadata:
        # The answer is a number of workers: with a target of 1 it is the number
        # of replicas.
        url: http://stint-broker.stint:7420/api/v1/autoscale?group_name=main&target_s=30&min=1&max=50
        valueLocation: recommended
        targetValue: "1"
        authMode: bearer
      authenticationRef: {name: stint-broker}
