# SPDX-License-Identifier: Apache-2.0
apiVersion: v2
name: ringkeep
description: A clustered software HSM with a PKCS#11 module and a gateway for Vault's transit API
version: 2.0.0
appVersion: "2.0.0"
kubeVersion: ">=1.26.0-0"
