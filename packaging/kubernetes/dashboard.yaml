# rowq's dashboard. docs/guides/operations/production.md explains how to set it up.
# This manifest is valid by the schema of the Kubernetes API, but has not run on a cluster.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rowq-dashboard
spec:
  replicas: 1
  selector:
    matchLabels: {app: rowq-dashboard}
  template:
    metadata:
      labels: {app: rowq-dashboard}
    spec:
      terminationGracePeriodSeconds: 10 # rowq ui waits up to 3 s for requests in progress
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: dashboard
          image: registry.example.org/rowq:1.0.0-rc.2
          # Behind an Ingress, add --allow-host with its host name.
          args: ["ui", "--listen", ":8642", "--metrics-listen", ":9464"]
          env:
            - name: ROWQ_DB
              valueFrom:
                secretKeyRef: {name: rowq, key: operator-db}
            - name: ROWQ_UI_TOKEN
              valueFrom:
                secretKeyRef: {name: rowq, key: ui-token}
          ports:
            - {name: http, containerPort: 8642}
            - {name: metrics, containerPort: 9464}
          # The dashboard stays ready during a database outage, so that it can show the error.
          # Before it listens, it tries to connect, which the startup probe allows a minute for.
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 2
            failureThreshold: 30
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 5
          resources:
            requests: {cpu: 50m, memory: 64Mi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
---
apiVersion: v1
kind: Service
metadata:
  name: rowq-dashboard
spec:
  selector: {app: rowq-dashboard}
  ports:
    - {name: http, port: 8642, targetPort: http}
