# SPDX-License-Identifier: MIT
# Workers. When a pod is to end it gets SIGTERM: the worker takes nothing new,
# finishes what runs for up to --shutdown seconds, and gives back the rest, which
# burns no attempt. Kubernetes has to wait longer than that:
# terminationGracePeriodSeconds > --shutdown + --grace.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: stint-worker
  labels: {app: stint-worker}
spec:
  replicas: 2 # without this line where an autoscaler sets it
  selector:
    matchLabels: {app: stint-worker}
  # An old pod leaves when a new one has loaded its tasks and has stayed ready.
  # A new one that keeps failing a function within that time stops the rollout.
  minReadySeconds: 60
  progressDeadlineSeconds: 300
  strategy:
    rollingUpdate: {maxUnavailable: 0, maxSurge: 1}
  template:
    metadata:
      labels: {app: stint-worker}
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: stint-worker}
      containers:
        - name: worker
          image: stint # with the programs that your tasks run
          imagePullPolicy: IfNotPresent
          args:
            - worker
            - --config=/etc/stint/worker.json
            - --name=$(POD_NAME)
            - --shutdown=45
            - --grace=5
            - --log=json
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - name: STINT_URL
              valueFrom:
                configMapKeyRef: {name: stint-redis, key: worker}
            - name: STINT_PASSWORD_FILE
              value: /run/stint/password/worker
          readinessProbe:
            exec:
              command: [stint, healthy, worker, --ready]
            periodSeconds: 10
            timeoutSeconds: 6
          # No liveness probe that asks Redis: while it is away a worker keeps
          # the results of what it ran, and a restart would lose them. A worker
          # that crashes is started again without one.
          # Nor a preStop hook: SIGTERM is all it needs to drain, and the time of
          # a hook is taken from the grace period.
          # At this limit of memory, Kubernetes kills the worker with all its runs,
          # unless the kubelet has singleProcessOOMKill.
          resources:
            requests: {cpu: 250m, memory: 128Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/stint} # for worker.json
            - {name: password, mountPath: /run/stint/password}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: config, configMap: {name: stint-worker}} # for worker.json
        - name: password
          secret:
            secretName: stint-passwords
            defaultMode: 0440
            items: [{key: worker, path: worker}]
        - name: tmp
          emptyDir: {}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: stint-worker
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: stint-worker}
