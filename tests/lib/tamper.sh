# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Shared by the tamper and TPM tests. Source after e2e.sh.
core_state() { "$(dirname "${BASH_SOURCE[0]}")/core_state.py" "$@"; }
machine() { "$BUILD/ringkeep" "${@:2}" --dir "$DIR/$1"; } # machine MEMBER COMMAND...
as_so() { admin "$@" --so-pin-file "$(pin "so-$1")"; }
unseal() { admin "$1" cluster unseal --co-pin-file "$(pin co)"; }
restart() { stop_member "$1" && start_member "$@"; }
becomes() { wait_ok 20 "$1 $2" member_is "$1" "$2"; }
tamper_is() { admin "$1" --json tamper show | grep -F "\"tamper\": \"$2\""; }
shows() { wait_ok 10 "$1 $2" tamper_is "$1" "$2"; }
audited() { grep -aqE -- "$2" "$DIR/$1/core/audit"; }
signs() { client key list demo --pin-file "$(pin demo)" && client sign demo kept --in "$DIR/m1/ringkeepd.conf" --out "$DIR/signature" --pin-file "$(pin demo)"; }
erased() { prints_nothing find "$DIR/$1/core" \( -name 'state.?' -o -name mtk \) -size +0; }
