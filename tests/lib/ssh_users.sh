# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Starts a real sshd on loopback, with private users, groups and /run, for scripts that test SSH users. Source this
# file and call ssh_users_alone before sourcing e2e.sh; the other functions need e2e.sh.
# shellcheck disable=SC2154 # e2e.sh sets here
ssh_users_alone() { # SCRIPT ARGUMENT...: re-executes the script in a private mount namespace
    if [ "$(id -u)" -eq 0 ] && [ -z "${OWN_MOUNTS:-}" ]; then
        OWN_MOUNTS=1 exec unshare -m --propagation private "$@"
    fi
}
# Prints why SSH accounts cannot be tested here, or nothing if they can.
ssh_users_missing() {
    if [ "$(id -u)" -ne 0 ]; then
        echo "only root can make users"
    elif [ ! -x /usr/sbin/sshd ] || [ ! -d /var/lib/extrausers ]; then
        echo "openssh-server or libnss-extrausers is missing"
    elif [[ $BUILD == */asan ]]; then
        echo "sshd starts the shell without the sanitizer's options"
    fi
}
ssh_users_end() { # the EXIT trap to use instead of e2e_end
    [ ! -s "$DIR/sshd.pid" ] || kill "$(cat "$DIR/sshd.pid")" 2>/dev/null
    e2e_end
}
ssh_users_machine() {
    mkdir -p "$DIR/own/bin" "$DIR/own/users" && chmod 711 "$DIR" "$DIR/own" "$DIR/own/bin" &&
        install -m 755 "$BUILD/ringkeep" "$DIR/own/bin/ringkeep-shell" &&
        sed 's/^passwd:.*/passwd: files extrausers/' /etc/nsswitch.conf >"$DIR/own/nsswitch.conf" &&
        { cat /etc/group; echo "ringkeep-people:x:79999:"; } >"$DIR/own/group" &&
        mount --bind "$DIR/own/nsswitch.conf" /etc/nsswitch.conf && mount --bind "$DIR/own/group" /etc/group &&
        mount --bind "$DIR/own/users" /var/lib/extrausers && mount -t tmpfs -o mode=755 tmpfs /run &&
        install -D -m 755 "$BUILD/ringkeep" /run/libexec/ringkeep/ringkeep-shell && # sshd runs nothing below /tmp
        mkdir -p /run/sshd /run/ringkeep && ln -s "$DIR/m1/ctl/people.sock" /run/ringkeep/people.sock &&
        chmod 755 "$DIR/own/users"
}
ssh_users_noted() { grep -q "^account $1 " "$DIR/m1/ctl/people"; } # the daemon's user list has this account
ssh_users_users() { "$BUILD/ringkeep-people" "$DIR/m1/ctl/people" "$DIR/own/bin/ringkeep-shell"; }
ssh_users_sshd() { # PORT NAME...: generates a key for each NAME, and starts sshd
    local who port=$1
    shift
    ssh-keygen -q -t ed25519 -N '' -f "$DIR/own/host"
    for who; do ssh-keygen -q -t ed25519 -N '' -C "$who@desk" -f "$DIR/own/$who"; done
    { printf 'ListenAddress 127.0.0.1:%s\nHostKey %s\nPidFile %s\nUsePAM yes\n' "$port" "$DIR/own/host" "$DIR/sshd.pid"
      # From OpenSSH 9.8, a few refused logins make sshd drop all connections from their address.
      if /usr/sbin/sshd -T -f /dev/null -h "$DIR/own/host" | grep -q '^persourcepenalties '; then echo "PerSourcePenaltyExemptList 127.0.0.1"; fi
      echo "${SSHD_GLOBAL:-}"
      sed 's|/usr/libexec/|/run/libexec/|' "$here/deploy/package/ringkeep-people.sshd.conf"; } >"$DIR/own/sshd_config"
    cat >"$DIR/ssh" <<END
#!/bin/sh
exec /usr/bin/ssh -F none -p $port -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=$DIR/own/known -o LogLevel=ERROR -i \${KEY:-$DIR/own/$1} \${SHARED:+-S \$SHARED} "\$@"
END
    chmod 755 "$DIR/ssh"
    mkdir -p "$DIR/desk" && ln -s ../ssh "$DIR/desk/ssh"
    /usr/sbin/sshd -f "$DIR/own/sshd_config" -E "$DIR/sshd.log"
}
ssh_users_desk() { # ACCOUNT COMMAND...: runs the CLI over SSH, as from the user's workstation
    KEY=$DIR/own/$1 PATH=$DIR/desk:$PATH "$BUILD/ringkeep" --member "$1@127.0.0.1" --pins "$DIR/own/cores" "${@:2}"
}
