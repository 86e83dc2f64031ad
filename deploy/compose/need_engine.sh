#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Prints a message and exits with 3 if this machine cannot run containers.
# shellcheck source=deploy/compose/lib.sh
. "$(dirname "$0")/lib.sh"
need_compose
