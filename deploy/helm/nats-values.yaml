# Values for the official chart of NATS that put an agent into each server's pod. They assume the release name `nats`. See docs/operators/kubernetes.md.
# NATS reads the passwords as values of its configuration: use letters and digits, and begin with a letter.
#
#   coterie keyring generate | kubectl create secret generic coterie-nats --from-file=keys=/dev/stdin \
#     --from-file=app=app.password --from-file=sys=sys.password
#   helm install nats nats/nats --values nats-values.yaml
config:
  # The agents find the other servers by the addresses that these advertise.
  cluster: { enabled: true, replicas: 3, noAdvertise: false }
  jetstream: { enabled: true }
  merge:
    accounts:
      APP: { jetstream: enabled, users: [{ user: app, password: << $APP_PASSWORD >> }] }
      SYS: { users: [{ user: sys, password: << $SYS_PASSWORD >> }] }
    system_account: SYS
container:
  env:
    APP_PASSWORD: { valueFrom: { secretKeyRef: { name: coterie-nats, key: app } } }
    SYS_PASSWORD: { valueFrom: { secretKeyRef: { name: coterie-nats, key: sys } } }
serviceAccount: { enabled: true }
podTemplate:
  patch:
    - op: add
      path: /spec/containers/-
      value:
        name: agent
        image: coterie:local # your build of deploy/Dockerfile
        args: [agent, --config, /etc/coterie/config/coterie.yaml]
        env:
          - { name: COTERIE_NODE__ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
          - { name: COTERIE_PEER__LISTEN, value: "[$(POD_IP)]:7481" }
          - { name: COTERIE_API__PROBES, value: "[$(POD_IP)]:7482" }
        # No readiness probe: a drained or failed agent must not take the server out of its Service.
        livenessProbe:
          httpGet: { path: /health/live, port: 7482 }
          initialDelaySeconds: 30
          timeoutSeconds: 5
        resources:
          requests: { cpu: 50m, memory: 128Mi }
        volumeMounts:
          - { name: coterie-config, mountPath: /etc/coterie/config, readOnly: true }
          - { name: coterie-secrets, mountPath: /etc/coterie/secrets, readOnly: true }
          - { name: coterie-state, mountPath: /var/lib/coterie }
    - { op: add, path: /spec/volumes/-, value: { name: coterie-config, configMap: { name: coterie-nats } } }
    - { op: add, path: /spec/volumes/-, value: { name: coterie-secrets, secret: { secretName: coterie-nats } } }
    - { op: add, path: /spec/volumes/-, value: { name: coterie-state, emptyDir: {} } }
extraResources:
  - apiVersion: v1
    kind: ConfigMap
    metadata: { name: coterie-nats }
    data:
      coterie.yaml: |
        cluster: nats
        node: { stateFolder: /var/lib/coterie }
        membership: { mode: swim, seeds: ["nats-headless:7481"], keys_file: /etc/coterie/secrets/keys }
        election: { strategy: store, store: "kubernetes:", lease: 15s }
        backend:
          kind: nats
          url: "nats://127.0.0.1:4222"
          username: app
          password_file: /etc/coterie/secrets/app
          system: { username: sys, password_file: /etc/coterie/secrets/sys }
        # decommission: { enabled: true }
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: Role
    metadata: { name: coterie-nats }
    rules:
      - apiGroups: [coordination.k8s.io]
        resources: [leases]
        resourceNames: [coterie-nats]
        verbs: [get, create, update]
  - apiVersion: rbac.authorization.k8s.io/v1
    kind: RoleBinding
    metadata: { name: coterie-nats }
    roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: coterie-nats }
    subjects: [{ kind: ServiceAccount, name: nats }]
