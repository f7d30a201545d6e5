# SPDX-License-Identifier: MIT
# How the secrets look; not part of the kustomization, as it holds none. Make
# them of what deploy/users and deploy/docker/secrets-for-compose write:
#   deploy/users D && deploy/docker/secrets-for-compose D
#   kubectl -n stint create secret generic stint-redis-users \
#       --from-file=users.acl=D/users.acl
#   kubectl -n stint create secret generic stint-passwords \
#       --from-file=deploy=D/deploy --from-file=broker=D/broker \
#       --from-file=worker=D/worker
#   kubectl -n stint create secret generic stint-broker \
#       --from-file=users=D/users --from-file=tokens=D/tokens \
#       --from-file=token=D/token --from-file=metrics-token=D/metrics-token
apiVersion: v1
kind: Secret
metadata:
  name: stint-redis-users
  namespace: stint
stringData:
  users.acl: |
    user default off ~* &* +@all
    user stint-worker on #…
---
apiVersion: v1
kind: Secret
metadata:
  name: stint-passwords
  namespace: stint
stringData:
  deploy: "…"
  broker: "…"
  worker: "…"
---
apiVersion: v1
kind: Secret
metadata:
  name: stint-broker
  namespace: stint
stringData:
  users: "admin:$6$…:admin" # NAME:HASH:ROLE a line, for people
  tokens: "… read reader"   # TOKEN ROLE NAME a line, for programs
  token: "…"                # the one that KEDA shows
  metrics-token: "…"        # the one that Prometheus shows
---
# Only archiver.yaml needs this one.
apiVersion: v1
kind: Secret
metadata:
  name: stint-archiver
  namespace: stint
stringData:
  archiver: "…"
