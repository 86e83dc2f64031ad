#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Lists and progress on a terminal and in a pipe, the spellings of --type, and duplicate labels.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export RINGKEEP_CONF=$DIR/client/ringkeep.conf
MEMBERS=1
t "a cluster of one is up" up
user=(--pin-file "$(pin demo)")
terminal() { # terminal ARGUMENTS..: the output is also in $DIR/screen
    "$here/tests/lib/typist.py" -- "$BUILD/ringkeep" --socket "$DIR/m1/ctl/admin.sock" --pins "$DIR/secrets/cores" "$@" >"$DIR/screen"
    local code=$?
    cat "$DIR/screen"
    return "$code"
}
on_screen() { grep -E -- "$1" "$DIR/screen"; }
shows() { terminal "${@:2}" && on_screen "$1"; } # shows PATTERN ARGUMENTS..
silent() { local errors; errors=$("$@" 2>&1 >/dev/null) && is "$errors" ""; }

# -- key types ------------------------------------------------------------------------------------
while read -r type shown; do
    t "--type $type is accepted" shows "^as-$type +(private|secret) key +$shown +[0-9a-f]{32} " key create demo --verbose --type "$type" --label "as-$type" "${user[@]}"
done <<'EOF'
ed25519 ED25519 +255
EC:p256 P-256 +256
prime256v1 P-256 +256
secp384r1 P-384 +384
RSA-2048 RSA +2048
aes256 AES +256
rsa RSA +3072
ec P-256 +256
EOF
for type in rsa- aes-255 rsa--2048 p25 ed25519x; do
    t "--type $type is refused" refused_text 2 "unknown key type '$type'" client key create demo --label refused --type "$type" "${user[@]}"
done

# -- labels ---------------------------------------------------------------------------------------
once() { client key create demo --label once "${user[@]}" "$@"; }
objects() { once --type p256 --if-absent --json | json 'sorted(r["object"] for r in d["rows"])'; }
twice() { local first; first=$(objects) && [ "${#first}" -gt 64 ] && is "$(objects)" "$first"; }
t "--if-absent returns the same pair twice" twice
t "--if-absent reports that no key was generated" refused_text 0 "no key was generated" once --if-absent
t "--if-absent refuses an existing key of another type" refused_text 6 "exists with a different type" once --if-absent --type p384
t "--if-absent refuses an existing key with another CKA_ID" refused_text 6 "exists with a different type" once --if-absent --id 77
t "--if-absent requires a label" refused_text 2 "requires --label" client key create demo --id 01 --if-absent "${user[@]}"
t "a taken label is refused" refused_text 6 "already contains a key with the label 'once'" once
t "a new label gets no warning" silent make_key fresh

# -- progress -------------------------------------------------------------------------------------
truncate -s 8M "$DIR/large"
sign=(sign demo fresh --in "$DIR/large" --out "$DIR/signature" "${user[@]}")
t "signing a large file shows progress" shows 'Reading: [0-9.]+ of 8.0 MiB' "${sign[@]}"
t "no progress is shown without a terminal" silent client "${sign[@]}"
t "keyring create --count shows progress" shows 'Creating: 0 of 10 keyrings' keyring create k --count 10 --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"

# -- lists ----------------------------------------------------------------------------------------
t "keyring list has a header" shows '^LABEL +OBJECTS +CLIENTS +KEY UNDELETE +STATE$' keyring list
in_order() { is "$(grep -oE '^k-[0-9]+' "$DIR/screen" | xargs)" "$(echo k-{1..10})"; }
t "keyring list is sorted by label" in_order
t "member list has a header" shows '^NAME +ID +CLIENT +PEER' member list
t "client list has a header" shows '^NAME +CLIENT ID .* EXPIRES' client list
t "an empty list prints (no entries)" shows '^\(no entries\)' affinity list
t "smk list has a header" shows '^SLOT +LABEL +CLUSTER +TIME' smk list "$DIR/client"
t "slots has a header" shows '^LABEL +SLOT +KEYRING ID +STATE' slots
t "keyring roles has a header" shows '^ROLE +STATE .*ATTEMPTS LEFT' keyring roles demo
key() { client key "$1" demo "${@:2}" "${user[@]}"; }
rotated() { key create "$@" && key rotate "$1"; }
day='[0-9]{4}-[0-9]{2}-[0-9]{2}'
t "a secret key is rotated" rotated orders --rotate-every 90d
t "a year has 365 days" refused_text 0 '"rotate_period_s": ?31536000' client key create demo yearly --rotate-every 1y --json "${user[@]}"
t "that key is removed" eval 'client key config demo yearly --deletion allow "${user[@]}" && client key destroy demo yearly "${user[@]}"'
t "a key pair is rotated" rotated signer --type ec:P-256
t "key list has a header" shows '^LABEL +CLASS +TYPE +BITS +VERSIONS +CREATED +ROTATED +NEXT ROTATION +LAST USE +CLIENT +GUARDS' key list demo --verbose "${user[@]}"
t "key list shows versions, dates and guards" on_screen "^orders +secret key +AES +256 +1-2 +$day +$day +$day +never +- +no deletion"
t "key list shows one row per key" is "$(on_screen '^(orders|signer|as-RSA-2048|ringkeep/)' | cut -d' ' -f1 | xargs)" "as-RSA-2048 orders signer"
signer() { key list --json "${@:2}" | json "sorted(($1) for r in d['rows'] if (r['label'] or '').startswith('signer'))"; }
t "key list --json lists each object with its type and size" is "$(signer "r['type'] + '/' + str(r['bits'])" | tr -d "[]',")" \
    "P-256/256 P-256/256 P-256/256 P-256/256 generic/256 generic/256"
