{{- $name := include "coordd.name" . -}}
{{- include "coordd.checkQuorum" . -}}
{{- $join := list -}}
{{- range until (int .Values.replicas) -}}
{{- $join = append $join (printf "%s-%d.%s-nodes:7680" $name . $name) -}}
{{- end -}}
{{- $defaults := dict
  "COORDD_SHUTDOWN_DELAY" (printf "%ds" (min .Values.drainSeconds 3600))
  "COORDD_ENDPOINTS" (printf "$(POD_NAME).%s-nodes.$(POD_NAMESPACE).svc:7379" $name)
  "COORDD_TLS_CA" "/etc/coordd/ca.pem" -}}
{{- /* Server-side apply refuses a variable that occurs twice. */ -}}
{{- range .Values.extraEnv }}{{ $defaults = omit $defaults .name }}{{ end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: {{ $name }}, labels: {app: {{ $name }}}}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel # no node is ready until all have started
  minReadySeconds: 10
  selector: {matchLabels: {app: {{ $name }}}}
  template:
    metadata:
      labels:
        app: {{ $name }}
        {{- with omit (.Values.podLabels | default dict) "app" }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with .Values.podAnnotations }}
      annotations: {{ toJson . }}
      {{- end }}
    spec:
      terminationGracePeriodSeconds: {{ add (int .Values.preStopSeconds) .Values.drainSeconds 20 }}
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false # their COORDD_ variables would look like settings
      securityContext:
        {{- include "coordd.podSecurity" . | nindent 8 }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{ toJson . }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{ toJson . }}
      {{- end }}
      affinity:
        {{- with .Values.affinity }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
        {{- if not (hasKey (.Values.affinity | default dict) "podAntiAffinity") }}
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: {{ $name }}}}
        {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ .Values.zoneSpread }}
          labelSelector: {matchLabels: {app: {{ $name }}}}
      containers:
        - name: coordd
          image: {{ quote .Values.image }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - name: COORDD_GOSSIP_KEY
              valueFrom: {secretKeyRef: {name: {{ include "coordd.secretName" . }}, key: gossip-key}}
            - {name: COORDD_AUTO_REPLACE, value: "{{ .Values.autoReplace }}"}
            - name: COORDD_ZONE # empty unless Kubernetes copies this label from the machine
              valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}
            # The endpoint and the authority are for commands under "kubectl exec".
            {{- range $variable, $value := $defaults }}
            - {name: {{ $variable }}, value: {{ quote $value }}}
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          args:
            - serve
            # A subdirectory, because the node must own its data directory.
            - --data-dir=/var/lib/coordd/data
            - --bootstrap-expect={{ .Values.replicas }}
            - --join={{ join "," $join }}
            - --redis-addr=0.0.0.0:7379
            - --http-addr=0.0.0.0:7480
            - --peer-addr=0.0.0.0:7580
            - --gossip-addr=0.0.0.0:7680
            - --advertise-redis-addr=$(POD_NAME).{{ $name }}-nodes.$(POD_NAMESPACE).svc:7379
            - --advertise-http-addr=$(POD_NAME).{{ $name }}-nodes.$(POD_NAMESPACE).svc:7480
            - --advertise-peer-addr=$(POD_NAME).{{ $name }}-nodes:7580
            # DNS caches keep a pod's previous address for a while. The brackets allow IPv6.
            - --advertise-gossip-addr=[$(POD_IP)]:7680
            - --users-file=/etc/coordd/users
            - --tls-cert=/etc/coordd/server.pem
            - --tls-key=/etc/coordd/server.key
            - --peer-tls-cert=/etc/coordd/node.pem
            - --peer-tls-key=/etc/coordd/node.key
            - --peer-tls-ca=/etc/coordd/nodes-ca.pem
            {{- range concat (.Values.initArgs | default list) (.Values.extraArgs | default list) }}
            - {{ quote . }}
            {{- end }}
          ports:
            - {name: redis, containerPort: 7379}
            - {name: http, containerPort: 7480}
            - {name: peer, containerPort: 7580}
            - {name: gossip, containerPort: 7680}
            - {name: gossip-udp, containerPort: 7680, protocol: UDP}
          # A node may take ten minutes to load its state before the liveness probe applies.
          startupProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 300
          # Never use /readyz here: a new cluster is not ready during its grant-after.
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          {{- with int .Values.preStopSeconds }}
          lifecycle: {preStop: {sleep: {seconds: {{ . }}}}}
          {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError # shows that a member was removed
          resources: {{ include "coordd.resources" (list .Values .Values.cpu) }}
          securityContext:
            {{- include "coordd.containerSecurity" . | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/coordd}
            - {name: secrets, mountPath: /etc/coordd, readOnly: true}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - name: secrets
          {{- if dig "enabled" false (.Values.certManager | default dict) }}
          projected:
            defaultMode: 0400
            sources:
              - secret:
                  name: {{ include "coordd.secretName" . }}
                  items:
                    - {key: users, path: users}
                    - {key: ca.pem, path: ca.pem}
                    - {key: nodes-ca.pem, path: nodes-ca.pem}
              {{- range list "node" "server" }}
              - secret:
                  name: {{ $name }}-{{ . }}
                  items: [{key: tls.crt, path: {{ . }}.pem}, {key: tls.key, path: {{ . }}.key}]
              {{- end }}
          {{- else }}
          secret: {secretName: {{ include "coordd.secretName" . }}, defaultMode: 0400}
          {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources: {requests: {storage: {{ quote .Values.storage.size }}}}
