{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- if and .Values.members.unseal (not .Values.members.maintenance) }}
{{- $self := list . "unseal" }}
{{- $run := list . (include "ringkeep.runName" $self) "unseal" }}
{{- /* The core checks the key, so the cipher need not authenticate it. */}}
{{- $cipher := "openssl enc -aes-256-cbc -pbkdf2 -pass file:/unseal/secret" }}
{{- $default := dict "secret" (dict "encrypt" $cipher "decrypt" (print $cipher " -d")) }}
{{- $members := list }}
{{- range until (int .Values.members.count) }}
  {{- $members = append $members (print $.Release.Name "-" .) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "ringkeep.metadata" $run | nindent 2 }}
data:
  api.sh: | {{- .Files.Get "scripts/api.sh" | nindent 4 }}
  unseal.sh: | {{- .Files.Get "scripts/unseal.sh" | nindent 4 }}
  ways.json: {{ .Values.members.unsealWays | default $default | toJson | quote }}
---
{{ include "ringkeep.account" $self }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create] # Kubernetes cannot restrict this by name
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, update]
    resourceNames: [{{ .Release.Name }}-unseal, {{ .Release.Name }}-unseal-password]
---
{{ include "ringkeep.job" $run }}
  template:
    metadata:
      labels: {{- include "ringkeep.selector" $self | nindent 8 }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- include "ringkeep.pod" . | nindent 6 }}
      serviceAccountName: {{ .Release.Name }}-unseal
      restartPolicy: Never
      terminationGracePeriodSeconds: 1 # so that it does not overlap with the next Job
      containers:
        - name: unseal
          {{- include "ringkeep.container" (list . 993) | nindent 10 }}
          command: [bash, /config/unseal.sh]
          env:
            - {name: RELEASE, value: {{ quote .Release.Name }}}
            - {name: NAMESPACE, value: {{ quote .Release.Namespace }}}
            - {name: DOMAIN, value: {{ include "ringkeep.domain" . }}}
            - {name: MEMBERS, value: {{ join " " $members | quote }}}
            - {name: PASSWORD_SECRET, value: {{ include "ringkeep.passwords" . }}}
            - {name: WAIT_SECONDS, value: {{ int .Values.setup.waitSeconds | quote }}}
          resources: {{ toJson .Values.setup.resources }}
          volumeMounts:
            - {name: config, mountPath: /config, readOnly: true}
            - {name: monitoring, mountPath: /monitoring, readOnly: true}
            - {name: password, mountPath: /password, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: {{ .Release.Name }}-{{ index $run 1 }}}
        {{- include "ringkeep.scrapeVolume" . | nindent 8 }}
        - name: password # optional, so that the script can say what is missing
          secret:
            secretName: {{ include "ringkeep.passwords" . }}
            defaultMode: 288 # 0440
            optional: true
            items: [{key: co, path: co}]
        - name: tmp
          emptyDir: {medium: Memory, sizeLimit: 32Mi}
{{- end }}
