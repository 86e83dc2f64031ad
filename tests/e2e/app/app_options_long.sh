#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `ringkeep app add`: mistakes, existing keyrings, prompts, and the other forms of its output.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
MEMBERS=1 t "a member is up" up
mkdir -m 777 shared && mkdir empty
while IFS='|' read -r code message line; do
    read -ra words <<<"$line"
    t "app add $line is refused" refused_text "$code" "$message" add "${words[@]}"
done <<'EOF'
2|letters and digits, with|../web
2|not by its id|web --keyring 00112233445566778899aabbccddeeff
2|key takes one label|web --key a --key b
2|type requires it|web --type rsa:2048
2|rsa|web --key a --type rsb
2|role is cu, lco or krco|web --role krso
2|program takes openssl|web --program emacs
2|choose a place in an existing directory|web --out a/b
2|a path must be printable text|web --kubernetes -
2|outside the application's directory|web --out empty --officer-file empty/../empty/pin2
2|a directory that others cannot write|web --out shared
2|holds other files, such as|web --out secrets
2|is not a Secret with this|web --kubernetes secrets/demo.pin
2|owner needs root, and the name|web --owner no-such-user
2|not one public key|web secrets/demo.pin
2|give the KRCO's password with|web --keyring demo
1|would hold the officer's password|web --keyring demo --officer-file secrets/demo.pin --pin-file secrets/demo.pin
6|registered with another key|demo-client
EOF
t "key holders are referred to the steps" refused_text 2 'key holders answer for one command' app add web --ped po
t "a missing CO password is noticed first" refused_text 2 co-pin-file app add web "${po[@]}"
t "none of this wrote anything" test ! -e web -a ! -e web.officer.pin -a ! -e demo-client
t "a wrong CO password stops the run" refused_text 4 'repeat the command to resume' app add web "${po[@]}" --co-pin-file "$(pin wrong)"
t "the wrong one of the two passwords is named" refused_text 4 'the CO password was refused; it came from .*wrong' \
    app add web "${po[@]}" --co-pin-file "$(pin wrong)"
t "it resumes, with passwords from descriptors" app add web --key tls --po-pin-fd 5 --co-pin-fd 6 5<"$(pin po)" 6<"$(pin co)"
t "another application's directory is refused" refused_text 2 'has the key of client web' add stranger --out web
t "another role is refused" refused_text 2 'is set up for the role' add web --role krco
t "another key type is refused" refused_text 6 'different type' add web --key tls --type rsa:2048
t "another password is refused" refused_text 2 'holds another password than' add web --pin-file "$(pin wrong)"
t "a wrong password of the shared role fails" refused 4 add api --keyring web --pin-file "$(pin wrong)"
t "the wrong password is not saved" test ! -e api/pin
(umask 077 && printf '%s\r\n' "$(cat web/pin)" | iconv -t UTF-16 >windows.pin)
t "the right one is taken from a Windows file" add api --keyring web --pin-file windows.pin
t "the password is saved as programs read it" cmp api/pin web/pin
sed -i 's/^role.*/role = user/' api/ringkeep.conf
t "an unknown role in the configuration is named" refused_text 2 'role must be cu, lco or krco' signs api web
sed -i '/^role/d; s/client]/Client]/; s/$/\r/' api/ringkeep.conf
t "an edited configuration gets its role" add api --keyring web
t "the edited configuration works" signs api web

