#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The documented and the hidden forms of commands, `show`, shortened ids, and completion in real shells.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
MEMBERS=1 t "a member is up" up
cd "$DIR" || exit 1
user() { client "$@" --pin-file "$(pin demo)"; }
po() { admin m1 "$@" --po-pin-file "$(pin po)"; }
co() { admin m1 "$@" --co-pin-file "$(pin co)"; }
says() { refused_text 0 "$@"; }

# -- names --
t "key create with a name makes a named key" says version user key create demo orders
t "key create with --label makes a plain key pair" says "private key +tls" user key create demo --label tls
t "--keyring stands for a required keyring" says orders user key show --keyring demo orders
t "an administrator needs no client for policy list --keyring" says strict admin m1 policy list --keyring demo
if [ -e /run/ringkeep/admin.sock ] || [ -e /var/lib/ringkeep/ctl/admin.sock ]; then
    skip "a client needs no member for keyring roles" "this machine has a member"
else
    t "a client needs no member for keyring roles" says "krco +ready" client keyring roles demo
fi
in_shell() { admin m1 shell <<<"$1"; }
t "the shell takes a command of three words" says "^phase" in_shell "smk rollover status"
t "the shell takes a familiar word" says "^m1 " in_shell "mem ls"

# -- show --
shown() { admin m1 --json "$1" show "$2" | json "$3"; }
t "keyring show has the state and the clients" is "$(shown keyring demo 'd["state"], d["rows"][0]["name"]')" "('active', 'demo-client')"
t "client show has the state and the keyrings" is "$(shown client demo-client 'd["state"], d["rows"][0]["label"]')" "('registered', 'demo')"
t "member show has the state and the role" is "$(shown member m1 'd["state"], d["role"]')" "('authorized', 'leader')"
for kind in keyring client member; do t "$kind show refuses an unknown name" refused_text 5 "see ringkeep $kind list" admin m1 $kind show nobody; done

# -- shortened ids --
keyring=$(shown keyring demo 'd["keyring"]')
object=$(user --json key show demo tls | json 'd["object"][:16]')
t "a member takes a shortened keyring id" says "^label +demo" admin m1 keyring show "${keyring:0:17}"
t "fewer than 16 digits select nothing" refused 5 admin m1 keyring show "${keyring:0:15}"
t "a member takes a shortened client id" says "^name +demo-client" admin m1 client show "$(shown client demo-client 'd["client"][:16]')"
t "a client takes shortened ids in either case" says tls user key show "${keyring:0:16}" "${object^^}"
t "key delete selects only the object with a shortened id" says "^would destroy private key ${object}[^,]*$" user key delete demo "$object" --dry-run
t "an approval rule takes a shortened object id" says "${object}[0-9a-f]{16}" \
    po approval rule key 1 "alice=SHA256:$(printf 'A%.0s' {1..43})" --keyring demo --key "$object"
t "a second keyring is created" co keyring create spare --password-pin-file "$(pin demo)"
spare=$(shown keyring spare 'd["keyring"][:16]')
t "a keyring is deleted by its shortened id" co keyring delete "$spare" delete
t "it is recovered by that id, under a label that a shell would expand" says "^label +my " co keyring undelete "$spare" --label 'my $(date) keys'

# -- completion; zsh and fish take longer to start --
for shell in bash ${FULL:+zsh fish}; do
    command -v "$shell" >/dev/null || { skip "completion in $shell" "it is not installed: deploy/install.sh shells"; continue; }
    t "Tab completes commands, options, files and names in $shell" "$here/tests/e2e/cli/cli_completion.py" "$shell" "$BUILD/ringkeep"
done
t "completion offers no names through --via" prints_nothing "$BUILD/ringkeep" __complete "ringkeep --via 'touch started' keyring show "
t "completion does not start the command of --via" test ! -e started
t "whoami gives the caller's role" refused_text 0 '^role +all$' admin m1 whoami
e2e_finish
