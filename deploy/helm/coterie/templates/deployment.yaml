{{- /* These defaults are not in values.yaml, because helm upgrade --reuse-values does not read new defaults from there. */ -}}
{{- $podSecurity := dict "runAsNonRoot" true "runAsUser" 1000 "runAsGroup" 1000 "fsGroup" 1000 "seccompProfile" (dict "type" "RuntimeDefault") }}
{{- $security := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "coterie.metadata" . | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  selector:
    matchLabels:
      {{- include "coterie.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "coterie.selector" . | nindent 8 }}
        {{- range $key, $_ := .Values.podLabels }}
        {{- if hasKey (include "coterie.selector" $ | fromYaml) $key }}
          {{- fail (printf "podLabels must not set %s: the chart selects its pods by it" $key) }}
        {{- end }}
        {{- end }}
        {{- include "coterie.strings" .Values.podLabels | indent 8 }}
      annotations:
        checksum/config: {{ include (print .Template.BasePath "/config.yaml") . | sha256sum | quote }}
        {{- include "coterie.strings" .Values.podAnnotations | indent 8 }}
    spec:
      serviceAccountName: {{ include "coterie.name" . }}
      enableServiceLinks: false
      # No preStop hook: on SIGTERM the agent reports "not ready", hands its leadership over and ends.
      terminationGracePeriodSeconds: {{ add .Values.stopSeconds 5 }}
      securityContext: {{ include "coterie.override" (list $podSecurity .Values.podSecurityContext) }}
      containers:
        - name: agent
          image: {{ required "image is required: build one from deploy/Dockerfile, and pass --set image=NAME:TAG" .Values.image | quote }}
          {{- with .Values.imagePullPolicy }}
          imagePullPolicy: {{ . }}
          {{- end }}
          args: [agent, --config, /etc/coterie/config/coterie.yaml]
          env:
            - { name: COTERIE_NODE__ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
            # The brackets suit IPv4 and IPv6.
            - { name: COTERIE_PEER__LISTEN, value: "[$(POD_IP)]:7481" }
            - { name: COTERIE_API__PROBES, value: "[$(POD_IP)]:7482" }
            {{- range .Values.env }}
            {{- if has .name (list "COTERIE_NODE__ID" "POD_IP" "COTERIE_PEER__LISTEN" "COTERIE_API__PROBES") }}
              {{- fail (printf "env must not set %s: each pod has its own" .name) }}
            {{- end }}
            {{- if not (or (kindIs "invalid" .value) (kindIs "string" .value)) }}
              {{- fail (printf "env: the value of %s must be a string: put it in quotes, or use --set-string" .name) }}
            {{- end }}
            - {{ toJson . }}
            {{- end }}
          {{- with .Values.envFrom }}
          envFrom: {{ toJson . }}
          {{- end }}
          ports:
            - { name: peer-tcp, containerPort: 7481 }
            - { name: peer-udp, containerPort: 7481, protocol: UDP }
            - { name: probes, containerPort: 7482 }
            # On loopback unless config.api opens it.
            - { name: ops, containerPort: {{ .Values.config | default dict | dig "api" "ops" ":7480" | regexFind "[0-9]+$" }} }
          # Not /health/startup: an agent that the others refuse should stay up, not ready, and say why.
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
          resources: {{ toJson .Values.resources }}
          securityContext: {{ include "coterie.override" (list $security .Values.securityContext) }}
          volumeMounts:
            - { name: config, mountPath: /etc/coterie/config, readOnly: true }
            - { name: keys, mountPath: /etc/coterie/keys, readOnly: true }
            - { name: state, mountPath: /var/lib/coterie }
            - { name: tmp, mountPath: /tmp }
            {{- range $index, $secret := .Values.secrets }}
            - { name: secret-{{ $index }}, mountPath: /etc/coterie/secrets/{{ $secret }}, readOnly: true }
            {{- end }}
            {{- range .Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - { name: config, configMap: { name: {{ include "coterie.name" . }} } }
        - { name: keys, secret: { secretName: {{ .Values.keysSecret | default (include "coterie.name" .) | quote }} } }
        - { name: state, emptyDir: {} }
        - { name: tmp, emptyDir: {} }
        {{- range $index, $secret := .Values.secrets }}
        - { name: secret-{{ $index }}, secret: { secretName: {{ $secret | quote }} } }
        {{- end }}
        {{- range .Values.volumes }}
        {{- if regexMatch "^(config|keys|state|tmp|secret-[0-9]+)$" (toString .name) }}
          {{- fail (printf "volumes must not use the name %s: config, keys, state, tmp and secret-N are the chart's own" .name) }}
        {{- end }}
        - {{ toJson . }}
        {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "coterie.selector" . | nindent 14 }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- include "coterie.strings" . | indent 8 }}
      {{- end }}
      {{- range $key := list "imagePullSecrets" "tolerations" "affinity" "priorityClassName" }}
      {{- with get $.Values $key }}
      {{ $key }}: {{ toJson . }}
      {{- end }}
      {{- end }}
