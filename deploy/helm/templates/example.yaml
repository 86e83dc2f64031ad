{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- if .Values.example.enabled }}
{{- $self := list . "example" }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "ringkeep.metadata" $self | nindent 2 }}
data:
  example.sh: | {{- .Files.Get "scripts/example.sh" | nindent 4 }}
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
        {{ .Release.Name }}-client: "true"
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- include "ringkeep.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      containers:
        - name: example
          {{- include "ringkeep.container" (list . 1000) | nindent 10 }}
          command: [bash, /config/example.sh]
          env:
            - {name: RINGKEEP_CONF, value: /client/ringkeep.conf}
          resources:
            requests: {cpu: 10m, memory: 16Mi}
            limits: {memory: 64Mi}
          volumeMounts:
            - {name: config, mountPath: /config, readOnly: true}
            - {name: client, mountPath: /client, readOnly: true}
            - {name: password, mountPath: /password, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        {{- include "ringkeep.clientVolumes" (list . "example" "example") | nindent 8 }}
        - name: config
          configMap: {name: {{ .Release.Name }}-example}
        - name: tmp
          emptyDir: {sizeLimit: 16Mi}
{{- end }}
