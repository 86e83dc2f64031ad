#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `build.sh PROGRAM` builds the history checker at that absolute path, for tests/chaos/porcupine.sh.
# shellcheck source=tests/lib/go.sh
. "$(dirname "$0")/../../lib/go.sh"
use_go
go_build tests/chaos/porcupine "$1"
touch "$1" # Go may leave a current program as it is, and the caller compares dates
