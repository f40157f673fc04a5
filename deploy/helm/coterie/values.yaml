# Agents that run apart from their engine, as for Valkey. The release's name is their `cluster`.
# Their drains, pins and pauses are annotations of the Lease coterie-CLUSTER, which outlasts `helm uninstall`.

# For a parent chart: give the dependency `condition: coterie.enabled`.
enabled: true

# The image that you built from deploy/Dockerfile, with its tag.
image: ""
imagePullPolicy: ""
imagePullSecrets: []

replicas: 3

# The Secret whose entry `keys` holds the output of `coterie keyring generate`. Default: coterie-RELEASE.
# Give each release its own key: it keeps out another release's pod that has a reused address.
keysSecret: ""

# Further Secrets, such as the engine's password. Each is a directory under /etc/coterie/secrets.
# The agents read keys and passwords when they start, so run `kubectl rollout restart` after a change.
secrets: []

# Keys of coterie.yaml: see docs/reference/configuration.md. The chart sets the cluster's name, the addresses, the
# membership, the store and drain.deadline. Here election.lease is 15s by default.
# Helm does not check these keys. After a mistake, the first new pod logs the reason, and the old pods keep running.
#
# The API listens on the pod's loopback. To let Prometheus scrape the port `ops`, list a Secret under `secrets`, and set:
#   api:
#     ops: "0.0.0.0:7480"
#     tls: { cert: /etc/coterie/secrets/coterie-api/tls.crt, key: /etc/coterie/secrets/coterie-api/tls.key }
#     tokens_file: /etc/coterie/secrets/coterie-api/tokens
config: {}

# How long an agent may take to stop. The pod's grace period is 5 s longer.
stopSeconds: 25

resources:
  requests: { cpu: 50m, memory: 128Mi }

# Added to the chart's own, in the forms of a pod's manifest.
env: []
envFrom: []
volumes: []
volumeMounts: []

# Each field replaces the chart's, and "" removes it. By default the pods meet the profile `restricted`, as
# user and group 1000. On OpenShift, set runAsUser, runAsGroup and fsGroup to "".
podSecurityContext: {}
securityContext: {}

podLabels: {}
podAnnotations: {}
priorityClassName: ""
nodeSelector: {}
tolerations: []
affinity: {}