prompts() { # prompts 'PROMPT,PROMPT' ARGUMENT...: at a terminal, app add asks for exactly these
    is "$(python3 - "$BUILD/ringkeep" --socket m1/ctl/admin.sock --pins secrets/cores app add "${@:2}" <<'EOF'
import contextlib, os, pty, re, sys
pid, terminal = pty.fork()
if pid == 0:
    os.execv(sys.argv[1], sys.argv[1:])
asked, text = [], ""
with contextlib.suppress(OSError):
    while True:
        text += os.read(terminal, 1).decode()
        if found := re.search(r"([A-Z]+) password: \Z", text):
            asked.append(found[1])
            os.write(terminal, open(f"secrets/{found[1].lower().replace('krco', 'demo')}.pin", "rb").read().strip() + b"\n")
print(",".join(asked) if os.waitpid(pid, 0)[1] == 0 else text)
EOF
)" "$1"
}
t "a new application takes two prompts" prompts PO,CO typed --key tls
t "an existing keyring asks for its officer" prompts KRCO,PO old --keyring demo --key tls
t "a typed officer password is not written" test ! -e demo.officer.pin
t "a role is given an initial password by hand" client role set demo lco --pin-file "$(pin demo)" --new-pin-file "$(pin wrong)"
t "it is not taken over" refused_text 4 'somebody else is setting up' add late --keyring demo --role lco --pin-file "$(pin wrong)"
t "a keyring is created by hand" admin m1 keyring create fresh "${co[@]}" --password-pin-file "$(pin demo)"
t "it needs its initial password" refused_text 2 'still has its initial password' add fresh
t "the initial password completes the keyring" add fresh --password-pin-file "$(pin demo)" --key tls --role lco
t "its LCO signs" signs fresh
t "an officer gets a client" add officer --keyring fresh --role krco
t "the officer destroys a key" as_app officer key destroy fresh tls

odd() {
    local keyring="it's \$(a); b%" key='"k" & é' out="a 'b' \$c;"
    lines_of odd --keyring "$keyring" --key "$key" --type rsa:2048 --out "$out" --policy strict=1 >line.sh &&
        foreign bash -e line.sh && hello_verifies "$out" "$keyring" "$key"
}
t "labels and paths stay text in the printed line" odd
secret_key() { lines_of data --key data --type aes:256 >line.sh && PATH=$BUILD:$PATH bash -e line.sh; }
t "a secret key gets a line that works for it" secret_key
own_key() {
    "$BUILD/ringkeep" client init far && add remote far/client.spki --key tls && [ ! -e remote/client.key ] &&
        cp remote/* far && signs far remote && runs '' app add remote far/client.spki --key tls
}
t "an application brings its own public key" own_key
mounted() {
    local name value
    add My_Pod --key tls --kubernetes pod.yaml && add My_Pod --kubernetes pod.yaml && mkdir mount && umask 077 || return
    while IFS=': "' read -r name _ value; do base64 -d <<<"$value" >"mount/$name" || return; done < <(sed '1,/^data:/d' pod.yaml)
    grep -x '  name: ringkeep-my-pod' pod.yaml && is "$(stat -c %a pod.yaml)" 600 && signs mount My_Pod
}
t "a Secret holds all that a pod needs" mounted
t "an application that shares a password gets a Secret" add api --keyring web --kubernetes api.yaml
t "the other application does not replace it" refused_text 2 'is not a Secret with this' add web --kubernetes api.yaml
printf -- '---\nkind: Deployment\n' >>pod.yaml
t "an extended manifest is kept" refused_text 2 'or was edited' add My_Pod --kubernetes pod.yaml
t "a client is registered by hand" admin m1 client register legacy --out legacy "${po[@]}"
t "its role is not changed by default" refused_text 2 'a client that logs in as the KRCO' add legacy
if [ "$(id -u)" -eq 0 ]; then
    ln -s empty planted && chown -h nobody planted
    for place in planted planted/ planted/below; do
        t "--out $place is not followed" refused_text 2 'is a symbolic link of another user' app add linked --owner nobody --out "$place"
    done
    t "a transit application does not follow the link" refused_text 2 'is a symbolic link of another user' "$BUILD/ringkeep" app add linked --transit --owner nobody --out planted/
    chown nobody web/pin
    t "an interrupted handover resumes" add web --owner nobody
    t "all files have the new owner" prints_nothing find web ! -user nobody
    t "a repeat sends no password through them" refused_text 0 'was handed over, so no password' add web --owner nobody
    t "no step is taken in a directory of another user" refused_text 1 'who could intercept passwords' add web --keyring other
fi
start_empty 1
t "the member is emptied" wait_ok 20 "its core" member_is m1 uninitialised
t "no cluster is created" refused_text 7 'does not serve a cluster' add lone
locked_out() { flock 7 && refused_text 3 'is still locked' add blocked; } 7<.
t "the wait for a locked directory ends" locked_out
e2e_finish