t "key list --json --keys groups objects by key" is "$(signer "r['latest_version'], r['objects'], r['problem']" --keys)" "[(2, 7, None)]"
t "key show keeps the transit type" is "$(key show signer --json | json "d['type']")" ecdsa-p256
ssh-keygen -q -N '' -t ed25519 -f "$DIR/alice"
t "a key gets an approval rule" admin m1 approval rule key 1 "alice=$DIR/alice.pub" demo signer --po-pin-file "$(pin po)"
t "key list shows the approval rule" shows '^signer +private key .* approval 1 of 1, no deletion' key list demo --verbose "${user[@]}"
t "key list --objects has a header" shows '^LABEL +CLASS +TYPE +BITS +OBJECT ID +USES +LAST USE +CLIENT +CKA_ID' key list demo --objects --verbose "${user[@]}"
t "key list --objects shows type and size" on_screen '^as-RSA-2048 +private key +RSA +2048 '
piped() { "${@:2}" >"$DIR/piped" && grep -E "$1" "$DIR/piped" && ! grep -E '^(LABEL|ROLE)' "$DIR/piped"; }
t "a piped key list keeps its script-friendly columns" piped '^[0-9a-f]{32}  secret key   as-aes256 +[0-9a-f]{32}$' client key list demo "${user[@]}"
t "a piped slot list keeps its script-friendly columns" piped '^ *[0-9]+  [0-9a-f]{32}  demo +active$' client slots
t "a piped keyring list keeps its script-friendly columns" piped '^label +keyring +objects' admin m1 keyring list

# -- brief views ------------------------------------------------------------------------------------
po=(--po-pin-file "$(pin po)")
export TYPIST_COLUMNS=100
fits() { terminal "$@" && is "$(LC_ALL=C.UTF-8 wc -L <"$DIR/screen" | awk '{ print ($1 <= ENVIRON["TYPIST_COLUMNS"] ? "fits" : $1) }')" fits; }
lacks() { ! on_screen "$1"; }
long=$(printf 'long-name-%.0s' {1..6})
t "a keyring with a long label and a grace period is created" admin m1 keyring create "${long:0:32}" --policy key_grace_days=9 \
    --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"
