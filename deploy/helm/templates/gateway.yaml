{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- if .Values.gateway.enabled }}
{{- $self := list . "gateway" }}
{{- $config := include "ringkeep.gatewayConfig" . }}
{{- $kmip := include "ringkeep.kmip" . | fromJson }}
{{- $kmipConfig := "" }}
{{- if $kmip }}
  {{- $kmipConfig = include "ringkeep.kmipConfig" . }}
  {{- if regexMatch "(?im)^\\s*\\[kmip\\]" $config }}
    {{- fail "gateway.kmip.enabled excludes a [kmip] section in gateway.config: remove one of them" }}
  {{- end }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "ringkeep.metadata" $self | nindent 2 }}
data:
  gateway.conf: | {{- nindent 4 $config }}
  {{- if $kmip }}
  gateway.conf.kmip: | {{- nindent 4 $kmipConfig }}
  {{- end }}
---
apiVersion: v1
kind: Service
metadata: {{- include "ringkeep.metadata" $self | nindent 2 }}
spec:
  selector: {{- include "ringkeep.selector" $self | nindent 4 }}
  ports:
    - {name: https, port: 8200, targetPort: transit}
    {{- if $kmip }}
    - {name: kmip, port: 5696, targetPort: kmip}
    {{- end }}
---
{{ include "ringkeep.budget" $self }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- include "ringkeep.metadata" $self | nindent 2 }}
{{- if .Values.gateway.tokenReview }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ .Release.Namespace }}:{{ .Release.Name }}-gateway
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:auth-delegator"}
subjects:
  - {kind: ServiceAccount, name: {{ .Release.Name }}-gateway, namespace: {{ quote .Release.Namespace }}}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
metadata: {{- include "ringkeep.metadata" $self | nindent 2 }}
spec:
  replicas: {{ int .Values.gateway.count }}
  selector:
    matchLabels: {{- include "ringkeep.selector" $self | nindent 6 }}
  template:
    metadata:
      labels: {{- include "ringkeep.selector" $self | nindent 8 }}
        {{ .Release.Name }}-client: "true"
      annotations: {{ merge (dict "checksum/config" (sha256sum (print $config $kmipConfig))) .Values.podAnnotations | toJson }}
    spec:
      {{- include "ringkeep.pod" . | nindent 6 }}
      serviceAccountName: {{ .Release.Name }}-gateway
      automountServiceAccountToken: {{ .Values.gateway.tokenReview }}
      affinity:
        podAntiAffinity: {{- include "ringkeep.spread" $self | nindent 10 }}
      containers:
        - name: gateway
          {{- include "ringkeep.container" (list . 992) | nindent 10 }}
          command: [ringkeep-gateway]
          ports:
            - {name: transit, containerPort: 8200}
            - {name: monitoring, containerPort: 8201}
            {{- if $kmip }}
            - {name: kmip, containerPort: 5696}
            {{- end }}
          livenessProbe:
            httpGet: {path: /live, port: monitoring}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: monitoring}
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            preStop: # keep serving until the Service has dropped this pod
              exec: {command: [sleep, "5"]}
          resources: {{ toJson .Values.gateway.resources }}
          volumeMounts:
            - {name: config, mountPath: /etc/ringkeep-gateway, readOnly: true}
            - {name: client, mountPath: /client, readOnly: true}
            - {name: password, mountPath: /password, readOnly: true}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- if $kmip }}
            - {name: kmip-password, mountPath: /kmip-password, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- end }}
            {{- if not .Values.gateway.tokenReview }}
            - {name: cluster-ca, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
            {{- end }}
      volumes:
        {{- include "ringkeep.clientVolumes" (list . .Values.gateway.client .Values.gateway.keyring) | nindent 8 }}
        - name: config
          configMap: {name: {{ .Release.Name }}-gateway}
        {{- if not .Values.gateway.tokenReview }}
        - name: cluster-ca # Kubernetes logins need the API server's CA, even without a token
          configMap: {name: kube-root-ca.crt, optional: true}
        {{- end }}
        {{- if $kmip }}
        - name: kmip-password
          secret:
            secretName: {{ include "ringkeep.passwords" . }}
            defaultMode: 288
            items: [{key: keyring-{{ $kmip.keyring }}, path: pin}]
        - name: tmp # `ringkeep app add --kmip` writes an application's files here
          emptyDir: {medium: Memory, sizeLimit: 4Mi}
        {{- end }}
        - name: tls
          secret:
            secretName: {{ .Values.gateway.tlsSecret | default (print .Release.Name "-gateway-tls") | quote }}
            defaultMode: 288
{{- end }}
