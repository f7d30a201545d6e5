# SPDX-License-Identifier: MIT
# Lets the Prometheus Operator scrape the brokers, as the job that the alerts name.
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: stint-broker
spec:
  selector:
    matchLabels: {app: stint-broker}
  endpoints:
    - port: http
      path: /metrics
      interval: 15s
      authorization:
        credentials: {name: stint-broker, key: metrics-token}
      relabelings:
        - {action: replace, targetLabel: job, replacement: stint}
