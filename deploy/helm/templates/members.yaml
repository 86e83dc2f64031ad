{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,31}$" .Release.Name) }}
  {{- fail "the release's name becomes the cluster's label: use a letter, then up to 31 letters, digits and hyphens" }}
{{- end }}
{{- $self := list . "members" }}
{{- $members := .Values.members }}
{{- $config := include "ringkeep.memberConfig" . }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "ringkeep.metadata" $self | nindent 2 }}
data:
  ringkeepd.conf: | {{- nindent 4 $config }}
---
apiVersion: v1
kind: Service
metadata: {{- include "ringkeep.metadata" $self | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # members must find each other to become ready
  selector: {{- include "ringkeep.selector" $self | nindent 4 }}
  ports:
    - {name: client, port: 1792}
---
{{ include "ringkeep.budget" $self }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "ringkeep.metadata" (list . "" "members") | nindent 2 }}
spec:
  replicas: {{ int $members.count }}
  serviceName: {{ .Release.Name }}-members
  podManagementPolicy: Parallel # at a cold start, members need each other to become ready
  # A rolling update would delete one pod while another is down, so the rollout Job replaces them.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {{- include "ringkeep.selector" $self | nindent 6 }}
  volumeClaimTemplates:
    {{- range $name, $volume := $members.volumes }}
    - metadata: {name: {{ $name }}}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $volume.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ quote $volume.size }}}
    {{- end }}
  template:
    metadata:
      labels: {{- include "ringkeep.selector" $self | nindent 8 }}
      {{- $annotations := dict "checksum/config" (sha256sum $config) "kubectl.kubernetes.io/default-container" "admin" }}
      annotations: {{ merge $annotations .Values.podAnnotations | toJson }}
    spec:
      {{- include "ringkeep.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      dnsConfig: # the members' names are complete, so skip the search list
        options: [{name: ndots, value: "2"}]
      affinity:
        podAntiAffinity: {{- include "ringkeep.spread" $self | nindent 10 }}
          {{- if eq $members.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "ringkeep.selector" $self | nindent 18 }}
          {{- end }}
      containers:
        - name: core
          {{- include "ringkeep.container" (list . 991) | nindent 10 }}
          args: [--core]
          env:
            - {name: RINGKEEP_DAEMON_USER, value: {{ include "ringkeep.user" (list . 990) | quote }}}
            - {name: RINGKEEP_ALLOW_SWAP, value: {{ ternary "yes" "no" $members.allowSwap | quote }}}
          resources: {{ toJson $members.resources.core }}
          volumeMounts:
            - {name: data, subPath: core, mountPath: /var/lib/ringkeep-core}
            - {name: mtk, mountPath: /var/lib/ringkeep-mtk}
            - {name: link, mountPath: /run/ringkeep-link}
        - name: daemon
          {{- include "ringkeep.container" (list . 990) | nindent 10 }}
          {{- if $members.maintenance }}
          command: [bash, -c, "trap 'exit 0' TERM; sleep infinity & wait"]
          {{- else }}
          args: [--daemon, $(POD), $(POD).{{ include "ringkeep.domain" . }}]
          startupProbe:
            httpGet: {path: /live, port: monitoring, scheme: HTTPS}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /live, port: monitoring, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: monitoring, scheme: HTTPS}
            initialDelaySeconds: {{ int $members.settleSeconds }}
            periodSeconds: 5
            timeoutSeconds: 5
          {{- end }}
          env:
            - {name: RINGKEEP_CORE_USER, value: {{ include "ringkeep.user" (list . 991) | quote }}}
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          ports:
            - {name: client, containerPort: 1792}
            - {name: monitoring, containerPort: 9410}
          resources: {{ toJson $members.resources.daemon }}
          volumeMounts:
            - {name: data, subPath: daemon, mountPath: /var/lib/ringkeep-daemon}
            - {name: backup, mountPath: /backup}
            - {name: link, mountPath: /run/ringkeep-link, readOnly: true}
            - {name: socket, mountPath: /run/ringkeep}
            - {name: config, mountPath: /etc/ringkeep, readOnly: true}
            - {name: monitoring, mountPath: /monitoring, readOnly: true}
            - {name: daemon-tmp, mountPath: /tmp}
            {{- if $members.unseal }}
            - {name: unseal-report, mountPath: /run/ringkeep-authorize, readOnly: true}
            {{- end }}
        # People type their passwords here, where the daemon cannot see them. The setup Job connects with mutual TLS.
        - name: admin
          {{- include "ringkeep.container" (list . 990) | nindent 10 }}
          command:
            - socat
            - -T600
            - OPENSSL-LISTEN:1796,pf={{ ternary "ip6" "ip4" .Values.ipv6 }},fork,reuseaddr,max-children=8,min-version=TLS1.3,cert=/tls/tls.crt,key=/tls/tls.key,cafile=/tls/setup.crt,verify=1
            - UNIX-CONNECT:/run/ringkeep/admin.sock
          env:
            - {name: HOME, value: /pins}
          resources: {{ toJson $members.resources.admin }}
          volumeMounts:
            - {name: data, subPath: pins, mountPath: /pins}
            - {name: socket, mountPath: /run/ringkeep, readOnly: true}
            - {name: admin, mountPath: /tls, readOnly: true}
            - {name: backup, mountPath: /backup, readOnly: true}
            - {name: admin-tmp, mountPath: /tmp}
        {{- if $members.unseal }}
        - name: unseal
          {{- include "ringkeep.container" (list . 990) | nindent 10 }}
          # After a rollback by image.tag, 1.0.0 runs this command too. It ignores the variable, and uses the password.
          command: [ringkeep, cluster, unseal, --watch, --co-pin-file, /password/co]
          env:
            - {name: HOME, value: /pins}
            - {name: RINGKEEP_UNSEAL_CONF, value: /unseal/unseal.conf}
          resources: {{ toJson $members.resources.unseal }}
          volumeMounts:
            - {name: data, subPath: pins, mountPath: /pins}
            - {name: socket, mountPath: /run/ringkeep, readOnly: true}
            - {name: unseal-report, mountPath: /run/ringkeep-authorize}
            - {name: unseal, mountPath: /unseal, readOnly: true}
            - {name: unseal-files, mountPath: /etc/ringkeep/unseal, readOnly: true}
            - {name: unseal-password, mountPath: /password, readOnly: true}
        {{- end }}
      volumes:
        {{- range list "link" "socket" "daemon-tmp" "admin-tmp" }}
        - {name: {{ . }}, emptyDir: {}}
        {{- end }}
        - name: config
          configMap: {name: {{ .Release.Name }}-members}
        {{- range list "admin" "monitoring" }}
        - name: {{ . }}
          secret: {secretName: {{ $.Release.Name }}-{{ . }}, defaultMode: 288} # 0440
        {{- end }}
        {{- if $members.unseal }}
        - {name: unseal-report, emptyDir: {}}
        {{- range list "unseal" "unseal-files" "unseal-password" }}
        - name: {{ . }} # optional, so that a member still starts and unseals from its peers
          secret: {secretName: {{ $.Release.Name }}-{{ . }}, defaultMode: 288, optional: true}
        {{- end }}
        {{- end }}