t "keyring create wraps its warning" shows '^ {10}[a-z]' keyring create warned --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"
t "it keeps a command in one piece" on_screen " ringkeep --socket '[^']+' keyring assign '?warned'? CLIENT;"
t "the keyring with the long label is assigned" admin m1 keyring assign "${long:0:32}" demo-client "${po[@]}"
t "keyring list fits" fits keyring list
t "it shows clients and the time to undelete keys" on_screen "^${long:0:32} +0 +demo-client +for 9 days "
t "it shows a keyring with the defaults" on_screen '^k-2 +0 +none +for 7 days '
t "--verbose shows the internals" shows '^LABEL +KEYRING ID +OBJECTS +VERSION +EPOCH' keyring list --verbose
t "app list fits" fits app list
t "it has a row for each keyring" is "$(on_screen "^demo-client +(demo|${long:0:32}) +[-a-z]+ +$day$" | wc -l)" 2
t "it has no id" lacks '[0-9a-f]{16}'
t "key create NAME prints a row" shows "^$long +AES 256 +1 +-$" key create demo "$long" "${user[@]}"
t "key create --label prints rows" shows '^plain +P-256 +private key +[0-9a-f]{32}$' key create demo --label plain "${user[@]}"
t "key create --label fits with a long label" fits key create demo --label "$long-pair" "${user[@]}"
t "key list fits" fits key list demo "${user[@]}"
t "key list shows that deletion is denied" on_screen '^orders +AES 256 +1-2 .* no deletion'
t "key show fits" fits key show demo orders "${user[@]}"
t "it omits unused settings" lacks '^(decrypt, verify|derivation|trusted) '
t "it has no field name of Vault" lacks '^[a-z]+_[a-z]'
t "it gives the rotation in days" on_screen '^rotation +every 90 days$'
t "it says who can delete the key" on_screen '^deletion +denied, except to PKCS#11 applications$'
t "key config names a minimum version" shows '^decrypt, verify +from version 2$' key config demo orders --min-decryption 2 "${user[@]}"
t "key config has no field name or type of Vault" lacks '^[a-z]+_[a-z]|aes256-gcm96'
t "an HMAC key is created" shows '^macs +HMAC +1 +-$' key create demo macs --type hmac:256 "${user[@]}"
t "key list spells its type like the others" shows '^macs +HMAC 256 ' key list demo "${user[@]}"
t "JSON keeps its type beside the title" is "$(client --json key show demo macs "${user[@]}" | jq -r '.type + "/" + .type_title')" "hmac/HMAC 256"
t "key config shows a protection" shows '^deletion +protected in every protocol$' key config demo plain --deletion protect "${user[@]}"
t "key show --verbose has the fields of a pipe" shows '^min_decryption_version +2$' key show demo orders --verbose "${user[@]}"
t "key list --objects fits" fits key list demo --objects "${user[@]}"
t "the start of an id that it shows selects the object" shows '^label +as-aes256$' key show demo \
    "$(on_screen '^as-aes256 +AES 256 +secret key +[0-9a-f]{32}  [0-9a-f]{16}$' | awk '{ print $NF }')" "${user[@]}"
(umask 077 && openssl genpkey -algorithm ed25519 -out "$DIR/key.pem")
t "key import fits" fits key import demo "$DIR/key.pem" --label imported "${user[@]}"
t "it prints the rows of key create" on_screen '^imported +ED25519 +private key +[0-9a-f]+$'
extracted() {
    admin m1 keyring create blobs --policy private_masking=1 --co-pin-file "$(pin co)" --password-pin-file "$(pin co)" &&
        admin m1 keyring assign blobs demo-client "${po[@]}" &&
        client keyring password blobs --pin-file "$(pin co)" --new-pin-file "$(pin demo)" &&
        client key create blobs --label fresh "${user[@]}" && client key extract blobs fresh --out "$DIR/fresh.blob" "${user[@]}"
}
t "a key is extracted" extracted
t "key insert fits" fits key insert blobs "$DIR/fresh.blob" "${user[@]}"
t "key insert prints the rows of key create" on_screen '^fresh +P-256 +private key +[0-9a-f]{32}$'
t "its keyring is unassigned" admin m1 keyring unassign blobs demo-client "${po[@]}"
for command in "client list" "member list" "app show demo-client" "client show demo-client" "keyring show demo" "keyring roles demo" \
    "policy list" "policy list --keyring demo" "cert expiry --ending 36500" slots "cert list demo ${user[*]}"; do
    # shellcheck disable=SC2086
    t "${command%% --pin-file*} fits" fits $command
done
t "a client is registered" shows '^client +[0-9a-f]{64}$' client register another --out "$DIR/another" "${po[@]}"
t "client register leaves its binary fields to --verbose" lacks 'bytes\)'
header() { is "$("${@:2}" | sed -n 1p | xargs)" "$1"; } # header WORDS COMMAND..
t "a pipe has every column of keyring list" header "label keyring objects version epoch state strict logins unindexed" admin m1 keyring list
t "a pipe has every column of app list" header "name keyrings certificate_ends client" admin m1 app list
t "a pipe has one row for an application" piped "^demo-client +[-a-z]+ and others +$day +[0-9a-f]{64}$" admin m1 app list
t "a pipe has the complete id of a client" piped '^demo-client +[0-9a-f]{64} ' admin m1 client list
t "a pipe has the fields of a new named key" is "$(key create piped | cut -d' ' -f1 | xargs)" \
    "name type latest_version min_decryption_version min_encryption_version min_available_version rotate_period_s next_rotation deletion_allowed derived context_since_version"
