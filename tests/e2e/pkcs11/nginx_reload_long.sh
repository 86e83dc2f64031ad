#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# nginx, configured as `app add` prints, recovers from a reload while logins fail, and can replace its master process.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/app.sh
. "$here/tests/lib/app.sh"
if [ "$(id -u)" -ne 0 ] || ! hash nginx 2>/dev/null; then
    skip "nginx recovers from a reload" "this needs root, and the packages of deploy/install.sh clients"
    e2e_finish
fi
export WORKERS=1 PATH=$BUILD:$PATH
t "three members are up" up
chmod 755 "$DIR"
port=$((BASE + 80))
lines_of web --key tls --program nginx --owner www-data --policy max_failed=2 >nginx.lines
cat >nginx.conf <<END
$(sed -n '/^# Put/,/^# Add/p' nginx.lines)
user www-data; pid $DIR/nginx.pid; error_log $DIR/nginx.log; events {}
http { access_log off; $(printf "%s_temp_path $DIR/temp; " client_body proxy fastcgi uwsgi scgi)
server { listen 127.0.0.1:$port ssl; return 200 served;
$(sed -n '/^# Add/,$p' nginx.lines)
} }
END
t "the certificate is created" foreign bash -ec "$(sed '/^# Put/,$d' nginx.lines)"
is_gone() { ! ps -o stat= -p "$1" | grep -v Z; }
worker() { pgrep -P "$(cat nginx.pid)"; }
stop() { local master; master=$(cat nginx.pid) && kill "$master" && wait_ok 90 "nginx's exit" is_gone "$master"; }
with_nginx() {
    trap 'cat nginx.log; stop' EXIT
    : >nginx.log
    foreign bash -ec "$(grep ^export nginx.lines); $(command -v nginx) -c $DIR/nginx.conf -e $DIR/nginx.log" >>nginx.log 2>&1 &&
        wait_ok 20 "a worker" worker && "$@"
}
answers() { is "$(curl -sS --noproxy '*' -m 150 --cacert web.pem --resolve "web:$port:127.0.0.1" "https://web:$port")" served; }
is_prompt() { admin m1 --json keyring roles web | jq -e 'all(.rows[]; .wait_s == 0)'; }
reload() { local old; old=$(worker) && kill -HUP "$(cat nginx.pid)" && wait_ok 20 "a reload" is_gone "$old"; }

# Neither the master, which has forked to become a daemon, nor the worker has logged in when the trouble begins.
recovers() { # recovers BEGIN END
    local old
    reload_ended() { grep emerg nginx.log || is_gone "$old"; }
    old=$(worker) && "$1" && kill -HUP "$(cat nginx.pid)" && ! answers && wait_ok 150 "the reload's end" reload_ended &&
        "$2" && wait_ok 60 "the end of the delay" is_prompt && answers && reload && answers && reload && answers
}
guess() { refused_text 4 'wrong password' "$BUILD/ringkeep" --config web/ringkeep.conf --pin-file "$(pin demo)" key list web; }
delay() { for _ in 1 2 3 4; do wait_ok 20 "the end of the delay" is_prompt && guess || return; done; }
after_reload() { reload && "$@"; } # the master has then logged in
stop_two() { stop_member m2 && stop_member m3; }
stop_all() { stop_two && stop_member m1; }
replaces_master() {
    local old
    old=$(cat nginx.pid) && kill -USR2 "$old" && wait_ok 20 "a new master" test -s nginx.pid.oldbin -a -s nginx.pid &&
        kill -QUIT "$old" && wait_ok 20 "the old one's exit" is_gone "$old" && answers
}
t "SIGUSR2 starts a new master" with_nginx replaces_master
t "nginx recovers from its first reload during a login delay" with_nginx recovers delay true
t "nginx recovers from a later reload during a login delay" with_nginx after_reload recovers delay true
t "nginx recovers from a later reload without a quorum" with_nginx after_reload recovers stop_two up
t "nginx recovers from a reload while the cluster is down" with_nginx recovers stop_all up
e2e_finish
