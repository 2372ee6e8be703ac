# For clients: the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "linera.labels" . }}
spec:
  selector: {{ include "linera.labels" . }}
  ports:
    - {name: sql, port: 5432}
    - {name: https, port: 8432}
---
# A name for each pod. Nodes must find each other before they can be ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-nodes
  labels: {{ include "linera.labels" . }}
spec:
  selector: {{ include "linera.labels" . }}
  clusterIP: None
  publishNotReadyAddresses: true
  ports:
    - {name: rpc, port: 7432}
