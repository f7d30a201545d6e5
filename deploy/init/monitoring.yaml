# Stint's monitoring, for the Prometheus Operator and Grafana's sidecar.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: stint
# kube-prometheus-stack selects only what has the name of its Helm release:
# labels:
#   - pairs: {release: kube-prometheus-stack}
resources:
  - servicemonitor.yaml
  - prometheusrule.yaml
configMapGenerator:
  - name: stint-dashboard
    files: [stint.json=grafana.json]
    options:
      disableNameSuffixHash: true
      labels: {grafana_dashboard: "1"}
