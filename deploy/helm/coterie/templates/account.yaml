apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "coterie.metadata" . | nindent 2 }}
---
# The agents create the Lease. As a part of the chart, every upgrade could overwrite it.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  {{- include "coterie.metadata" . | nindent 2 }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ include "coterie.name" . }}]
    verbs: [get, create, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  {{- include "coterie.metadata" . | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ include "coterie.name" . }}
subjects:
  - kind: ServiceAccount
    name: {{ include "coterie.name" . }}
    namespace: {{ .Release.Namespace | quote }}
