#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Blobs across members, rollovers, password changes and the loss of a quorum, and the remote-signing example.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/blobs.sh
. "$here/tests/lib/blobs.sh"
t "the blob test vectors match the independent implementation" cmp <("$here/tests/lib/blobs.py" vectors) "$here/tests/vectors/blobs.txt"
t "a cluster of three is up" up
cd "$DIR" && umask 077 || exit
t "a keyring allows masking" new_keyring users private_masking=1
clients_at m1 m3
t "the keyring is assigned to both clients" admin m1 keyring assign users at-m1 at-m3 --po-pin-file "$(pin po)"
echo password-of-the-auditor >auditor.pin
t "an Auditor exists" admin m1 auditor init --auditor-pin-file auditor.pin
t "the Auditor enables key management records" admin m1 audit classes access,manage,keymanage,success,failure local --auditor-pin-file auditor.pin
CONF=$(at m1)
t "a key is generated" as_user key create users --label alice
as_user key export-public users alice --out alice.pem >/dev/null
before=$(objects_of users)
racers=()
for n in 1 2 3; do
    CONF='' as_user key extract users alice --out "race$n" >/dev/null &
    racers+=($!)
done
wait "${racers[@]}"
for n in 1 2 3; do t "simultaneous first extraction $n gives a blob that opens" as_user key insert users "race$n"; done
t "the key is extracted and destroyed at m1" as_user key extract users --all-objects --out old --destroy --confirm users
is_audited() { admin m1 audit export | grep 'object extracted into a blob' | grep "$1"; }
while read -r id _; do t "the audit log names each object" wait_ok 10 "the record" is_audited "$id"; done <<<"$before"
echo "another password" >next.pin
t "the empty keyring's password changes" as_user keyring password users --new-pin-file next.pin
cp next.pin "$(pin demo)"
CONF=$(at m3) t "the blob is inserted at m3" as_user key insert users old
t "the inserted objects keep their ids and labels" is "$(objects_of users)" "$before"

sanitize=()
[[ $BUILD != */asan ]] || sanitize=("-fsanitize=address,undefined")
t "the remote-signing example compiles" cc -std=c11 -Wall -Wextra -Wpedantic -Werror "${sanitize[@]}" -I"$here/client/include" -o service \
    "$here/examples/remote_signing.c" "$BUILD/libringkeep.so.0" -Wl,-rpath,"$BUILD" -lsqlite3
coproc SERVICE { RINGKEEP_CONF=$CONF timeout 600 ./service users "$(pin demo)" keys.db; }
exec {to}>&"${SERVICE[1]}" {from}<&"${SERVICE[0]}"
service=$SERVICE_PID
ask() { echo "$*" >&"$to" && read -r -t 60 -u "$from" && echo "$REPLY"; }
answers() { ask "${@:2}" | tee /dev/stderr | grep -qE "$1"; }
digest=$(printf contract | sha256sum | cut -c1-64)
point=$(ask enroll bob bobs-password)
bob_signs() { python3 -B "$here/tests/lib/blobs.py" verify "${point#ok }" "$(ask sign bob bobs-password "$digest" | cut -c4-)" contract; }
t "the service signs with its user's key" bob_signs
t "the signing service refuses a wrong user password" answers 'passwords are wrong' sign bob eves-password "$digest"
t "the signing service refuses to enroll a user twice" answers 'already enrolled' enroll bob eves-password
t "another user enrolls" answers '^ok 04' enroll carol carols-password
python3 -c 'import sqlite3; open("bob", "wb").write(sqlite3.connect("keys.db").execute("SELECT blob FROM keys").fetchone()[0])'
echo bobs-password >bob.pin
t "key insert warns that a blob's session key is not stored" refused_text 0 'a session object in the blob is not stored' as_user key insert users bob --blob-pin-file bob.pin
t "the users' keys are not stored in the keyring" is "$(objects_of users)" "$before"

officers=(--po-pin-file "$(pin po)" --co-pin-file "$(pin co)" --so-pin-file "$(pin so-m1)")
t "a recovery key is made" admin m1 backup key 1 alice --out shares "${officers[@]}"
t "a backup is created" admin m1 backup create --out backup
restore() { admin m1 backup restore backup --share shares/share-1.txt --keyring users "${officers[@]}" "$@"; }
t "a copy of the keyring is restored" restore --label copy --pin-file "$(pin demo)"
t "the restored copy is assigned to a client" admin m1 keyring assign copy at-m1 "${officers[@]}"
t "the restored copy opens the original's blobs" as_user key insert copy old

t "the cluster's SMK rollover starts" admin m1 smk rollover start "${officers[@]}"
t "a key from a blob signs during the SMK rollover" bob_signs
t "the SMK rollover ends" retry_ok 20 "the end of the SMK rollover" admin m1 smk rollover end "${officers[@]}"
t "a key from a blob signs after the SMK rollover" bob_signs
t "a new login inserts an old blob after the SMK rollover" as_user key insert users old

t "a masking key rollover starts" as_user keyring rollover start users
t "a second masking key rollover is refused during the first" refused_text 1 'already in progress' as_user keyring rollover start users
t "keyring rollover end accepts --dry-run" as_user keyring rollover end users --dry-run
t "old blobs still open after the dry run" as_user key insert users old
CONF=$(at m3) t "the key is extracted again" as_user key extract users alice --out new --destroy --confirm alice
t "the signing service renews one user's blob" answers '^ok' renew bob bobs-password
t "the masking key rollover ends" as_user keyring rollover end users --confirm users
t "a blob under the old masking key is refused" refused_text 1 'after a keyring rollover' as_user key insert users old
t "a user's blob that was not renewed is refused" answers 'masking key' sign carol carols-password "$digest"
t "a blob under the new masking key is inserted" as_user key insert users new
t "the key from the new blob signs" signs_as users alice alice.pem

t "m2 stops" stop_member m2
t "m3 stops" stop_member m3
t "signing with a blob works without a quorum" bob_signs
guess() { for _ in $(seq 1 40); do ask sign bob eves-password "$digest"; done | grep -c 'try again in ten seconds'; }
t "guessing a blob password is rate-limited" guess
kill "$service"
e2e_finish
