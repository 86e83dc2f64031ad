#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests the REST API. Accounts can do over HTTPS what the command line does, with passwords sealed on their own
# machines, and malformed HTTP does not affect other clients.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
PORT=$((8443 + BASE)) URL=https://127.0.0.1:$((8443 + BASE))
MEMBERS=1 t "a member is up" up
rest_on() {
    printf '[rest]\nlisten = 127.0.0.1:%s\n' "$PORT" >>"$DIR/m1/ringkeepd.conf"
    stop_member m1 && start_member m1 && wait_ok 40 "its admin socket" admin m1 status && admin m1 cluster unseal --co-pin-file "$(pin co)"
}
t "the member restarts with a REST listener" rest_on
po=(--po-pin-file "$(pin po)")
account() { # account NAME ROLE: creates it and saves its token in $DIR/NAME.token
    admin m1 account create "$1" "$2" "${po[@]}" &&
        (umask 077 && admin m1 --json account add-token "$1" "${po[@]}" | json 'd["token"]' >"$DIR/$1.token")
}
t "an admin account is created" account rita admin
t "a monitor account is created" account mia monitor
named() {
    local key
    key=$(openssl x509 -in "$DIR/client/client.crt" -noout -pubkey | openssl pkey -pubin -outform DER | sha256sum | cut -d' ' -f1)
    admin m1 account create cert monitor "${po[@]}" && admin m1 account add-key cert "$key" "${po[@]}"
}
t "an account that authenticates by certificate is created" named
t "a partition is created" admin m1 partition create shop --size 4K --co-pin-file "$(pin co)" --password-pin-file "$(pin demo)"

# Malformed HTTP arrives from another source address while the other checks run.
python3 "$here/tests/e2e/gateway/bad_http.py" "$PORT" "$DIR/client/ca.crt" "$(cat "$DIR/rita.token")" >"$DIR/bad" 2>&1 &
bad=$!

# -- sealed passwords --
ask() { # ask PATH [BODY FILE]: as rita; prints the answer and its status
    curl -s --noproxy '*' --max-time 60 --cacert "$DIR/client/ca.crt" -H "Authorization: Bearer $(cat "$DIR/rita.token")" \
        ${2:+-H 'Content-Type: application/json' --data-binary "@$2"} -w '%{http_code}\n' "$URL/api/v1/$1"
}
# Seals passwords using only challenges fetched over REST, without the member's admin socket.
seal() { # seal CHALLENGE_COUNT COMMAND...: writes $DIR/body
    rm -f "$DIR/challenges"
    for _ in $(seq "$1"); do ask challenge | head -n 1 >>"$DIR/challenges"; done
    "$BUILD/ringkeep" --socket /nowhere --pins "$DIR/rest.pins" --challenges "$DIR/challenges" seal "${@:2}" >"$DIR/body"
}
invite() { seal 1 member invite "${po[@]}" && ask member/invite "$DIR/body" | grep -q '"token": "rk1-'; }
t "REST accepts a sealed password" invite
again() { ask member/invite "$DIR/body" | tail -n 1 | grep -qx 409; }
t "a sealed password cannot be replayed" again
(umask 077 && echo not-the-password >"$DIR/wrong" && echo the-first-password >"$DIR/first")
wrong() { seal 1 member invite --po-pin-file "$DIR/wrong" && ask member/invite "$DIR/body" | tee /dev/stderr | grep -q 'wrong password.*attempts left'; }
t "a wrong sealed password is refused and counted" wrong
create() {
    seal 2 keyring create payments --co-pin-file "$(pin co)" --password-pin-file "$DIR/first" && ask keyring/create "$DIR/body" | tail -n 1 | grep -qx 200 &&
        seal 2 keyring create payments --co-pin-file "$(pin co)" --password-pin-file "$DIR/first" && ask keyring/create "$DIR/body" | tail -n 1 | grep -qx 409
}
t "REST creates a keyring and refuses a duplicate name" create

# -- one of everything that a GET can show ---------------------------------------------------------
ssh-keygen -q -N '' -t ed25519 -f "$DIR/alice"
load_module() { # a minimal module: one page of memory and an empty rk_main
    unhex <<<'0061736d01000000 010401600000 03020100 0503010001 070b0107726b5f6d61696e0000 0a040102000b' >"$DIR/empty.wasm" &&
        python3 "$here/tests/lib/module.py" pack empty 1 "$DIR/empty.wasm" "$DIR/alice" >"$DIR/empty.rkm" &&
        admin m1 policy set --policy 50=1 --so-pin-file "$(pin so-m1)" &&
        admin m1 module load demo --in empty.rkm --publisher alice.pub "${po[@]}" --password-pin-file "$(pin demo)"
}
t "a module is loaded" load_module
t "a recovery key is made" admin m1 backup key 1 alice --out shares "${po[@]}"
t "a backup is made" admin m1 backup create
t "an approval rule is set" admin m1 approval rule invite 1 alice.pub "${po[@]}"
t "an approval request is opened" refused_text 1 'request [0-9a-f]{32}' admin m1 member invite "${po[@]}"
t "a key holder has a key" admin m1 ped key create alice --out alice.ped --new-pin-file first
t "a quorum request is opened" refused_text 4 '[0-9a-f]{32}' \
    admin m1 ped enroll co --need 1 alice.ped.pub --co-pin-file "$(pin co)" --out co.quorum --ped-credential pending
python3 "$here/tests/e2e/accounts/rest.py" "$PORT" "$DIR/client" "$(cat "$DIR/rita.token")" "$(cat "$DIR/mia.token")" || e2e_failed=1

deleted() {
    admin m1 account delete mia "${po[@]}" &&
        curl -s --noproxy '*' --cacert "$DIR/client/ca.crt" -H "Authorization: Bearer $(cat "$DIR/mia.token")" "$URL/api/v1/status" | grep -q '"error": "IDENTITY"'
}
t "a deleted account is refused at once" deleted

wait "$bad" || e2e_failed=1
cat "$DIR/bad"
if python3 -c 'import jsonschema' 2>/dev/null; then
    t "requests generated from the OpenAPI document are understood" \
        python3 "$here/tests/e2e/accounts/openapi.py" "$PORT" "$DIR/client/ca.crt" "$(cat "$DIR/rita.token")"
else
    skip "requests generated from the OpenAPI document" "it needs python3-jsonschema"
fi
e2e_finish
