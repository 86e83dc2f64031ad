{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- if .Values.members.unseal }}
{{- $self := list . "withdrawal" }}
{{- $api := .Files.Get "scripts/api.sh" }}
{{- $script := .Files.Get "scripts/withdrawal.sh" }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "ringkeep.metadata" $self | nindent 2 }}
data:
  api.sh: | {{- nindent 4 $api }}
  withdrawal.sh: | {{- nindent 4 $script }}
---
{{ include "ringkeep.account" $self }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, delete]
    resourceNames: [{{ .Release.Name }}-unseal-password]
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "ringkeep.metadata" $self | nindent 2 }}
spec:
  replicas: 1
  selector:
    matchLabels: {{- include "ringkeep.selector" $self | nindent 6 }}
  template:
    metadata:
      labels: {{- include "ringkeep.selector" $self | nindent 8 }}
      annotations: {{ merge (dict "checksum/config" (sha256sum (print $api $script))) .Values.podAnnotations | toJson }}
    spec:
      {{- include "ringkeep.pod" . | nindent 6 }}
      serviceAccountName: {{ .Release.Name }}-withdrawal
      containers:
        - name: withdrawal
          {{- include "ringkeep.container" (list . 993) | nindent 10 }}
          command: [bash, /config/withdrawal.sh]
          env:
            - {name: RELEASE, value: {{ quote .Release.Name }}}
            - {name: NAMESPACE, value: {{ quote .Release.Namespace }}}
            - {name: DOMAIN, value: {{ include "ringkeep.domain" . }}}
          resources: {{ toJson .Values.setup.resources }}
          volumeMounts:
            - {name: config, mountPath: /config, readOnly: true}
            - {name: monitoring, mountPath: /monitoring, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: {{ .Release.Name }}-withdrawal}
        {{- include "ringkeep.scrapeVolume" . | nindent 8 }}
        - name: tmp
          emptyDir: {medium: Memory, sizeLimit: 32Mi}
{{- end }}
