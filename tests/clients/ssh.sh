#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# OpenSSH: logs in to a private sshd through PKCS11Provider and through ssh-agent, and signs user certificates with a
# CA key in the token.
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
t "an RSA key pair is generated" pair rsa:2048 rsa 01
t "a P-256 key pair is generated" pair EC:prime256v1 ec 02
# An askpass program answers ssh's PIN prompt from the PIN file.
printf '#!/bin/sh\ncat "%s"\n' "$PIN_FILE" >askpass && chmod 700 askpass
export SSH_ASKPASS=$WORK/askpass SSH_ASKPASS_REQUIRE=force
ssh-keygen -q -t ed25519 -N '' -f host
ssh-keygen -q -t ed25519 -N '' -f plain
keys() { within ssh-keygen -D "$MODULE" >keys.txt && grep -q '^ssh-rsa ' keys.txt && grep -q '^ecdsa-sha2-nistp256 ' keys.txt; }
t "ssh-keygen -D lists both keys" keys
grep '^ssh-rsa ' keys.txt >rsa.pub
grep '^ecdsa-' keys.txt >ec.pub
me=$(id -un)
mkdir -p /run/sshd 2>/dev/null
cat >sshd_config <<END
Port $PORT
ListenAddress 127.0.0.1
HostKey $WORK/host
PidFile $WORK/sshd.pid
AuthorizedKeysFile $WORK/authorized
TrustedUserCAKeys $WORK/ca.pub
UsePAM no
PasswordAuthentication no
KbdInteractiveAuthentication no
StrictModes no
PermitRootLogin prohibit-password
LogLevel VERBOSE
END
cp rsa.pub ca.pub
cat rsa.pub ec.pub >authorized
/usr/sbin/sshd -D -f "$WORK/sshd_config" -E "$WORK/sshd.log" </dev/null &
pids+=($!)
t "a private sshd starts" until_true listens "$PORT"
login() { within ssh -F none -p "$PORT" -o UserKnownHostsFile="$WORK/known" -o StrictHostKeyChecking=accept-new -o IdentityFile=none "$@" "$me@127.0.0.1" 'echo in' | grep -qx in; }
used() { tail -n 20 sshd.log | grep 'Accepted publickey' | tail -n 1 | tee /dev/stderr | grep -q "$1"; }
by() { # PUBLIC-KEY KIND
    login -o IdentityAgent=none -o PKCS11Provider="$MODULE" -o PubkeyAcceptedAlgorithms="$2" && used "$(ssh-keygen -lf "$1" | cut -d ' ' -f 2)"
}
t "ssh logs in with the RSA key" by rsa.pub rsa-sha2-512
t "ssh logs in with the EC key" by ec.pub ecdsa-sha2-nistp256
refuses() { : >authorized && ! login -o IdentityAgent=none -o PKCS11Provider="$MODULE"; }
t "ssh cannot log in with a key that is not in authorized_keys" refuses
cat rsa.pub ec.pub >authorized
ssh-agent -D -a "$WORK/agent" -P "$MODULE" >agent.log 2>&1 </dev/null &
pids+=($!)
export SSH_AUTH_SOCK=$WORK/agent
agent_up() { until_true test -S agent && within ssh-add -s "$MODULE"; }
t "ssh-agent loads the module" agent_up
agent_lists() { within ssh-add -L | tee /dev/stderr | grep -q '^ecdsa-'; }
t "ssh-agent lists the token's keys" agent_lists
# Either key is accepted, because the token decides which is offered first.
by_agent() { login -o IdentityAgent="$WORK/agent" && used "$(cat rsa.pub ec.pub | ssh-keygen -lf - | cut -d ' ' -f 2 | paste -sd '~' | sed 's/~/\\|/')"; }
t "ssh logs in through the agent" by_agent
t "ssh-add -T tests the EC key" within ssh-add -T ec.pub
sshsig() { # signs through the agent
    echo text >text && within ssh-keygen -Y sign -f ec.pub -n file text && echo "me $(cat ec.pub)" >signers &&
        ssh-keygen -Y verify -f signers -I me -n file -s text.sig <text
}
t "ssh-keygen -Y signs a file" sshsig
t "the CA's key signs a user certificate" within ssh-keygen -D "$MODULE" -s ca.pub -I someone -n "$me" -V +1h plain.pub
by_certificate() { : >authorized && login -o IdentityAgent=none -o IdentitiesOnly=yes -i "$WORK/plain" -o CertificateFile="$WORK/plain-cert.pub" && used 'CERT'; }
t "ssh logs in with the CA-signed user certificate" by_certificate
t "ssh-agent unloads the module" within ssh-add -e "$MODULE"
e2e_finish
