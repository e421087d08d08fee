apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "destiny.labels" . | nindent 4 }}
spec:
  # Every cluster tolerates one fault.
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "destiny.labels" . | nindent 6 }}
