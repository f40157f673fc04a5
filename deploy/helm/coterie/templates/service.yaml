# Its name stands for the addresses of all agents, also of those that are not ready: they must join to become ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "coterie.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "coterie.selector" . | nindent 4 }}
  ports:
    - { name: peer-tcp, port: 7481, targetPort: peer-tcp }
    - { name: peer-udp, port: 7481, targetPort: peer-udp, protocol: UDP }
