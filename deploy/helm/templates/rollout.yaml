{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- if not .Values.members.maintenance }}
{{- $self := list . "rollout" }}
{{- $run := list . (include "ringkeep.runName" $self) "rollout" }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "ringkeep.metadata" $run | nindent 2 }}
data:
  api.sh: | {{- .Files.Get "scripts/api.sh" | nindent 4 }}
  rollout.sh: | {{- .Files.Get "scripts/rollout.sh" | nindent 4 }}
---
{{ include "ringkeep.account" $self }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    verbs: [get]
    resourceNames: [{{ quote .Release.Name }}]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  - apiGroups: [""]
    resources: [pods/eviction]
    verbs: [create]
    resourceNames:
      {{- range until (int .Values.members.count) }}
      - {{ $.Release.Name }}-{{ . }}
      {{- end }}
---
{{ include "ringkeep.job" $run }}
  template:
    metadata:
      labels: {{- include "ringkeep.selector" $self | nindent 8 }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- include "ringkeep.pod" . | nindent 6 }}
      serviceAccountName: {{ .Release.Name }}-rollout
      restartPolicy: Never
      terminationGracePeriodSeconds: 1 # so that it does not overlap with the next Job
      containers:
        - name: rollout
          {{- include "ringkeep.container" (list . 993) | nindent 10 }}
          command: [bash, /config/rollout.sh]
          env:
            - {name: RELEASE, value: {{ quote .Release.Name }}}
            - {name: NAMESPACE, value: {{ quote .Release.Namespace }}}
            - {name: DOMAIN, value: {{ include "ringkeep.domain" . }}}
            - {name: WAIT_SECONDS, value: {{ add .Values.setup.waitSeconds .Values.members.settleSeconds | quote }}}
          resources: {{ toJson .Values.setup.resources }}
          volumeMounts:
            - {name: config, mountPath: /config, readOnly: true}
            - {name: monitoring, mountPath: /monitoring, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: {{ .Release.Name }}-{{ index $run 1 }}}
        {{- include "ringkeep.scrapeVolume" . | nindent 8 }}
        - name: tmp
          emptyDir: {medium: Memory, sizeLimit: 32Mi}
{{- end }}
