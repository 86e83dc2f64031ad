{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- $policy := .Values.networkPolicy }}
{{- if $policy.enabled }}
{{- $members := dict "matchLabels" (include "ringkeep.selector" (list . "members") | fromYaml) | toJson }}
{{- $labeled := dict "podSelector" (dict "matchLabels" (dict (print .Release.Name "-client") "true")) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "ringkeep.metadata" (list . "members") | nindent 2 }}
spec:
  podSelector: {{ $members }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: 1792}]
      from: {{ prepend $policy.clients $labeled | toJson }}
    - ports: [{port: 1792}, {port: 1793}, {port: 1794}, {port: 1795}]
      from:
        - podSelector: {{ $members }}
    - ports: [{port: 1796}]
      from:
        - podSelector:
            matchLabels: {{- include "ringkeep.selector" (list . "setup") | nindent 14 }}
    - ports: [{port: 9410}]
      from:
        {{- range list "rollout" "unseal" "withdrawal" }}
        - podSelector:
            matchLabels: {{- include "ringkeep.selector" (list $ .) | nindent 14 }}
        {{- end }}
    {{- with $policy.scrapers }}
    - ports: [{port: 9410}]
      from: {{ toJson . }}
    {{- end }}
  egress:
    - ports: [{port: 1792}, {port: 1793}, {port: 1794}, {port: 1795}]
      to:
        - podSelector: {{ $members }}
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
    - ports: [{port: 5353, protocol: UDP}, {port: 5353, protocol: TCP}] # OpenShift's DNS
      to:
        - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: openshift-dns}}
    {{- range $policy.memberEgress }}
    - {{ toJson . }}
    {{- end }}
{{- if .Values.gateway.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {{- include "ringkeep.metadata" (list . "gateway") | nindent 2 }}
spec:
  podSelector:
    matchLabels: {{- include "ringkeep.selector" (list . "gateway") | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8200}{{ if include "ringkeep.kmip" . | fromJson }}, {port: 5696}{{ end }}]
      from: {{ prepend $policy.gatewayClients $labeled | toJson }}
    {{- with $policy.scrapers }}
    - ports: [{port: 8201}]
      from: {{ toJson . }}
    {{- end }}
{{- end }}
{{- end }}
