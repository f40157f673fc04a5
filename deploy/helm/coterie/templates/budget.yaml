apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "coterie.metadata" . | nindent 2 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "coterie.selector" . | nindent 6 }}
