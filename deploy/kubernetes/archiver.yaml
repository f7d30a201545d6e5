# SPDX-License-Identifier: MIT
# Writes the finished tasks of groups with an archive to a volume. The secret
# stint-archiver has the password of the Redis user of that name, under the key
# archiver.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: stint-archive
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests: {storage: 20Gi}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: stint-archiver
  labels: {app: stint-archiver}
spec:
  replicas: 1
  strategy: {type: Recreate} # Only one node can mount the volume.
  selector:
    matchLabels: {app: stint-archiver}
  template:
    metadata:
      labels: {app: stint-archiver}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch # Or each start opens the files to the group.
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: archiver
          image: stint
          imagePullPolicy: IfNotPresent
          args: [archive, /archive/tasks]
          env:
            - name: STINT_URL
              valueFrom:
                configMapKeyRef: {name: stint-redis, key: archiver}
            - name: STINT_PASSWORD_FILE
              value: /run/stint-password/archiver
          resources:
            requests: {cpu: 100m, memory: 64Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: archive, mountPath: /archive}
            - {name: password, mountPath: /run/stint-password}
      volumes:
        - name: archive
          persistentVolumeClaim: {claimName: stint-archive}
        - name: password
          secret: {secretName: stint-archiver, defaultMode: 0440}
