#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests `ringkeep setup` without a service manager: setup from options alone, an MTK stored elsewhere, and a second
# member. Also checks the launcher's notifications to a service manager. systemd_service.sh covers the same under
# systemd.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
chmod 711 "$DIR"
export HOME=$DIR/home
mkdir -p "$DIR/secrets" "$HOME"
for p in so po co; do (umask 077 && echo "password of $p" >"$DIR/secrets/$p.pin"); done
setup() { # setup m1 PORT OPTIONS..
    local m=$1 port=$2
    shift 2
    "$BUILD/ringkeep" setup "$m" "$@" --dir "$DIR/$m" --address "127.0.0.1:$port" --so-pin-file "$(pin so)" --json </dev/null
}
by_hand() { # by_hand setup MEMBER ARG...: starts the member manually once setup asks for that
    local code asks
    : >"$DIR/advice"
    "$@" >"$DIR/answer" 2>"$DIR/advice" &
    asks=$!
    wait_ok 20 "its advice" grep -q 'ringkeep-run --dir' "$DIR/advice" && start_member "$2" --mtk "$DIR/$2.mtk" || return 1
    wait "$asks"
    code=$?
    cat "$DIR/advice" "$DIR/answer"
    return "$code"
}
first() {
    by_hand setup m1 $((BASE + 1)) --mtk "$DIR/m1.mtk" --cluster trial --policy 15=1 --invites 2 --po-pin-file "$(pin po)" --co-pin-file "$(pin co)" \
        --domain-out "$(pin domain)"
}
t "setup makes a cluster with the first member" first
shows_choices() { is "$(member_field m1 state)" authorized && admin m1 status --verbose | grep -E '^mtk +elsewhere' && admin m1 policy list | grep -E '^15 .* (1|on)( |$)'; }
t "setup applied the requested policy and MTK location" shows_choices
token=$(json 'd["tokens"][0]' <"$DIR/answer") another=$(json 'd["tokens"][1]' <"$DIR/answer")
second() { by_hand setup m2 $((BASE + 11)) "$token" --mtk "$DIR/m2.mtk" --domain-pin-file "$(pin domain)"; }
t "a policy that contradicts the invite is refused" refused_text 1 "contradict the cluster's \(15=1\)" setup m2 $((BASE + 11)) "$token" --policy 15=0
t "setup refuses an out-of-range policy value" refused_text 1 "cannot be set to 7" setup m2 $((BASE + 11)) "$token" --policy 15=7
t "setup refuses a truncated invite token" refused_text 4 "the token is incomplete or mistyped" setup m2 $((BASE + 11)) "${token%????????}"
t "a refused setup creates no directory" test ! -e "$DIR/m2"
t "a second member joins with the invite" second
same_policies() { is "$(admin m2 --json policy list)" "$(admin m1 --json policy list)"; }
t "the new member has the cluster's policies" same_policies
both() { [ "$(admin m1 --json member list | json 'len(d["rows"])')" -eq 2 ]; }
t "the cluster lists two members" both
(umask 077 && echo "another password" >"$(pin reset)")
t "policy 15 lets the PO reset the CO" admin m1 co reset --po-pin-file "$(pin po)" --co-pin-file "$(pin reset)"
t "the CO's forgotten password is refused" refused 4 admin m1 cluster unseal --co-pin-file "$(pin co)"
t "the CO logs in with the reset password" admin m1 co password --co-pin-file "$(pin reset)" --new-pin-file "$(pin co)"

# -- a cloned machine that kept the original's member name --
mkdir "$DIR/m3"
third() { "$BUILD/ringkeep" setup "$1" "$another" --dir "$DIR/m3" --address "127.0.0.1:$((BASE + 21))" --mtk "beside the data" --policy 15=1 --so-pin-file "$(pin so)" --domain-pin-file "$(pin domain)" </dev/null; }
copied() {
    printf '[member]\nname = m1\nclient = 127.0.0.1:%d\npeer = 127.0.0.1:%d\nadmin = 127.0.0.1:%d\n' $((BASE + 21)) $((BASE + 22)) $((BASE + 24)) >"$DIR/m3/ringkeepd.conf"
    start_member m3 && wait_ok 30 "m3" member_is m3 uninitialised
}
t "a third member starts with the name of the first" copied
so=(--so-pin-file "$(pin so)")
t "the third core is initialized without policy 15" admin m3 init m3 "${so[@]}"
t "member join refuses a core whose policy 15 differs" refused_text 1 "correcting them after the join could destroy its keys.*policy set --policy 15=1" \
    admin m3 member join "$another" "${so[@]}" --domain-pin-file "$(pin domain)"
