#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Checks that the role in examples/ansible sets up a three-member cluster and changes nothing on a second run. Local
# directories stand in for the three machines.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
command -v ansible-playbook >/dev/null || { skip "a cluster by Ansible" "there is no ansible-playbook here"; e2e_finish; }
export HOME=$DIR/home PATH=$BUILD:$PATH ANSIBLE_NOCOLOR=1 ANSIBLE_LOCALHOST_WARNING=0
mkdir -p "$DIR/home" "$DIR/play"
chmod 711 "$DIR"
cp -r "$here/examples/ansible/." "$DIR/play"
{
    echo "[ringkeep]"
    for i in 1 2 3; do
        echo "m$i ansible_connection=local ringkeep_dir=$DIR/m$i ringkeep_address=127.0.0.1:$((1792 + BASE + 10 * (i - 1)))"
    done
} >"$DIR/play/hosts.ini"
# Stands in for systemd: starts the member once its configuration exists.
starter() {
    for _ in $(seq 3000); do
        [ ! -e "$DIR/$1/ringkeepd.conf" ] || { start_member "$1"; return; }
        sleep 0.1
    done
}
for m in m1 m2 m3; do starter $m & done
play() { (cd "$DIR/play" && ansible-playbook -i hosts.ini cluster.yml); }
t "the Ansible role sets up three members" play
cluster_formed() { [ "$(admin m1 --json member list | json 'len(d["rows"])')" -eq 3 ] && for m in m1 m2 m3; do member_is $m authorized || return 1; done; }
t "the three members are authorized and form one cluster" cluster_formed
again() { play | tee /dev/stderr | grep -c 'changed=0 .*unreachable=0 .*failed=0' | grep -qx 3; }
t "a second run of the playbook changes nothing" again
hidden() { [ "$(stat -c %a "$DIR"/play/secrets/*.pin | sort -u)" = 600 ] && ! ls -d "$DIR"/home/.ansible/tmp/*/ /tmp/ansible.*/so 2>/dev/null; }
t "password files have mode 600, and Ansible leaves no temporary copies" hidden
e2e_finish
