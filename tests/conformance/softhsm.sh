#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the suite against SoftHSM, to confirm that it demands only what other modules also provide. Only the failures
# listed in softhsm.differs are allowed. BUILD is the build directory.
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
BUILD=${BUILD:-build/dev}
module=${SOFTHSM_MODULE:-/usr/lib/softhsm/libsofthsm2.so}
[ -e "$module" ] || { echo "skip conformance on SoftHSM: $module is not installed"; exit 0; }
dir=$(mktemp -d /tmp/ringkeep-softhsm.XXXXXX)
trap 'rm -rf "$dir"' EXIT
mkdir "$dir/tokens"
printf 'directories.tokendir = %s/tokens\nlog.level = ERROR\n' "$dir" >"$dir/softhsm2.conf"
export SOFTHSM2_CONF=$dir/softhsm2.conf
softhsm2-util --init-token --free --label peer --so-pin so-pin-of-peer --pin user-pin-of-peer >/dev/null || exit 1
echo user-pin-of-peer >"$dir/pin"
# Omits "finalize", which crashes SoftHSM (the standard leaves that case undefined), and the groups that test
# Ringkeep's own limits and attributes, such as "attacks" and "changes".
groups=(lists sessions calls objects defaults digests operations programs recover three profiles stress fork logins oasis)
"$BUILD/tests/conformance/conformance" "$module" peer "$dir/pin" "${groups[@]}" >"$dir/out" 2>&1
grep '^not ok ' "$dir/out" | sed -E 's/^not ok //; s/ \((0x|-).*//' | sort -u >"$dir/differs"
grep -v '^#' tests/conformance/softhsm.differs | sort -u >"$dir/named"
comm -23 "$dir/differs" "$dir/named" | sed 's/^/differs, not named: /'
comm -13 "$dir/differs" "$dir/named" | sed 's/^/named, no longer differs: /'
if cmp -s "$dir/differs" "$dir/named" && tail -n 1 "$dir/out" | grep -q '^ok end'; then
    echo "ok conformance on SoftHSM: $(grep -c '^ok ' "$dir/out") as here, $(wc -l <"$dir/named") named differences"
else
    echo "not ok conformance on SoftHSM"
    exit 1
fi
