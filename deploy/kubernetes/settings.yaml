# SPDX-License-Identifier: MIT
# Where Redis is.
apiVersion: v1
kind: ConfigMap
metadata:
  name: stint-redis
data:
  deploy: redis://stint-deploy@redis:6379
  worker: redis://stint-worker@redis:6379
  broker: redis://stint-broker@redis:6379
  archiver: redis://stint-archiver@redis:6379
