# SPDX-License-Identifier: MIT
# Brokers: the dashboard, the interface for programs, the metrics. The fleet does
# not need them; two, so that one may leave.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: stint-broker
  labels: {app: stint-broker}
spec:
  replicas: 2
  selector:
    matchLabels: {app: stint-broker}
  template:
    metadata:
      labels: {app: stint-broker}
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "7420"
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: broker
          image: stint
          imagePullPolicy: IfNotPresent
          args:
            - broker
            - --listen=0.0.0.0:7420
            - --log=json
            - --users-file=/run/stint/users
            - --token-file=/run/stint/tokens
            - --allow-host=localhost # kubectl port-forward
            - --allow-host=stint-broker
            - --allow-host=stint-broker.stint
            - --allow-host=stint-broker.stint.svc
          env:
            - name: STINT_URL
              valueFrom:
                configMapKeyRef: {name: stint-redis, key: broker}
            - name: STINT_PASSWORD_FILE
              value: /run/stint-password/broker
          ports:
            - {name: http, containerPort: 7420}
          livenessProbe: # not of Redis: it comes back by itself
            httpGet: {path: /healthz, port: http}
            periodSeconds: 10
            timeoutSeconds: 3
            failureThreshold: 3
          readinessProbe: # Redis is there, and tasks are handed out
            httpGet: {path: /readyz, port: http}
            periodSeconds: 5
            timeoutSeconds: 3
          lifecycle:
            preStop: # until no proxy sends it requests any more
              exec:
                command: [sleep, "5"]
          resources:
            requests: {cpu: 100m, memory: 64Mi}
            limits: {memory: 256Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: users, mountPath: /run/stint, readOnly: true}
            - {name: password, mountPath: /run/stint-password}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: users # of root, for fsGroup to read, which the broker allows
          secret:
            secretName: stint-broker
            defaultMode: 0440
            items: [{key: users, path: users}, {key: tokens, path: tokens}]
        - name: password
          secret:
            secretName: stint-passwords
            defaultMode: 0440
            items: [{key: broker, path: broker}]
        - name: tmp
          emptyDir: {}
---
apiVersion: v1
kind: Service
metadata:
  name: stint-broker
  labels: {app: stint-broker}
spec:
  selector: {app: stint-broker}
  ports:
    - {name: http, port: 7420, targetPort: http}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: stint-broker
spec:
  minAvailable: 1
  selector:
    matchLabels: {app: stint-broker}
