#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# One short seed of `make lifecycle`.
cd "$(dirname "$0")/../../.." && exec tests/lifecycle/seed.sh 1 crash,trim_key,smk_rollover,start,restore_keyring
