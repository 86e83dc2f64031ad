#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A client outlasts idle days, root's use of its directory, lost privileges, an outage and its certificate.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/unattended.sh
. "$here/tests/lib/unattended.sh"
MEMBERS=1 WORKERS=1 t "a cluster of one is up" up
t "a key is generated" make_key k
signs() { "${@:2}" ./ringkeep --config "$1/ringkeep.conf" --pin-file demo.pin sign demo k --in /etc/passwd >/dev/null; }
install -m 640 -g nogroup "$(pin demo)" demo.pin

# -- logins --
t "by default, an idle login ends" lives load login sign 'pass 13' logged_out
set_relogin client/ringkeep.conf
one_more_login() {
    RINGKEEP_DEBUG=1 lives load login make_session_key 'pass 64' sign use_session_key logout logged_out 2>debug ||
        { cat debug && return 1; }
    is "$(grep -c ' LOGIN at' -i debug)" 2
}
t "with relogin, many threads cause one login, and keep their handles and session keys" one_more_login
t "a forked worker signs after chroot and setuid, also after idle days" \
    lives load login fork chroot setuid load login sign 'pass 13' find sign

# -- the directory's owner --
chown -R nobody: client
all_owned() { prints_nothing find "${1:-client}/" ! -user nobody; }
t "a recovery key is made" admin m1 backup key 1 alice --out shares --po-pin-file "$(pin po)"
t "root's login updates login.state" repeat_until 20 "the new pins" has_pinned_recovery_key signs client
t "root renews the certificate" client client renew
t "every file still belongs to the directory's owner" all_owned
t "the owner still signs" signs client as_nobody
t "doctor checks as the owner" refused_text 0 'checking as user 65534' client client doctor
t "doctor says so if it cannot change its user" refused_text 0 'cannot check as user' setpriv --bounding-set -setuid ./ringkeep client doctor
chown root client/login.state
t "doctor finds a file that only root can read" refused_text 70 'chown -R' client client doctor
chown nobody client/login.state
register() { admin m1 client register "$1" --out "$2" --po-pin-file "$(pin po)"; }
mkdir guarded && echo kept >guarded/file && install -d -o nobody planted
for name in login.state client.spki ca.crt; do as_nobody ln -s ../guarded/file "planted/$name"; done
as_nobody ln -s ../guarded planted/inner && ln -s planted linked
t "root registers a client through its own link, among the owner's links" register planted linked
t "the new files belong to the owner" all_owned planted
t "the owner's link to a foreign directory is refused" refused_text 70 "another user's symbolic link" register inner planted/inner
t "no link's target was touched" is "$(find guarded -type f -printf '%u ' -exec cat {} +)" 'root kept'

# -- messages --
t "a user without access is told which directory denies it" refused_text 2 'runs as user 1, but .*/client belongs to user 65534' \
    setpriv --reuid 1 ./ringkeep slots
t "a privileged program is told why RINGKEEP_CONF is ignored" refused_text 2 'RINGKEEP_CONF is ignored, because' \
    setpriv --egid 1 --keep-groups ./ringkeep slots

# -- an outage, with a directory like a Kubernetes Secret --
mkdir secret && cp -r client secret/..1 && ln -s ..1 secret/..data && (cd secret && ln -s ..data/* .) && mount --bind -o ro secret secret
trap 'umount "$DIR/secret"; e2e_end' EXIT
stop_member m1
up_soon() { MEMBERS=1 WORKERS=1 up >up.log 2>&1 & }
mkdir modules && echo "module: $MODULE" >modules/ringkeep.module && echo 'module: /usr/lib/softhsm/libsofthsm2.so' >modules/other.module
echo "directories.tokendir = $DIR/empty" >softhsm.conf
proxy_lists() { SOFTHSM2_CONF=softhsm.conf timeout 8 pkcs11-tool --module /usr/lib/*/p11-kit-proxy.so -L | grep SoftHSM; }
mount --bind modules /usr/share/p11-kit/modules
t "p11-kit keeps its other tokens in an outage" proxy_lists
RINGKEEP_CONF=$DIR/planted/ringkeep.conf t "p11-kit keeps its other tokens for a client that has never connected" proxy_lists
RINGKEEP_CONF=$DIR/secret/ringkeep.conf t "the module loads within 2 s, and its login waits for the cluster" \
    lives load_promptly up_soon login sign

# -- the certificate --
lasts() { openssl x509 -in "$1/client.crt" -checkend $(($2 * 86400)); }
t "an application that was idle for two years renews its certificate" lives load login 'pass 17520' sign 'lasts client 820'
t "the renewed certificate belongs to the owner" all_owned
admin m1 client revoke planted --po-pin-file "$(pin po)" >/dev/null
t "the read-only copy still signs" signs secret
t "client renew fails there" refused_text 70 'cannot write' ./ringkeep --config secret/ringkeep.conf client renew
pass 1800
t "status warns of that copy's end, although another was renewed" wait_ok 20 "the warning" status_has m1 "use 'ringkeep client renew'"
t "the checklist finds the expiring certificate" refused_text 8 '^    client certificates expire within 30 days .1 in all' admin m1 status --production
pass 1800
t "the writable copy renews again after the other's end" lives load login sign 'lasts client 820'
t "the warning ends" wait_ok 20 "the end of the warning" status_lacks m1 "use 'ringkeep client renew'"
e2e_finish
