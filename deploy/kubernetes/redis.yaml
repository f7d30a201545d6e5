# SPDX-License-Identifier: MIT
# A Redis for trying: one, with an append-only file. If its pod moves, Stint waits
# and goes on. For level 3 (replicated) use an operator or a service that has
# replicas and appendfsync always; stint doctor says what it finds.
apiVersion: v1
kind: ConfigMap
metadata:
  name: redis
data:
  redis.conf: |
    appendonly yes
    appendfsync everysec
    save ""
    # Half of the container's limit, as rewriting the file may take as much again.
    maxmemory 1gb
    maxmemory-policy noeviction
    dir /data
    aclfile /etc/redis-users/users.acl
    tcp-keepalive 60
---
apiVersion: v1
kind: Service
metadata:
  name: redis
spec:
  clusterIP: None
  selector: {app: redis}
  ports:
    - {name: redis, port: 6379}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: redis
spec:
  serviceName: redis
  replicas: 1
  selector:
    matchLabels: {app: redis}
  template:
    metadata:
      labels: {app: redis}
    spec:
      terminationGracePeriodSeconds: 60 # it writes its file to the end
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: redis
          image: redis:7
          command: [redis-server, /etc/redis/redis.conf]
          ports:
            - {name: redis, containerPort: 6379}
          readinessProbe: # any answer is one: it wants a user
            exec:
              command:
                - sh
                - -c
                - redis-cli ping | grep -q 'PONG\|NOAUTH'
            periodSeconds: 5
          resources:
            requests: {cpu: 250m, memory: 512Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: conf, mountPath: /etc/redis}
            - {name: users, mountPath: /etc/redis-users}
      volumes:
        - name: conf
          configMap: {name: redis}
        - name: users
          secret: {secretName: stint-redis-users, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 8Gi}
