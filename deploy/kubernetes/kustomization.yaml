# SPDX-License-Identifier: MIT
# kubectl apply -k deploy/kubernetes, after you have made the secrets.
# redis.yaml is for trying; with a Redis of your own leave it out and change the
# host in stint-redis (settings.yaml). One of the autoscale-*.yaml, if you want.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: stint
images:
  - {name: stint, newName: stint, newTag: latest}
resources:
  - namespace.yaml
  - settings.yaml
  - redis.yaml
  - library.yaml
  - worker.yaml
  - worker-config.yaml # for worker.json
  - broker.yaml
#archive#  - archiver.yaml
  # - autoscale-keda.yaml
  # - autoscale-hpa.yaml
