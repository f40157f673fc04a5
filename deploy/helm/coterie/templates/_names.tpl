{{/* The agents' cluster. A release may have dots in its name, and a Service may not. */}}
{{- define "coterie.cluster" -}}
{{ .Release.Name | replace "." "-" }}
{{- end }}

{{/* The name of every object. It is also the name that the agents give their Lease. */}}
{{- define "coterie.name" -}}
coterie-{{ include "coterie.cluster" . }}
{{- end }}

{{- define "coterie.selector" -}}
app.kubernetes.io/name: coterie
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "coterie.metadata" -}}
name: {{ include "coterie.name" . }}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "coterie.selector" . | nindent 2 }}
{{- end }}

{{/* Takes a list of defaults and overrides, and gives JSON. An override replaces a whole field, and null or "" removes it: Helm drops a null in a parent chart's values.yaml. */}}
{{- define "coterie.override" -}}
{{- $fields := deepCopy (first .) }}
{{- range $key, $value := last . }}
{{- $_ := unset $fields $key }}
{{- if not (or (kindIs "invalid" $value) (eq (toString $value) "")) }}{{ $_ := set $fields $key $value }}{{ end }}
{{- end }}
{{- toJson $fields }}
{{- end }}
