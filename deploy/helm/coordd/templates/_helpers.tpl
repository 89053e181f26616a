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

{{/* These defaults are not in values.yaml, because --reuse-values ignores that file. */}}
{{- define "coordd.podSecurity" -}}
{{- with .Values.podSecurityContext }}{{ toYaml . }}{{ else -}}
runAsNonRoot: true
runAsUser: 65532
runAsGroup: 65532
fsGroup: 65532
seccompProfile: {type: RuntimeDefault}
{{- end }}
{{- end }}

{{- define "coordd.containerSecurity" -}}
{{- with .Values.securityContext }}{{ toYaml . }}{{ else -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}
{{- end }}

{{/* The resources of a container. The argument is a list of the values and the CPU request. */}}
{{- define "coordd.resources" -}}
{{- $values := first . -}}
{{- $requests := dict "cpu" (toString (last .)) "memory" $values.memory -}}
{{- $resources := dict "requests" $requests "limits" (dict "memory" $values.memory) -}}
{{- mergeOverwrite $resources ($values.resources | default dict) | toJson -}}
{{- end }}
