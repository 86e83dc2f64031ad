#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs each key command's example with RINGKEEP_KEYRING and RINGKEEP_PIN_FILE. The password file is missing, so a command
# shows that it wants that file and changes nothing.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
rk() { setsid -w "$BUILD/ringkeep" "$@"; } # without a terminal to prompt on
MEMBERS=1 t "a member is up" up
t "an application is added" add web --key tls --policy private_masking=1
t "its officer gets a client" add manager --keyring web --role krco
t "the application gets a second keyring" admin m1 keyring assign demo web "${po[@]}"
# shellcheck source=/dev/null
. web/ringkeep.env
withheld() { refused_text 2 'RINGKEEP_PIN_FILE is not used' rk "$@"; }
prepare_inputs() {
    umask 077
    tee release.{tar,sig} dump.sql capsule data.wrapped order.txt key.secret p12.pin <<<'some long text' &&
        openssl req -x509 -newkey ed25519 -nodes -subj /CN=a -keyout server.p12 -out chain.pem &&
        as_app manager key extract web tls --out alice.blob &&
        rk key create web orders --role krco --pin-file manager/pin && rk encrypt orders --in dump.sql --out dump.sql.rk &&
        rk cert issue web tls --self-signed --profile ca --subject /CN=a --draft --out draft.pem --pin-file web/pin
}
t "the examples have their input files" prepare_inputs
export RINGKEEP_PIN_FILE=absent
wants_file() { refused_text 2 'cannot open password file absent' rk "$@"; }
follows_rules() { # follows_rules COMMAND ARGUMENT...: the arguments that follow the keyring
    local name login=wants_file rest=("${@:2}" --target-pin-file web/pin)
    read -ra name <<<"$1"
    [[ $1 != *trust ]] || login=withheld # these log in as the KRSO
    [ "$1" != "key extract" ] || rest=("${rest[@]/alice.blob/new.blob}")
    "$login" "${name[@]}" web "${rest[@]}" && "$login" "${name[@]}" --keyring web "${rest[@]}" &&
        withheld "${name[@]}" demo "${rest[@]}" && withheld "${name[@]}" web "${rest[@]}" --role lco &&
        withheld "${name[@]}" web "${rest[@]}" --config manager/ringkeep.conf &&
        refused_text 2 'password file given' rk "${name[@]}" web "${rest[@]}" --pin-file given || return
    case $1 in
    "key destroy" | "key trim" | "key extract" | "cert delete" | "cert import" | "module bind")
        refused_text 2 'does not apply to a destructive command' rk "${name[@]}" "${rest[@]}" ;;
    "key purge") refused_text 2 'does not apply to a destructive command' rk key purge --all-objects ;;
    decrypt | "module call") # with their optional key, the first argument is the keyring
        refused_text 5 "no keyring '$2'" rk "${name[@]}" "${rest[@]}" && wants_file "${name[@]}" "${rest[@]:1}" ;;
    *) "$login" "${name[@]}" "${rest[@]}" ;;
    esac
}
mapfile -t examples < <(rk help --json | jq -r '.rows[].example' | grep -E '^((key|cert) [a-z-]+|module (bind|call)|sign|verify|..crypt|hmac) web( |$)')
t "every key command of the table has an example" is "${#examples[@]}" \
    "$(tr -d '\n' <"$here/cli/local.def" | grep -oP 'CLIENT\("(?!keyring |role |stc )((?!CLIENT|LOCAL).)*?"<keyring>[^"]*", +"[a-z]' | wc -l)"
for example in "${examples[@]}"; do
    read -ra words <<<"${example#* web}"
    t "${example%% web*} follows the rules for the variables" follows_rules "${example%% web*}" "${words[@]}"
done
e2e_finish
