# Three drones, which run programs inside their containers. See docs/kubernetes.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: hive-drone
  labels: {app.kubernetes.io/name: hive, app.kubernetes.io/component: drone}
spec:
  replicas: 3
  selector:
    matchLabels: {app.kubernetes.io/name: hive, app.kubernetes.io/component: drone}
  template:
    metadata:
      labels: {app.kubernetes.io/name: hive, app.kubernetes.io/component: drone}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "5001", prometheus.io/scheme: https}
    spec:
      automountServiceAccountToken: false
      # A drone ends its programs before it stops.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: hive
          # Programs need what this image has: see docs/kubernetes.md for one of your own.
          image: hive:VERSION
          imagePullPolicy: IfNotPresent
          command: [hive]
          args:
            - --queen-host=hive-queen-0.hive-queens:8080
            - --queen-host=hive-queen-1.hive-queens:8080
            - --queen-host=hive-queen-2.hive-queens:8080
            - --name=$(POD)
            - --listen=$(IP):5001
            - --data-dir=/data/drone
            - --allow=exec
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            # From `hive token`: it lets a drone join, and nothing else.
            - {name: HIVE_TOKEN, valueFrom: {secretKeyRef: {name: hive-drone, key: token}}}
          ports:
            - {name: http, containerPort: 5001}
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 2
          resources:
            # For all programs of the drone together.
            requests: {cpu: 500m, memory: 512Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
      volumes:
        - name: data
          emptyDir: {}
