{{/* The name begins with "coordd", because the alert rules select jobs by that prefix. */}}
{{- define "coordd.name" -}}
{{- $name := .Release.Name -}}
{{- if not (hasPrefix "coordd" $name) }}{{ $name = printf "coordd-%s" $name }}{{ end -}}
{{- if gt (len $name) 45 }}{{ fail "the release name is too long for the name of the CronJob" }}{{ end -}}
{{- $name -}}
{{- end }}

{{- define "coordd.secretName" -}}
{{- .Values.secretName | default (include "coordd.name" .) -}}
{{- end }}

{{- define "coordd.podSecurity" -}}
runAsNonRoot: true
runAsUser: 65532
runAsGroup: 65532
fsGroup: 65532
seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "coordd.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}
