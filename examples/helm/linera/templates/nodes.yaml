{{- $name := .Release.Name }}
{{- $domain := printf "%s.svc.%s" .Release.Namespace .Values.clusterDomain }}
{{- $backup := .Values.backup }}
{{- $flags := list }}
{{- range .Values.flags }}{{ $flags = append $flags (ternary . (toJson .) (kindIs "string" .)) }}{{ end }}
{{- if and $backup.s3 (not $backup.secret) }}{{ fail "backup.s3 needs backup.secret" }}{{ end }}
{{- if and $backup.secret (not $backup.s3) }}{{ fail "backup.secret needs backup.s3" }}{{ end }}
{{- if $backup.s3 }}{{ $flags = concat $flags (list "--backup-to" $backup.s3 "--backup-credentials" "/backup-keys/credentials") }}{{ end }}
{{- if $backup.claim }}{{ $flags = concat $flags (list "--backup-to" "/var/lib/linera-backups") }}{{ end }}
{{- $nodes := .Values.nodes }}
{{- if .Values.autoscaled }}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}{{ $nodes = .spec.replicas }}{{ end }}
{{- end }}
{{- $join := .Values.join }}
{{- if not $join }}
  {{- if lt (int .Values.nodes) 3 }}{{ fail "a new cluster needs at least 3 nodes" }}{{ end }}
  {{- range until 3 }}{{ $join = append $join (printf "%s-%d.%s-nodes.%s" $name . $name $domain) }}{{ end }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ include "linera.labels" . }}
spec:
  replicas: {{ $nodes }}
  serviceName: {{ $name }}-nodes
  podManagementPolicy: Parallel # a node cannot become ready without its peers
  minReadySeconds: 30 # lets a node catch up before a rolling update stops the next one
  selector:
    matchLabels: {{ include "linera.labels" . }}
  template:
    metadata:
      labels: {{ include "linera.labels" . }}
    spec:
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 100
        runAsGroup: 101
        fsGroup: 101
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ include "linera.labels" . }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{ include "linera.labels" . }}
      containers:
        - name: node
          image: {{ required "set image to an image built from the Containerfile" .Values.image | quote }}
          command: [bash, /scripts/start-node]
          args: {{ toJson $flags }}
          env:
            - name: POD
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: ZONE
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            - name: REGION
              value: {{ required "set region, such as eu-west-1" .Values.region | quote }}
            - name: ADVERTISE
              value: $(POD).{{ $name }}-nodes.{{ $domain }}
            - name: NAMES
              value: {{ $name }} {{ $name }}.{{ .Release.Namespace }} {{ $name }}.{{ $domain }} {{ join " " .Values.names }}
            - name: JOIN
              value: {{ join "," $join | quote }}
            - name: LINERA_CERTS
              value: /var/lib/linera/certs
            {{- range .Values.env }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: sql, containerPort: 5432}
            - {name: rpc, containerPort: 7432}
            - {name: http, containerPort: 8432}
          # The port accepts both TLS and plain HTTP, and these two paths need no credentials. Only /ready depends on other nodes.
          startupProbe:
            httpGet: {path: /health, port: http}
            periodSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: {path: /health, port: http}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: http}
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{ toJson .Values.resources }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: store, mountPath: /var/lib/linera}
            - {name: authority, mountPath: /authority, readOnly: true}
            - {name: scripts, mountPath: /scripts, readOnly: true}
            - {name: scratch, mountPath: /var/tmp} # for backup verify --restore
            {{- if $backup.s3 }}
            - {name: backup-keys, mountPath: /backup-keys, readOnly: true}
            {{- end }}
            {{- if $backup.claim }}
            - {name: backups, mountPath: /var/lib/linera-backups}
            {{- end }}
            {{- range .Values.volumeMounts }}
            - {{ toJson . }}
            {{- end }}
        {{- range .Values.sidecars }}
        - {{ toJson . }}
        {{- end }}
      volumes:
        - name: authority
          secret: {secretName: {{ quote .Values.authority }}, defaultMode: 0440}
        - name: scripts
          configMap: {name: {{ $name }}}
        - name: scratch
          emptyDir: {}
        {{- if $backup.s3 }}
        - name: backup-keys
          secret: {secretName: {{ quote $backup.secret }}, defaultMode: 0440}
        {{- end }}
        {{- if $backup.claim }}
        - name: backups
          persistentVolumeClaim: {claimName: {{ quote $backup.claim }}}
        {{- end }}
        {{- range .Values.volumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: store
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{ include "linera.labels" . }}
data:
  start-node: {{ .Files.Get "start-node" | quote }}
