# examples/tenants.ts as a Deployment. See docs/operators/kubernetes.md.
#
#   kubectl create secret generic tenants --from-literal=secret="$(openssl rand -base64 32)"
#   kubectl apply --filename tenants.yaml
#
# The shards need no volume. The example keeps its bookings in one SQLite file, so its pods share a volume and a
# node. With a database of your own, drop the three parts that are marked "SQLite".
apiVersion: v1
kind: ServiceAccount
metadata: { name: tenants }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: tenants }
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [tenants] # the option `name`
    verbs: [get, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: tenants }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: tenants }
subjects: [{ kind: ServiceAccount, name: tenants }]
---
apiVersion: v1
kind: Service
metadata: { name: tenants }
spec:
  selector: { app.kubernetes.io/name: tenants }
  ports: [{ name: http, port: 80, targetPort: http }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: tenants }
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector: { matchLabels: { app.kubernetes.io/name: tenants } }
---
# SQLite
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: tenants }
spec:
  accessModes: [ReadWriteOnce]
  resources: { requests: { storage: 1Gi } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: tenants }
spec:
  replicas: 3
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector: { matchLabels: { app.kubernetes.io/name: tenants } }
  template:
    metadata: { labels: { app.kubernetes.io/name: tenants } }
    spec:
      serviceAccountName: tenants
      # The 5 s of preStop, twice handOver (20 s), and a margin.
      terminationGracePeriodSeconds: 35
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: tenants
          image: tenants:local # your build of deploy/Dockerfile with --target tenants
          args: ["8001"]
          env:
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            - { name: SHARDS_SECRET, valueFrom: { secretKeyRef: { name: tenants, key: secret } } }
          ports:
            - { name: http, containerPort: 8001 }
            - { name: probes, containerPort: 7482 }
            - { name: shards-tcp, containerPort: 7946 }
            - { name: shards-udp, containerPort: 7946, protocol: UDP }
          startupProbe:
            httpGet: { path: /health/live, port: probes }
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /health/live, port: probes }
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /health/ready, port: probes }
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            # The program stops listening on SIGTERM, and the Service takes a moment to forget the pod.
            preStop: { sleep: { seconds: 5 } }
          resources:
            requests: { cpu: 100m, memory: 192Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # SQLite
          workingDir: /data
          volumeMounts: [{ name: data, mountPath: /data }]
      # SQLite. A pod that is evicted cannot start on another node, so scale to 0 before you drain this one.
      volumes: [{ name: data, persistentVolumeClaim: { claimName: tenants } }]
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app.kubernetes.io/name: tenants } }
