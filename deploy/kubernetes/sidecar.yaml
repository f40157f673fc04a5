# Three nodes of rqlite, each with an agent in its pod. See docs/operators/kubernetes.md.
#
#   coterie keyring generate | kubectl create secret generic coterie-rqlite --from-file=keys=/dev/stdin
#   agents=$(openssl rand -hex 24) app=$(openssl rand -hex 24)
#   kubectl create secret generic rqlite-users --from-literal=coterie=$agents --from-literal=app=$app --from-literal=auth.json='[
#     {"username": "coterie", "password": "'$agents'", "perms": ["status", "ready", "query", "leader-ops", "join", "join-read-only", "remove"]},
#     {"username": "app", "password": "'$app'", "perms": ["query", "execute"]},
#     {"username": "*", "perms": ["ready"]}]'
#   kubectl apply --filename sidecar.yaml
#
# Your application logs in as `app`, with the key `app` of that Secret. The readiness probe needs the user `*`.
apiVersion: v1
kind: ServiceAccount
metadata: { name: rqlite }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: coterie-rqlite }
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [coterie-rqlite] # coterie-CLUSTER
    verbs: [get, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: coterie-rqlite }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: coterie-rqlite }
subjects: [{ kind: ServiceAccount, name: rqlite }]
---
apiVersion: v1
kind: ConfigMap
metadata: { name: coterie-rqlite }
data:
  coterie.yaml: |
    cluster: rqlite
    node: { stateFolder: /var/lib/coterie }
    membership: { mode: swim, seeds: ["rqlite-peers:7481"], keys_file: /etc/coterie/keys/keys }
    election: { strategy: store, store: "kubernetes:", lease: 15s }
    backend: { kind: rqlite, url: "http://127.0.0.1:4001", username: coterie, password_file: /etc/rqlite/coterie }
    # With `advise` the agents only report, and hand no leadership over when a pod stops.
    locality: { mode: act }
    # To scale down, or to replace a node:
    # decommission: { enabled: true }
---
# For the pods among themselves, which must find each other to become ready.
apiVersion: v1
kind: Service
metadata: { name: rqlite-peers }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: rqlite }
  ports:
    - { name: raft, port: 4002, targetPort: 4002 }
    - { name: peer-tcp, port: 7481, targetPort: peer-tcp }
    - { name: peer-udp, port: 7481, targetPort: peer-udp, protocol: UDP }
---
# For clients.
apiVersion: v1
kind: Service
metadata: { name: rqlite }
spec:
  selector: { app.kubernetes.io/name: rqlite }
  # By number: before 1.33, a Service does not find the named ports of a native sidecar.
  ports: [{ name: http, port: 4001, targetPort: 4001 }]
---
# rqlite checks no password on Raft's own messages, so only its nodes may reach that port.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: rqlite }
spec:
  podSelector: { matchLabels: { app.kubernetes.io/name: rqlite } }
  ingress:
    - from: [{ podSelector: { matchLabels: { app.kubernetes.io/name: rqlite } } }]
    - ports: [{ port: 4001 }, { port: 7482 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: rqlite }
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector: { matchLabels: { app.kubernetes.io/name: rqlite } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: rqlite }
spec:
  replicas: 3
  serviceName: rqlite-peers
  # No pod is ready without a majority, so all must start together.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app.kubernetes.io/name: rqlite } }
  template:
    metadata: { labels: { app.kubernetes.io/name: rqlite } }
    spec:
      serviceAccountName: rqlite
      enableServiceLinks: false
      # The agent's drain.deadline of 25 s, and then time for the engine.
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      # The engine is the native sidecar, so it gets SIGTERM only after the agent has handed its leadership over and ended.
      initContainers:
        - name: rqlite
          image: rqlite/rqlite:8.43.4
          restartPolicy: Always
          command:
            - rqlited
            - -node-id=$(POD_NAME)
            - -http-addr=0.0.0.0:4001
            - -http-adv-addr=$(POD_NAME).rqlite-peers:4001
            - -raft-addr=0.0.0.0:4002
            - -raft-adv-addr=$(POD_NAME).rqlite-peers:4002
            - -bootstrap-expect=3
            - -join=rqlite-0.rqlite-peers:4002,rqlite-1.rqlite-peers:4002,rqlite-2.rqlite-peers:4002
            - -auth=/etc/rqlite/auth.json
            - -join-as=coterie
            - /data
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          ports:
            - { name: http, containerPort: 4001 }
            - { name: raft, containerPort: 4002 }
          readinessProbe:
            httpGet: { path: "/readyz?sync&timeout=2s", port: http }
            periodSeconds: 2
            timeoutSeconds: 3
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: users, mountPath: /etc/rqlite, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      containers:
        - name: agent
          image: coterie:local # your build of deploy/Dockerfile
          args: [agent, --config, /etc/coterie/config/coterie.yaml]
          env:
            - { name: COTERIE_NODE__ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            # The brackets suit IPv4 and IPv6.
            - { name: COTERIE_PEER__LISTEN, value: "[$(POD_IP)]:7481" }
            - { name: COTERIE_API__PROBES, value: "[$(POD_IP)]:7482" }
          ports:
            - { name: peer-tcp, containerPort: 7481 }
            - { name: peer-udp, containerPort: 7481, protocol: UDP }
            - { name: probes, containerPort: 7482 }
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
            # 8 s between the restarts of two voters. A disruption budget ignores minReadySeconds.
            successThreshold: 5
          resources:
            requests: { cpu: 50m, memory: 128Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /etc/coterie/config, readOnly: true }
            - { name: keys, mountPath: /etc/coterie/keys, readOnly: true }
            - { name: users, mountPath: /etc/rqlite, readOnly: true }
            - { name: state, mountPath: /var/lib/coterie }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - { name: config, configMap: { name: coterie-rqlite } }
        - { name: keys, secret: { secretName: coterie-rqlite } }
        - { name: users, secret: { secretName: rqlite-users } }
        - { name: state, emptyDir: {} }
        - { name: tmp, emptyDir: {} }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app.kubernetes.io/name: rqlite } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 1Gi } }
