{{- define "linera.labels" -}}
{app.kubernetes.io/name: linera, app.kubernetes.io/instance: {{ quote .Release.Name }}}
{{- end }}
