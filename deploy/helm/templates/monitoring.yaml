{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* The alerts and the dashboard expect these job names. */}}
{{- range $component, $job := dict "members" "ringkeep" "gateway" "ringkeep-gateway" }}
{{- if and $.Values.monitoring.podMonitors (or (eq $component "members") $.Values.gateway.enabled) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{- include "ringkeep.metadata" (list $ $component) | nindent 2 }}
  {{- with $.Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  selector:
    matchLabels: {{- include "ringkeep.selector" (list $ $component) | nindent 6 }}
  podMetricsEndpoints:
    - port: monitoring
      relabelings:
        - {targetLabel: job, replacement: {{ $job }}}
        - {targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]}
      {{- if eq $component "members" }}
      scheme: https
      authorization:
        credentials: {name: {{ $.Release.Name }}-monitoring, key: token}
      tlsConfig:
        serverName: {{ $.Release.Name }}-members
        ca:
          secret: {name: {{ $.Release.Name }}-monitoring, key: tls.crt}
      {{- end }}
{{- end }}
{{- end }}
{{- with .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata: {{- include "ringkeep.metadata" (list $ "alerts") | nindent 2 }}
  {{- with $.Values.monitoring.labels }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  groups: {{ required "monitoring.rules must be the content of a rule file: use --set-file" (fromYaml .).groups | toJson }}
{{- end }}
