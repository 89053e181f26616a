{{- if .Values.backup.enabled -}}
{{- $name := include "coordd.name" . -}}
{{- $backup := .Values.backup -}}
{{- if not (and $backup.upload.image $backup.upload.command) -}}
{{- fail "set backup.upload.image and backup.upload.command to copy /backup to your storage" -}}
{{- end -}}
apiVersion: batch/v1
kind: CronJob
metadata: {name: {{ $name }}-backup}
spec:
  schedule: {{ quote $backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      activeDeadlineSeconds: 3600
      template:
        # Not the label of the nodes, which would put this pod behind their Service.
        metadata: {labels: {app: {{ $name }}-backup}}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          {{- with $backup.serviceAccountName }}
          serviceAccountName: {{ quote . }}
          {{- end }}
          {{- with .Values.imagePullSecrets }}
          imagePullSecrets: {{ toJson . }}
          {{- end }}
          securityContext:
            {{- include "coordd.podSecurity" . | nindent 12 }}
          initContainers:
            - name: backup
              image: {{ quote .Values.image }}
              env:
                - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
                - name: COORDD_USER
                  valueFrom: {secretKeyRef: {name: {{ $backup.credentialsSecret }}, key: username}}
                - name: COORDD_PASSWORD
                  valueFrom: {secretKeyRef: {name: {{ $backup.credentialsSecret }}, key: password}}
              args:
                - backup
                - /backup/$(POD_NAME).backup
                - --endpoints={{ $name }}:7379
                - --tls-ca=/etc/coordd/ca.pem
              # The command verifies the backup by loading it, so it needs as much as a node.
              resources: {{ include "coordd.resources" (list .Values "100m") }}
              securityContext:
                {{- include "coordd.containerSecurity" . | nindent 16 }}
              volumeMounts:
                - {name: backup, mountPath: /backup}
                - {name: ca, mountPath: /etc/coordd, readOnly: true}
          containers:
            - name: upload
              image: {{ quote $backup.upload.image }}
              command: {{ toJson $backup.upload.command }}
              # The pod has reserved this much for its first container anyway.
              resources: {{ include "coordd.resources" (list .Values "100m") }}
              env:
                - {name: HOME, value: /scratch}
                {{- range $backup.upload.env }}
                - {{ toJson . }}
                {{- end }}
              securityContext:
                {{- include "coordd.containerSecurity" . | nindent 16 }}
              volumeMounts:
                - {name: backup, mountPath: /backup, readOnly: true}
                - {name: scratch, mountPath: /scratch}
                {{- range $backup.upload.volumeMounts }}
                - {{ toJson . }}
                {{- end }}
          volumes:
            {{- range $backup.extraVolumes }}
            - {{ toJson . }}
            {{- end }}
            - {name: backup, emptyDir: {}}
            - {name: scratch, emptyDir: {}}
            - name: ca
              secret:
                secretName: {{ include "coordd.secretName" . }}
                items: [{key: ca.pem, path: ca.pem}]
{{- end }}
