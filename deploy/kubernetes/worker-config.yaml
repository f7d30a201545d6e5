# SPDX-License-Identifier: MIT
# What the workers can run.
apiVersion: v1
kind: ConfigMap
metadata:
  name: stint-worker
data:
  worker.json: |
    {
      "groups": ["main"],
      "concurrency": 4,
      "tasks": {
        "sha256": {"exec": ["sha256sum", "--", "{args}"]},
        "sleep": {"exec": ["sleep", "{args.0}"]}
      }
    }
