# SPDX-License-Identifier: MIT
# An example: what to add to a Prometheus. One broker is enough to scrape: what
# they tell of groups is the same for all, so the rules take the largest.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yaml
  - schedules.yaml

scrape_configs:
  - job_name: stint
    metrics_path: /metrics
    static_configs:
      - targets: ["127.0.0.1:7420"]
    # One of the broker's --token-file, with the role `metrics`. Without that
    # option, a copy of the file metrics-token that the broker has made.
    authorization:
      credentials_file: /etc/prometheus/stint-token
    # With a certificate:
    # scheme: https

  # In Kubernetes instead: all pods of deploy/kubernetes/broker.yaml.
  # - job_name: stint
  #   kubernetes_sd_configs: [{role: pod, namespaces: {names: [stint]}}]
  #   authorization: {credentials_file: /etc/prometheus/stint-token}
  #   relabel_configs:
  #     - source_labels: [__meta_kubernetes_pod_label_app]
  #       regex: stint-broker
  #       action: keep
