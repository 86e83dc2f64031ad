#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The ways out of a backup disk that is too small and of a wrong CO password, and the printed commands as a user runs them.
if [ -z "${OWN_MOUNTS:-}" ]; then
    if [ "$(id -u)" -ne 0 ] || ! unshare -m true 2>/dev/null || ! losetup -f >/dev/null 2>&1; then
        echo "skip setup mistakes: a small disk of its own takes root, a mount namespace and a loop device"
        exit 0
    fi
    OWN_MOUNTS=1 exec unshare -m --propagation private bash "$0" "$@"
fi
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/setup.sh
. "$here/tests/lib/setup.sh"
kit="the kit"
secrets=(--secrets "$kit/cluster.secrets")
host=(--backup-dir "$DIR/backups" --monitoring "[::1]:$((BASE + 5))")

# -- a small backup disk --
truncate -s 600M image && mkfs.ext4 -q -m 0 -E lazy_journal_init=1 image && mkdir backups && mount -o loop image backups || exit 1
fallocate -l "$(($(df -k --output=avail backups | tail -n 1) - 20 * 1024))K" backups/lost+found/filler || exit 1
under=(timeout 25)
create() { set_up m1 --kit "$kit" --resets yes --invites 1 "${host[@]}"; }
t "setup reports the small disk without waiting" refused_text 1 'are needed: free up space' create
t "a repeated setup reports the small disk" refused_text 1 'are needed: free up space' create
rm backups/lost+found/filler
t "it finishes once the disk has room" create
t "the schedule works" wait_ok 20 "its backup" eval 'is "$(field m1 backup_schedule status)" on'
t "a backup is taken" rk m1 backup create --out latest
under=()

# -- the printed commands --
remote_words() { # like ssh, the stand-in gives its joined arguments to a second shell
    bash -O failglob -c "ssh() { bash -O failglob -c \"echo \${*:10}\"; }; $(sed -n 's/^next  //p' m1.out)"
}
t "the host options survive both shells" is "$(remote_words)" "${host[*]}"
rk m1 app add web --key tls --kit "$kit" >printed
cp "$kit/keyrings/web.krco.pin" FILE
read -ra add < <(sed -n 's/^#   ringkeep app/app/p' printed)
read -ra protect < <(sed -n 's/^#   ringkeep key/key/p' printed)
t "the officer gets a client" rk m1 "${add[@]}" "${secrets[@]}"
echo broken >web/ringkeep.conf
t "the key is protected without the application's configuration" bash -c '. web/ringkeep.env && "$@"' - "$BUILD/ringkeep" "${protect[@]}"

# -- shares and secrets files --
ln -s "$kit/keyrings" link
rm "$kit/README.txt"
t "a link into a kit without instructions gets no shares" refused_text 2 'never hold shares' rk m1 backup key 2 a,b --out link/new "${secrets[@]}"
mkdir plain && cp "$kit/cluster.secrets" plain && echo notes >plain/README.txt
t "a plain secrets file may be beside the shares" rk m1 backup key 2 a,b --out plain --secrets plain/cluster.secrets
install -m 600 <(echo an-initial-password) initial
install -m 600 <(echo another-password) new
change() { rk m1 "$1" password "${secrets[@]}" --new-pin-file new >/dev/null; }
for role in co po auditor hsm; do
    t "$role password recalls the secrets file" refused_text 0 "put the new password into its line '${role/hsm/so}'" change "$role"
done
lose m1
umount backups

# -- a wrong CO password --
restore() { set_up m1 --kit "$kit" --restore latest --share shares/share-1.txt --share shares/share-2.txt; }
sed -i 's/^co = .*/co = another-password/' "$kit/cluster.secrets"
t "a restore reports the wrong password" refused_text 4 'did not accept the CO password' restore
t "a repeated restore reports the wrong password" refused_text 4 'did not accept the CO password' restore
t "the restored schedule takes a backup" wait_ok 20 "the backup" compgen -G 'm1/backup/*scheduled*.rkbackup'
stop_member m1
t "a restarted member points to the way out" refused_text 4 'repeat the command to finish the setup' restore
stop_member m1
rm -r m1/{store,raft,core}
cp m1/backup/*scheduled*.rkbackup latest
t "the emptied member is restored again" refused_text 4 'is restored and serves' restore
t "the PO resets the CO" rk m1 co reset "${secrets[@]}" --co-pin-file initial
t "setup does not finish before the password is proved" refused_text 4 'did not accept the CO password' restore
t "the CO chooses the kit's password" rk m1 co password --co-pin-file initial --new-pin-file new
invites() { set_up m1 --kit "$kit" --restore latest --share shares/share-1.txt --share shares/share-2.txt --invites 1 --po-pin-file initial; }
t "a wrong PO password is named with its file" refused_text 4 'the PO password was refused; it came from initial' invites
t "its advice does not point to the CO" eval '! invites 2>&1 | grep "CO password"'
t "setup then finishes" restore
stop_member m1
start_member m1
t "the restarted member is sealed" wait_ok 20 m1 member_is m1 sealed
t "the kit unseals it" rk m1 cluster unseal "${secrets[@]}"
e2e_finish
