#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make record-log`: records the Raft log of this build's command version in the given file. It refuses a log that a
# release lists in its logs.sha256.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../../deploy/lib.sh"
name=$(basename "${1:?usage: record_log.sh tests/vectors/log-vN}")
released=$(cat "$repo"/tests/vectors/release-*/logs.sha256)
! grep -qwF -- "$name" <<<"$released" ||
    fail "$name is released and must not change; to add a command, raise COMMAND_VERSION in keyring/store/store.h"
make -s -C "$repo" "${BUILD#"$repo"/}/tests/unit/keyring_log"
RINGKEEP_LOG=$1 "$BUILD/tests/unit/keyring_log"
