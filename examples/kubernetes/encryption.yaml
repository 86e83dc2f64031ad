# SPDX-License-Identifier: Apache-2.0
# For kube-apiserver --encryption-provider-config (docs/integrations/kubernetes.md).
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - resources:
      - secrets
    providers:
      - kms:
          apiVersion: v2
          name: ringkeep # stored with every object: never change it
          endpoint: unix:///run/ringkeep-gateway/kms.sock
          timeout: 20s # the gateway's limit for failing over between members
      - identity: {} # reads Secrets that are not encrypted yet
