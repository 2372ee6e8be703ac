# A range with three replicas survives the loss of one.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{ include "linera.labels" . }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "linera.labels" . }}
