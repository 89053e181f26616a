{{- $name := include "coordd-proxy.name" . -}}
{{- $help := "give --set-file record=FILE with the output of coordd move status NAME --json" -}}
{{- $move := required $help (fromJson .Values.record).move -}}
{{- $ownCertificate := contains "--listen-tls-cert" (join " " .Values.extraArgs) -}}
{{- if not (or .Values.listenTLS $ownCertificate .Values.insecure) -}}
  {{- fail (print "clients would send their Redis passwords unencrypted: add tls.crt and tls.key "
    "to the Secret and set listenTLS=true, or set insecure=true in a trusted network") -}}
{{- end -}}
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ $name }}}
data:
  record.json: {{ quote .Values.record }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ $name }}}
spec:
  replicas: {{ .Values.replicas }}
  strategy: {rollingUpdate: {maxUnavailable: 0, maxSurge: 1}}
  selector: {matchLabels: {coordd-proxy: {{ $name }}}}
  template:
    metadata:
      labels:
        coordd-proxy: {{ $name }}
        {{- with omit (.Values.podLabels | default dict) "coordd-proxy" }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      # After the drain, a proxy waits up to 15 s for replies and 10 s for clients to read them.
      terminationGracePeriodSeconds: {{ add (int .Values.preStopSeconds) .Values.drainSeconds 30 }}
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      affinity: {{ toJson (.Values.affinity | default dict) }}
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {matchLabels: {coordd-proxy: {{ $name }}}}
        {{- end }}
      securityContext:
        {{- with .Values.podSecurityContext }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
        {{- end }}
      containers:
        - name: proxy
          image: {{ quote .Values.image }}
          args:
            - proxy
            - {{ quote $move }}
            - --listen=0.0.0.0:6379
            - --listen-http=0.0.0.0:7481
            - --record-file=/var/lib/coordd-proxy/record.json
            - --shutdown-delay={{ .Values.drainSeconds }}s
            - --endpoints={{ include "coordd-proxy.endpoints" . }}
            {{- if .Values.tls }}
            - --tls-ca=/etc/coordd-proxy/ca.pem
            {{- end }}
            {{- if .Values.listenTLS }}
            - --listen-tls-cert=/etc/coordd-proxy/tls.crt
            - --listen-tls-key=/etc/coordd-proxy/tls.key
            {{- end }}
            {{- with .Values.user }}
            - {{ printf "--user=%s" . | quote }}
            - --password-file=/etc/coordd-proxy/password
            {{- end }}
            {{- with .Values.redisUser }}
            - {{ printf "--redis-user=%s" . | quote }}
            - --redis-password-file=/etc/coordd-proxy/redis-password
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          {{- if .Values.insecure }}
          env: [{name: COORDD_INSECURE, value: "true"}]
          {{- end }}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: http, containerPort: 7481}
          readinessProbe: {httpGet: {path: /readyz, port: http}, periodSeconds: 2}
          livenessProbe: {httpGet: {path: /livez, port: http}, timeoutSeconds: 5}
          {{- with int .Values.preStopSeconds }}
          lifecycle: {preStop: {sleep: {seconds: {{ . }}}}}
          {{- end }}
          {{- $requests := dict "cpu" (toString .Values.cpu) "memory" .Values.memory }}
          {{- $resources := dict "requests" $requests "limits" (dict "memory" .Values.memory) }}
          resources: {{ mergeOverwrite $resources (.Values.resources | default dict) | toJson }}
          securityContext:
            {{- with .Values.securityContext }}
            {{- toYaml . | nindent 12 }}
            {{- else }}
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            {{- end }}
          volumeMounts:
            - {name: record, mountPath: /var/lib/coordd-proxy, readOnly: true}
            {{- if .Values.secretName }}
            - {name: secret, mountPath: /etc/coordd-proxy, readOnly: true}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: record, configMap: {name: {{ $name }}}}
        {{- with .Values.secretName }}
        - {name: secret, secret: {secretName: {{ quote . }}}}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: {{ $name }}}
spec:
  maxUnavailable: 1
  selector: {matchLabels: {coordd-proxy: {{ $name }}}}