t "policy 15 is set as the error suggests" admin m3 policy set --policy 15=1,33=50 "${so[@]}"
t "setup refuses a member name that is already in use" refused_text 6 "another member has this name" third m1
t "setup points to the configuration file with the conflicting name" refused_text 6 "m3/ringkeepd.conf says that this member is 'm1' at " third m3
renamed() { sed -i 's/^name = m1$/name = m3/' "$DIR/m3/ringkeepd.conf" && stop_member m3 && start_member m3 && wait_ok 30 "m3" member_is m3 initialised && third m3; }
t "the renamed member joins, and setup names the policy that still differs" refused_text 0 "to match them, run: ringkeep policy set --policy 33=" renamed

# -- the files of the service -------------------------------------------------------------------
if [ "$(id -u)" -eq 0 ]; then
    mkdir -p "$DIR"/machine/{etc/systemd/system,lib/{medium,ringkeep/core}}
    cp /etc/{passwd,group} "$DIR/machine/etc"
    # Runs a command in a mount namespace with its own /etc and /var/lib, and no service manager.
    # shellcheck disable=SC2016
    machine=(unshare -m sh -c 'mount --bind "$0/lib" /var/lib && mount --bind "$0/etc" /etc && mount -t tmpfs none /run && exec "$@" </dev/null' "$DIR/machine")
    service=("${machine[@]}" "$BUILD/ringkeep" setup --address 192.0.2.1 --cluster x --mtk /var/lib/medium/mtk --policy "15=1" --invites 0)
    core=$DIR/machine/lib/ringkeep/core medium=$DIR/machine/lib/medium
    echo data >"$core/state.0"
    t "setup creates no new MTK for a core that already has data" refused_text 6 "the core has data, but its MTK file /var/lib/medium/mtk" "${service[@]}" m1
    echo key >"$core/mtk"
    t "setup refuses another MTK path while the MTK is beside the data" refused_text 6 "the core already has an MTK" "${service[@]}" m1
    mv "$core/mtk" "$medium/mtk"
    moved() {
        : >"$DIR/advice"
        "${service[@]}" m1 2>"$DIR/advice" &
        wait_ok 20 "its advice" grep -q 'ringkeep-run --dir' "$DIR/advice"
        local code=$?
        kill $! # setup is waiting for the member to start
        cat "$DIR/advice"
        return "$code"
    }
    t "setup continues once the MTK has been moved" moved
    drop_in() { grep -x 'Environment="MTK=--mtk /var/lib/medium/mtk"' "$DIR/machine/etc/systemd/system/ringkeep.service.d/mtk.conf" && is "$(cat "$medium/mtk")" key; }
    t "setup writes the MTK path into a systemd drop-in" drop_in
    t "setup refuses a name that differs from the configured one" refused_text 6 "says that this member is 'm1'" "${service[@]}" m2
else
    skip "the service's files" "they are root's"
fi

# -- a service manager ----------------------------------------------------------------------
t "the first member stops" stop_member m1
python3 -c '
import socket, sys
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind(sys.argv[1])
while True:
    print(s.recv(4096).decode(), flush=True)' "$DIR/manager" >"$DIR/told" &
listener=$!
wait_ok 10 "a manager" test -S "$DIR/manager"
hears() { wait_ok 30 "$1" grep -qx "$1" "$DIR/told"; }
NOTIFY_SOCKET=$DIR/manager start_member m1 --mtk "$DIR/m1.mtk"
serves() { hears READY=1 && admin m1 status; }
t "the launcher sends READY=1 to the service manager" serves
stops() { stop_member m1 && hears STOPPING=1; }
t "the launcher sends STOPPING=1 to the service manager" stops
ends() {
    NOTIFY_SOCKET=$DIR/manager timeout 60 "$BUILD/ringkeep-run" --dir "$DIR/m1" --bin "$BIN" --mtk "$DIR/m1.mtk" $SWAP_OPTION
    is $? 2 && hears "STATUS=ringkeepd was not restarted: see its log"
}
cp "$DIR/m1/ringkeepd.conf" "$DIR/right.conf"
echo nonsense >>"$DIR/m1/ringkeepd.conf"
t "an invalid daemon configuration makes the launcher exit with 2" ends
sed 's/= 127.0.0.1:/= local..host:/' "$DIR/right.conf" >"$DIR/m1/ringkeepd.conf"
t "a malformed host name in the configuration makes the launcher exit with 2" ends
kill "$listener"

# -- the generated manual page --
page() { "$BUILD/ringkeep" manual >"$DIR/page.1" && grep -q '^.B member invite' "$DIR/page.1" && ! grep -nE '@[A-Z]+@' "$DIR/page.1"; }
t "the manual page lists the commands" page
e2e_finish
