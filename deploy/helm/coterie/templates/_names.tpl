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

{{/* A map whose values Kubernetes wants as text. Helm reads every number as a float, and would write 20261226 as 2.0261226e+07. */}}
{{- define "coterie.strings" -}}
{{- range $key, $value := . }}
{{- $isWhole := and (kindIs "float64" $value) (eq $value (floor $value)) }}
{{ $key | quote }}: {{ ternary (int64 $value) $value $isWhole | quote }}
{{- end }}
{{- end }}
