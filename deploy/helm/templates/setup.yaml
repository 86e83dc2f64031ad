{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- if and .Values.setup.enabled (not .Values.members.maintenance) }}
{{- $self := list . "setup" }}
{{- $clients := deepCopy .Values.clients }}
{{- $keyrings := deepCopy .Values.keyrings }}
{{- range list .Values.gateway (dict "enabled" .Values.example.enabled "client" "example" "keyring" "example") }}
  {{- if .enabled }}
    {{- $_ := set $clients .client (append (get $clients .client | default list) .keyring | uniq) }}
    {{- $_ := set $keyrings .keyring (get $keyrings .keyring | default dict) }}
  {{- end }}
{{- end }}
{{- with include "ringkeep.kmip" . | fromJson }}
  {{- $client := $.Values.gateway.client }}
  {{- $_ := set $clients $client (append (get $clients $client) .keyring | uniq) }}
  {{- if not (hasKey $keyrings .keyring) }}
    {{- $_ := set $keyrings .keyring (dict "policies" (list "readable_derived=1")) }}
  {{- end }}
{{- end }}
{{- $secrets := list "setup" "admin" "monitoring" "gateway-tls" }}
{{- $assigned := list }}
{{- range $name, $list := $clients }}
  {{- $secrets = append $secrets (print "client-" $name) }}
  {{- $assigned = concat $assigned $list }}
{{- end }}
{{- $passwords := list "so" "po" "co" "domain" }}
{{- range $name, $_ := $keyrings }}
  {{- $passwords = append $passwords (print "keyring-" $name) }}
  {{- if not (has $name $assigned) }}
    {{- fail (printf "no client uses the keyring %s: add one, as in clients: {web: [%s]}" $name $name) }}
  {{- end }}
{{- end }}
{{- $run := list . (include "ringkeep.runName" $self) "setup" }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "ringkeep.metadata" $run | nindent 2 }}
data:
  api.sh: | {{- .Files.Get "scripts/api.sh" | nindent 4 }}
  setup.sh: | {{- .Files.Get "scripts/setup.sh" | nindent 4 }}
  cluster.conf: |
    [cluster]
    {{- if .Values.setup.createCluster }}
    label = {{ .Release.Name }}
    {{- end }}
    wait = {{ int .Values.setup.waitSeconds }}
    {{- range list "so" "po" "co" "domain" }}
    {{ . }}_pin_file = /passwords/{{ . }}
    {{- end }}
    {{- if not (kindIs "invalid" .Values.setup.keyGraceDays) }}
    key_grace_days = {{ int .Values.setup.keyGraceDays }}
    {{- end }}
    {{- range .Values.setup.policies }}
    policy = {{ . }}
    {{- end }}
    {{- range until (int .Values.members.count) }}
    [member {{ $.Release.Name }}-{{ . }}]
    via = socat - OPENSSL:{{ $.Release.Name }}-{{ . }}.{{ include "ringkeep.domain" $ }}:1796,pf={{ ternary "ip6" "ip4" $.Values.ipv6 }},connect-timeout=5,cert=/tmp/setup/tls.crt,key=/tmp/setup/tls.key,cafile=/tmp/admin/tls.crt,commonname=admin
    {{- end }}
    {{- range $name, $keyring := $keyrings }}
    [keyring {{ $name }}]
    pin_file = /passwords/keyring-{{ $name }}
    {{- range $keyring.policies }}
    policy = {{ . }}
    {{- end }}
    {{- end }}
    {{- range $name, $list := $clients }}
    [client {{ $name }}]
    directory = /tmp/client-{{ $name }}
    {{- range $list }}
    keyring = {{ . }}
    {{- end }}
    {{- end }}
---
{{ include "ringkeep.account" $self }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    verbs: [create] # Kubernetes cannot restrict this by name
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, update]
    resourceNames:
      {{- range $secrets }}
      - {{ $.Release.Name }}-{{ . }}
      {{- end }}
---
{{ include "ringkeep.job" $run }}
  template:
    metadata:
      labels: {{- include "ringkeep.selector" $self | nindent 8 }}
        {{ .Release.Name }}-client: "true"
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      {{- include "ringkeep.pod" . | nindent 6 }}
      serviceAccountName: {{ .Release.Name }}-setup
      restartPolicy: Never
      terminationGracePeriodSeconds: 1 # so that it does not overlap with the next Job
      containers:
        - name: setup
          {{- include "ringkeep.container" (list . 993) | nindent 10 }}
          command: [bash, /config/setup.sh]
          env:
            - {name: RELEASE, value: {{ quote .Release.Name }}}
            - {name: NAMESPACE, value: {{ quote .Release.Namespace }}}
            - {name: RUN, value: {{ index $run 1 }}}
            - {name: CLIENTS, value: {{ keys $clients | sortAlpha | join " " | quote }}}
            - {name: PASSWORD_SECRET, value: {{ include "ringkeep.passwords" . }}}
            - {name: PASSWORDS, value: {{ join " " $passwords | quote }}}
            {{- if and .Values.gateway.enabled (not .Values.gateway.tlsSecret) }}
            {{- $name := printf "DNS:%s-gateway.%s" .Release.Name .Release.Namespace }}
            - name: GATEWAY_NAMES
              value: DNS:localhost,DNS:{{ .Release.Name }}-gateway,{{ $name }},{{ $name }}.svc,{{ $name }}.svc.{{ .Values.clusterDomain }}
            {{- end }}
          resources: {{ toJson .Values.setup.resources }}
          volumeMounts:
            - {name: config, mountPath: /config, readOnly: true}
            - {name: passwords, mountPath: /passwords, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap: {name: {{ .Release.Name }}-{{ index $run 1 }}}
        - name: passwords # optional, so that the script can say what is missing
          secret: {secretName: {{ include "ringkeep.passwords" . }}, defaultMode: 288, optional: true}
        - name: tmp
          emptyDir: {medium: Memory, sizeLimit: 32Mi}
{{- end }}
