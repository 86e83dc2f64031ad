#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Follows the tutorial of the offline root CA.
PAGES=docs/tutorials/offline-root-ca.md exec "$(dirname "$0")/tutorials.sh"
