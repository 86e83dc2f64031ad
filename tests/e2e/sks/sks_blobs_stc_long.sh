#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Blobs and cloning through secure trusted channels.
WITH_STC=1 exec "$(dirname "$0")/../../../tests/e2e/sks/sks_blobs.sh"
