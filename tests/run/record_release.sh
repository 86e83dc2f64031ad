#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Records a release's data for tests/e2e/upgrade/released_data.sh: the directories of a one-member cluster with keys of every
# type, output made with those keys, accounts, backups, a keyring export and the cluster that requested it, an audit
# log, and what tests/lib/released_features.sh adds. It records no program. `record_release.sh COMMIT` builds that
# commit and creates tests/vectors/release-COMMIT. Afterwards, set LAST_RELEASE in tests/lib/release_build.sh. The
# recorded passwords and keys protect nothing else.
# shellcheck source=deploy/lib.sh
. "$(dirname "$0")/../../deploy/lib.sh"
here=$repo
# shellcheck source=tests/lib/release_build.sh
. "$here/tests/lib/release_build.sh"
# shellcheck source=tests/lib/released_features.sh
. "$here/tests/lib/released_features.sh"
commit=$(git -C "$here" rev-parse --verify "${1:?usage: record_release.sh COMMIT}^{commit}")
out=$here/tests/vectors/release-${commit:0:7}
[ ! -e "$out" ] || fail "$out exists, and a release is never recorded again"
repo=$(release_build "$commit" programs)
work=$(mktemp -d)
export MEMBERS=1 DIR=$work/run BASE=4000 BUILD=$repo/build/dev BIN=$repo/build/dev
end() {
    "$repo/deploy/down.sh" >/dev/null 2>&1 || true
    DIR=$DIR/other "$repo/deploy/down.sh" >/dev/null 2>&1 || true
    rm -rf "$work"
}
trap end EXIT
"$repo/deploy/up.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
module=$BUILD/libringkeep-pkcs11.so
PIN=$(cat "$DIR/secrets/demo.pin")
export PIN
made=$DIR/made-with
mkdir "$made"
rk() { "$BUILD/ringkeep" --socket "$DIR/m1/ctl/admin.sock" --pins "$DIR/secrets/cores" "$@"; }
key() { "$BUILD/ringkeep" key create demo --pin-file "$DIR/secrets/demo.pin" --type "$1" --label "$2" --id "$3"; }
user() { pkcs11-tool --module "$module" --token-label demo --login --pin env:PIN "$@"; }

has_its_version() { [ "$(member_field m1 cluster_version)" = "$(command_version "$repo")" ]; }
wait_for 60 "the release's cluster version" has_its_version
(umask 077 && echo password-of-the-auditor >"$DIR/secrets/auditor.pin")
rk auditor init --auditor-pin-file "$DIR/secrets/auditor.pin"
rk audit classes access,manage,keymanage,first,external,failure,success --auditor-pin-file "$DIR/secrets/auditor.pin"
key rsa:2048 rsa 01
key ec:P-256 ec 02
key ec:Ed25519 ed 03
key aes:256 aes 04
key ec:P-256 gone 05
"$BUILD/ringkeep" key destroy demo 05 --pin-file "$DIR/secrets/demo.pin"
head -c 1000 /dev/urandom >"$made/data"
head -c 100 "$made/data" >"$made/short"
user --sign --mechanism SHA256-RSA-PKCS --id 01 --input-file "$made/data" --output-file "$made/rsa.sig"
user --read-object --type pubkey --id 01 --output-file "$made/rsa.der"
openssl pkeyutl -encrypt -pubin -keyform DER -inkey "$made/rsa.der" -in "$made/short" -out "$made/rsa.enc"
user --encrypt --mechanism AES-CBC-PAD --iv 000102030405060708090a0b0c0d0e0f --id 04 --input-file "$made/short" --output-file "$made/aes.enc"
user --write-object "$made/short" --type data --label public-data
user --write-object "$made/short" --type data --label private-data --private
openssl req -x509 -newkey rsa:2048 -nodes -keyout "$work/k" -subj /CN=released -days 36500 -outform DER -out "$made/cert.der" 2>/dev/null
user --write-object "$made/cert.der" --type cert --id 01 --label rsa

# Other replicated state: an affinity group, a revoked client, a keyring with two roles and a soft-deleted keyring.
printf 'first-pass-1' >"$work/first" && chmod 600 "$work/first"
po=(--po-pin-file "$DIR/secrets/po.pin") co=(--co-pin-file "$DIR/secrets/co.pin")
rk affinity create north "${po[@]}"
rk affinity add north m1 "${po[@]}"
rk client register other --out "$work/other" "${po[@]}"
rk client revoke other "${po[@]}"
rk keyring create second --identity dual "${co[@]}" --password-pin-file "$work/first"
rk keyring create third "${co[@]}" --password-pin-file "$work/first"
rk keyring delete third delete "${co[@]}"

rk backup key 2 alice,bob,carol --out "$made/shares" "${po[@]}"
sleep 3 # until the core has signed a membership list with the recovery key
record_named_key
start_gateway
record_tokens
record_tombstones
record_kmip
gateway_stop gateway
rm -r "$DIR/gateway"
record_partition
record_blob
record_archive
record_module
record_approval
record_enrollment
record_application
record_key_states
with_kit record_kit
record_audit_encryption
record_many_keyrings
"$BUILD/ringkeep" key list demo --pin-file "$DIR/secrets/demo.pin" | awk '{print $1}' | sort >"$made/objects"

# Accounts: a key, a token, a custom role and a delegation.
ssh-keygen -q -t ed25519 -N '' -C alice -f "$work/alice"
rk account define-role keyrings keyring,status "${po[@]}"
rk account create alice operator "${po[@]}"
rk account add-key alice "$(cat "$work/alice.pub")" "${po[@]}"
rk account create robot keyrings "${po[@]}"
rk --json account add-token robot 3650 "${po[@]}" >"$made/token.json"

# The files that users keep outside the cluster.
mkdir "$made/backup-hsm"
rk smk backup "$made/backup-hsm/one" --label released "${po[@]}"
sleep 3 # until the core has signed a membership list with the SMK backup
"$BUILD/ringkeep" policy set --keyring demo --pin-file "$DIR/secrets/demo.pin" --policy private_cloning=1 --policy secret_cloning=1
rk backup create --out "$made/all.rkbackup"
DIR=$DIR/other BASE=$((BASE + 50)) "$repo/deploy/up.sh"
core_of() { "$BUILD/ringkeep" --socket "$1/m1/ctl/admin.sock" --json keyring request --out "$2" | python3 -c 'import json, sys; print(json.load(sys.stdin)["core"])'; }
rk keyring export demo --to "$work/request" --core "$(core_of "$DIR/other" "$work/request")" --out "$made/demo.rkkeyring" "${co[@]}"
core_of "$DIR" "$work/unused" >"$made/core"
rk audit note released
sleep 3 # until the note is exported
rk audit export --out "$made/audit.log"
rk --json audit heads >"$made/heads.json"
rk audit prove 3 --out "$made/proof"
record_journal
date +%s >"$made/time"

"$repo/deploy/down.sh"
DIR=$DIR/other "$repo/deploy/down.sh"
rm -rf "$DIR"/{.,other}/m1/{ctl,start.log} "$DIR"/{.,other}/m1/log/*.log
mkdir -p "$out"
tar -C "$DIR" --sparse --owner=0 --group=0 -cf - . | xz -9e >"$out/data.tar.xz"
(cd "$repo/tests/vectors" && sha256sum log-v*) >"$out/logs.sha256"
ls -l "$out"
