# rowq's workers. docs/guides/operations/production.md explains how to set them up.
# This manifest is valid by the schema of the Kubernetes API, but has not run on a cluster.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rowq-workers
data:
  rowq.toml: |
    [[subscription]]
    queue = "default"
    exec = 'echo "job $ROWQ_ID has $(wc -c) bytes"' # replace it with your handler
    workers = 4
    timeout = "5m"
    max_attempts = 10
    keep_dead = "30d"
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rowq-workers
spec:
  replicas: 2
  selector:
    matchLabels: {app: rowq-workers}
  template:
    metadata:
      labels: {app: rowq-workers}
    spec:
      # Keep this 25 s above --grace, so that rowq can give unfinished jobs back before it is killed.
      terminationGracePeriodSeconds: 45
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        # A migration is safe to repeat, also in several pods at once and beside older workers.
        - name: migrate
          image: registry.example.org/rowq:1.0.0-rc.2
          args: ["migrate"]
          env:
            - name: ROWQ_DB
              valueFrom:
                secretKeyRef: {name: rowq, key: owner-db}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      containers:
        - name: worker
          image: registry.example.org/rowq:1.0.0-rc.2
          args: ["work", "--config", "/etc/rowq/rowq.toml", "--grace", "20s", "--listen", ":9464"]
          env:
            - name: ROWQ_DB
              valueFrom:
                secretKeyRef: {name: rowq, key: worker-db}
          ports:
            - {name: metrics, containerPort: 9464}
          # A database outage fails only /readyz. That holds up a rollout, but restarts nothing.
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 100m, memory: 128Mi} # add what your handlers need
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/rowq, readOnly: true}
      volumes:
        - name: config
          configMap: {name: rowq-workers}
