{{- if eq (toString .Values.enabled) "false" }}
  {{- fail "enabled: false takes effect only in a parent chart whose dependency has condition: coterie.enabled" }}
{{- end }}
{{- $own := dict
  "cluster" (include "coterie.cluster" .)
  "node" (dict "stateFolder" "/var/lib/coterie")
  "membership" (dict
    "mode" "swim"
    "seeds" (list (printf "%s.%s.svc:7481" (include "coterie.name" .) .Release.Namespace))
    "keys_file" "/etc/coterie/keys/keys")
  "election" (dict "strategy" "store" "store" "kubernetes:")
  "drain" (dict "deadline" (printf "%ds" (int .Values.stopSeconds)))
}}
{{- $config := mustMergeOverwrite (dict "election" (dict "lease" "15s")) (deepCopy $own) (deepCopy (.Values.config | default dict)) }}
{{- if ne (toJson $config) (toJson (mustMergeOverwrite (deepCopy $config) $own)) }}
  {{- fail "config must not set cluster, node.stateFolder, membership.mode, membership.seeds, membership.keys_file, election.strategy, election.store or drain.deadline: the chart sets them" }}
{{- end }}
{{- if or (dig "node" "id" "" $config) (dig "peer" "listen" "" $config) (dig "api" "probes" "" $config) }}
  {{- fail "config must not set node.id, peer.listen or api.probes: each pod has its own" }}
{{- end }}
{{- /* The pods run apart from every server, so a drain of one must not empty the primary that a Service chose for it. */}}
{{- if contains "\"kind\":\"valkey\"" (toJson (pick $config "backend" "backends")) }}
  {{- $_ := set $config.node "colocated" false }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "coterie.metadata" . | nindent 2 }}
data:
  coterie.yaml: |
    {{- toYaml $config | nindent 4 }}
