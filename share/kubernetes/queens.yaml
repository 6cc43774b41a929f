# Three queens, each with a disk of its own, on different machines as far as possible. See docs/kubernetes.md.
apiVersion: v1
kind: Service
metadata:
  name: hive-queens
  labels: {app.kubernetes.io/name: hive, app.kubernetes.io/component: queen}
spec:
  # Each queen has a name of its own, and requests are signed for one of them: no load balancer may
  # stand in between.
  clusterIP: None
  # The queens must find each other before any of them is ready.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: hive, app.kubernetes.io/component: queen}
  ports:
    - {name: http, port: 8080}
---
# A machine that is drained takes one queen at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: hive-queens
  labels: {app.kubernetes.io/name: hive, app.kubernetes.io/component: queen}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: hive, app.kubernetes.io/component: queen}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: hive-queen
  labels: {app.kubernetes.io/name: hive, app.kubernetes.io/component: queen}
spec:
  serviceName: hive-queens
  replicas: 3
  # A new cluster needs all three at once. Updates still replace one after the other.
  podManagementPolicy: Parallel
  # In an update, a replaced queen must be ready for this time before the next one is stopped.
  minReadySeconds: 5
  selector:
    matchLabels: {app.kubernetes.io/name: hive, app.kubernetes.io/component: queen}
  template:
    metadata:
      labels: {app.kubernetes.io/name: hive, app.kubernetes.io/component: queen}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "8080", prometheus.io/scheme: https}
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          # Otherwise a tainted control plane counts as a machine without queens, and no other gets a second one.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {app.kubernetes.io/name: hive, app.kubernetes.io/component: queen}
      # With the cluster's certificate authority, each queen makes its own certificate. The stored token is
      # removed, so that the one in the secret applies even if it was changed.
      initContainers:
        - name: authority
          image: hive:VERSION
          imagePullPolicy: IfNotPresent
          command: [sh, -c, "umask 077; mkdir -p /data/queen/tls; cp -fL /authority/ca.pem /authority/ca-key.pem /data/queen/tls && rm -f /data/queen/tls/token"]
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: authority, mountPath: /authority}
      containers:
        - name: hive
          image: hive:VERSION
          imagePullPolicy: IfNotPresent
          command: [hive]
          args:
            - --queen
            - --listen=0.0.0.0:8080
            - --advertise=$(POD).hive-queens:8080
            # `hive members init` forms the cluster, once. Queens with empty disks never form another one.
            - --join=hive-queen-0.hive-queens:8080
            - --join=hive-queen-1.hive-queens:8080
            - --join=hive-queen-2.hive-queens:8080
            - --data-dir=/data/queen
            # Pods share processors with others, so a short pause must not cause an election.
            - --election-timeout=500-1000ms
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: HIVE_TOKEN, valueFrom: {secretKeyRef: {name: hive, key: token}}}
            # For `kubectl exec hive-queen-0 -- hive status`.
            - {name: HIVE_CONNECT, value: "hive-queen-0.hive-queens:8080,hive-queen-1.hive-queens:8080"}
            - {name: HIVE_TLS_CA, value: /data/queen/tls/ca.pem}
          ports:
            - {name: http, containerPort: 8080}
          # A queen with a long log needs a while until it answers.
          startupProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 3
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 2
          resources:
            requests: {cpu: 250m, memory: 512Mi}
            # Three times --max-store-bytes, and some room.
            limits: {memory: 4Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
      volumes:
        - name: authority
          secret: {secretName: hive, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 5Gi}