t "a pipe keeps the guard's name" refused_text 0 'orders +secret key +AES +256 +1-2 .* no deletion' key list --keys
t "JSON keeps the guard's name on a terminal" shows '"guards": \["no deletion"\]' key list demo --keys --json "${user[@]}"
t "JSON has the guard that the console shows" on_screen '"effective_guards": \["no deletion"\]'

# -- labels that are wide, long, or control the terminal ----------------------------------------------
t "a key has a Japanese label" key create --label 署名鍵 --type aes256
t "a key has a combining accent" key create --label $'cle\xcc\x81' --type aes256
t "a key has control characters" key create --label $'a\e[2J\n\xc2\x9bb\xe2\x80\xaec' --type aes256
t "a key has a label of 90 characters" key create --label "$long${long:0:30}" --type aes256
start_of_type() { on_screen "^$1 " | sed 's/AES.*//' | LC_ALL=C.UTF-8 wc -L; }
aligned() { is "$(start_of_type 署名鍵) $(start_of_type $'cle\xcc\x81')" "$(start_of_type as-aes256) $(start_of_type as-aes256)"; }
harmless() { terminal "$@" && ! LC_ALL=C grep -aE $'\e|\xc2\x9b|\xe2\x80\xae|\xef\xbf\xbd' "$DIR/screen"; }
for options in --keys --objects; do
    t "key list $options fits with such labels" fits key list demo "$options" "${user[@]}"
    t "key list $options aligns wide and combining characters" aligned
    t "key list $options keeps a long label in one piece" on_screen "^$long${long:0:30}$"
    t "key list $options replaces control characters" harmless key list demo "$options" "${user[@]}"
    t "key list $options --verbose replaces them too" harmless key list demo "$options" --verbose "${user[@]}"
done
t "a pipe has such a label as before" refused_text 0 $'a\\?\\[2J\\?\xc2\x9bb' key list
controls=$'a\e[2J\n\xc2\x9bb\xe2\x80\xaec'
t "the messages of a destruction replace them" harmless key destroy demo "$controls" "${user[@]}"
t "they name the key" on_screen '^ringkeep: destroyed .*a\?\[2J\?\?b\?c'
t "an error replaces them too" refused_text 5 'a\?\[2J\?\?b\?c' terminal key show demo "$controls" "${user[@]}"
narrow() { TYPIST_COLUMNS=$1 "${@:2}"; }
t "keyring list fits 60 columns" narrow 60 fits keyring list
t "client list fits 40 columns" narrow 40 fits client list
t "it has a line for each value there" on_screen '^CLIENT ID +[0-9a-f]{16}$'
t "a terminal of width 0 gets a table" narrow 0 shows '^NAME +CLIENT ID' client list

# -- long lists ---------------------------------------------------------------------------------------
assign_all() { for n in k-{2..10} warned; do admin m1 keyring assign "$n" demo-client "${po[@]}" || return; done; }
create() { admin m1 keyring create "$@" --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"; }
register() { admin m1 client register "$1" --out "$DIR/$1" "${po[@]}" && admin m1 keyring assign k-3 "$1" "${po[@]}"; }
t "an application has twelve keyrings" assign_all
t "two more use one keyring, and one of them is revoked" eval 'register kept && register gone && admin m1 client revoke gone "${po[@]}"'
t "app list counts the keyrings after the tenth" shows '^demo-client +\(2 more\) ' app list
t "it omits the revoked application" lacks '^gone '
t "keyring list omits the revoked client" shows '^k-3 +0 +demo-client, kept +for 7 days ' keyring list
t "1,000 more keyrings are created" create many --count 1000
t "a long keyring list still names clients" shows '^k-3 +0 +demo-client, kept +[a-z]' keyring list
t "it says which column it omits" on_screen '^A list of more than 1000 entries omits KEY UNDELETE'

# -- the warning of a password change ---------------------------------------------------------------
install -m 600 <(echo "another password") "$DIR/new.pin"
t "a new keyring is assigned" admin m1 keyring assign k-1 demo-client --po-pin-file "$(pin po)"
t "a keyring's first password change does not warn" silent client keyring password k-1 "${user[@]}" --new-pin-file "$DIR/new.pin"
t "changing an empty keyring's password does not warn" silent client keyring password k-1 --pin-file "$DIR/new.pin" --new-pin-file "$(pin demo)"
t "a password change warns that existing keys stay at risk" refused_text 0 "existing keys stay at risk" client keyring password demo "${user[@]}" --new-pin-file "$DIR/new.pin"
e2e_finish
