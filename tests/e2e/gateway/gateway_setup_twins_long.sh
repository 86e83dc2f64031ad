#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Several gateways from one kit: their CA, `setup --ssh`, corrected addresses, and what `check` tries. A mount namespace
# has the test's own host names and /dev/shm.
if [ -z "${OWN_MOUNTS:-}" ]; then
    if [ "$(id -u)" -ne 0 ] || ! unshare -m true 2>/dev/null; then
        echo "skip several gateways: needs root and namespaces"
        exit 0
    fi
    OWN_MOUNTS=1 exec unshare -m --propagation private bash "$0" "$@"
fi
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/gateway.sh
. "$here/tests/lib/gateway.sh"
MEMBERS=1 t "a cluster is up" up
cd "$DIR" || exit 1
printf '%s\n' '127.0.0.1 localhost' '127.0.0.2 both.test' '127.0.0.3 both.test' '127.0.0.1 first.test second.test' >hosts
echo 'hosts: files' >nsswitch.conf && echo 'multi on' >host.conf && mkdir -p shm bin
for file in hosts nsswitch.conf host.conf; do [ ! -e "/etc/$file" ] || mount --bind "$file" "/etc/$file" || exit 1; done
[[ $DIR == /dev/shm/* ]] || mount --bind shm /dev/shm || exit 1
port=$((BASE + 1797))
cluster_id=$(admin m1 --json status | json 'd["cluster_id"]')
new_kit() { # new_kit DIRECTORY [CLUSTER_ID]
    mkdir -m 700 "$1" && echo "Ringkeep recovery kit of 'ringkeep' (${2:-$cluster_id})" >"$1/README.txt" &&
        (umask 077 && for role in po co; do echo "$role = $(<"$(pin $role)")"; done >"$1/cluster.secrets")
}
setup() { gateway "$1" setup --name "$1" --socket "$DIR/m1/ctl/admin.sock" --pins "$DIR/secrets/cores" "${@:2}" </dev/null; }
app() { "$BUILD/ringkeep" app add "$2" --transit --gateway "$1/gateway.conf"; } # app GATEWAY NAME
encrypts() { # encrypts APPLICATION HOST:PORT
    curl -sS -m 60 --noproxy '*' --fail-with-body --cacert "$1/ca.crt" -H "@$1/header" -d '{"plaintext": "aGk="}' "https://$2/v1/transit/encrypt/$1"
}
certify() { openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "$@" 2>/dev/null; }
quietly() { "$@" >said 2>&1 && cat said && no_match -i 'warn' said; }
lose_gateway() { gateway_stop "$1" && rm -r "$1"; }
new_kit kit

# -- mistakes in the options --
t "an address of another machine is refused" refused_text 2 'not an address of this machine' setup gateway --kit kit --address 192.0.2.9
t "a name for health checks is refused" refused_text 2 'expected IP:PORT' setup gateway --kit kit --monitoring "first.test:$port"
t "one port for both listeners is refused" refused_text 2 'another --monitoring' \
    setup gateway --kit kit --address "127.0.0.1:$port" --monitoring "127.0.0.1:$port"
t "the refusals have written nothing" prints_nothing find . -path './gateway*' -o -path './kit/gateway*'
t "a name that does not resolve gets a warning" refused_text 0 'frist.test does not resolve' setup gateway --kit kit --address "frist.test:$port"
t "only the kit has the CA's key" is "$(find . -name gateway-ca.key -printf '%p %m')" "./kit/gateway-ca.key 600"
t "the certificate passes strict verification" openssl verify -x509_strict -purpose sslserver -CAfile gateway/ca.crt gateway/tls.crt
t "check says that it could not try the name" refused_text 0 'could not try https://frist.test' gateway gateway check
printf '# my remark\r\n' >>gateway/gateway.conf
t "a correction without the CA is refused" refused_text 2 'the --kit that has its CA' setup gateway --address "first.test:$port"
pid=$(gateway_pid gateway)
t "a repeated setup corrects the name" quietly setup gateway --kit kit --address "first.test:$port"
t "that needs no restart" is "$(gateway_pid gateway)" "$pid"
t "it keeps the other lines" grep -x '# my remark' gateway/gateway.conf
t "an application is added without a warning" quietly app gateway shop
t "it reaches the corrected address" encrypts shop "$(sed 's,https://,,' shop/address)"
t "the name is changed later" setup gateway --kit kit --address "second.test:$port"
for name in first second; do t "the unchanged application reaches $name.test" encrypts shop "$name.test:$port"; done
t "a busy port is refused" refused_text 2 'in use' setup gateway --kit kit --address "second.test:$((BASE + 1792))"
t "the port is changed later" refused_text 0 'may need the new one' setup gateway --kit kit --address "second.test:$((port + 1))"
t "the restarted gateway serves there" encrypts shop "second.test:$((port + 1))"
t "the old port is closed" refused 7 encrypts shop "second.test:$port"
t "the monitoring address is changed" setup gateway --monitoring "127.0.0.1:$((port + 3))"
t "health checks are answered there" curl -fsS --noproxy '*' "http://127.0.0.1:$((port + 3))/ready"

# -- two gateways with one name; each has its own loopback address in place of a machine --
install /dev/stdin bin/ssh <<END
#!/bin/sh
# Runs the command as sshd would, where the kit is not mounted.
echo "A login script's greeting"
PATH=$BUILD:\$PATH exec unshare -m sh -c "mount -t tmpfs none '$DIR/kit' && \$4"
END
over_ssh() { PATH=$DIR/bin:$PATH setup "$@" --kit kit --ssh m2; }
place() { sed -i "s/^listen = 0.0.0.0:/listen = $2:/" "$1/gateway.conf"; }
both=both.test:$((port + 1))
t "the first gateway gets the common name" setup gateway --kit kit --address "$both"
gateway_stop gateway && place gateway 127.0.0.2
t "it starts at its own address" setup gateway --kit kit
t "--ssh needs a kit" refused_text 2 'needs a host, and --kit' setup gateway2 --ssh m2
t "the other machine's refusal is passed on" refused_text 2 'give the name or IP' over_ssh gateway2 --address "it's wrong"
t "a setup over ssh fails after it has created a keyring" refused_text 2 'another --kmip-address' \
    over_ssh gateway11 --keyring spare --address "127.0.0.6:$port" --kmip-address "127.0.0.6:$port"
t "the kit has that keyring's password" cmp gateway11/transit.pin kit/keyrings/spare.krco.pin
t "the second gateway is set up over ssh" quietly over_ssh gateway2 --address "$both" --monitoring "127.0.0.1:$((port + 4))" --no-start
place gateway2 127.0.0.3
t "a repetition starts it" refused_text 0 'gateway serves' over_ssh gateway2
t "the kit has its identity" cmp <(cat gateway2/{tls.key,gateway.conf,client/client.key}) <(cat kit/gateways/gateway2/{tls.key,gateway.conf,client.key})
t "it has a key of its own" refused 1 cmp gateway/tls.key gateway2/tls.key
t "its machine keeps no secret of the kit" prints_nothing find /dev/shm/ gateway2 -name cluster.secrets -o -name gateway-ca.key
t "check tries this gateway" refused_text 0 "tried https://$both at 127.0.0.2:[0-9]+: it is ready" gateway gateway check
t "check tries the other gateway" refused_text 0 "tried https://$both at 127.0.0.3:[0-9]+: it is ready" gateway gateway check
gateway_stop gateway
t "the application survives the loss of the first gateway" encrypts shop "$both"
t "check says when it tries no connection" refused_text 0 'tried no connection' gateway gateway check
t "the first gateway starts again" setup gateway
lose_gateway gateway2
t "the application survives the loss of the second gateway" encrypts shop "$both"
t "check warns of the lost gateway" refused_text 0 '127.0.0.3:[0-9]+: no ready gateway' gateway gateway check
t "the second gateway is restored over ssh" over_ssh gateway2 --restore --tokens keep
t "the application trusts it" refused_text 0 '127.0.0.3:[0-9]+: it is ready' gateway gateway check

# -- certificates that applications would refuse --
certify -subj /CN=other -addext subjectAltName=DNS:both.test -keyout gateway2/tls.key -out gateway2/tls.crt
t "check fails for a certificate from another CA" refused_text 2 'does not verify with .*ca.crt' gateway gateway2 check
t "check fails at the other gateway too" refused_text 2 '127.0.0.3:[0-9]+: applications with this ca.crt refuse' gateway gateway check
t "app add warns of it" refused_text 0 'does not verify with .*ca.crt' app gateway2 till
t "a start needs no such check" gateway gateway2 check --startup
gateway_stop gateway2
t "setup warns of it, and starts the gateway" refused_text 0 'does not verify with .*ca.crt' setup gateway2
rm gateway2/tls.crt
t "setup makes no second CA for want of the kit" refused_text 2 'give the --kit that has the CA' setup gateway2
t "setup with the kit issues a new certificate" quietly over_ssh gateway2
for name in gateway gateway2; do t "check passes again at $name" quietly gateway $name check; done
certify -subj /CN=other -addext subjectAltName=DNS:other.test -addext basicConstraints=CA:FALSE -CA kit/gateway-ca.crt -CAkey kit/gateway-ca.key \
    -keyout gateway2/tls.key -out gateway2/tls.crt
gateway_stop gateway
t "check fails for a certificate with another name" refused_text 2 'not valid for both.test' gateway gateway2 check
t "app add warns of the name" refused_text 0 'not valid for both.test' app gateway2 till
t "a repeated setup adds the name" over_ssh gateway2
t "that application works" encrypts till "$both"
cp gateway2/gateway.conf original.conf && certify -subj /CN=new -addext subjectAltName=DNS:both.test -keyout gateway2/new.key -out gateway2/new.crt
sed -i 's/tls\./new./' gateway2/gateway.conf && cp gateway2/new.crt gateway2/ca.crt
t "check notices what the running gateway serves, and permits the restart" refused_text 0 'so restart it' gateway gateway2 check
gateway_stop gateway2

# -- a kit that comes later, and that of another cluster --
new_kit later && new_kit foreign 00112233445566778899aabbccddeeff
t "a gateway is set up without a kit" setup gateway3 --secrets later/cluster.secrets --keyring tpyo --pin-file "$(pin demo)" --address "127.0.0.1:$((port + 5))" --no-start
t "setup refuses another keyring, and tells how to start over" refused_text 2 'To start over' setup gateway3 --keyring late
mv gateway3/{gateway.conf,transit.pin} bin
t "starting over works" setup gateway3 --secrets later/cluster.secrets --keyring late --pin-file "$(pin demo)" --address "127.0.0.1:$((port + 5))"
t "it has an application" app gateway3 late
t "its own CA lets it take a new name" setup gateway3 --address "first.test:$((port + 7))"
t "its application works there" encrypts late "first.test:$((port + 7))"
t "another cluster's kit is refused" refused_text 2 'belongs to another cluster' setup gateway3 --kit foreign
t "that kit is unchanged" is "$(find foreign -type f | wc -l)" 2
t "the right kit takes the CA" setup gateway3 --kit later
t "a second gateway at that address does not get the default keyring" refused_text 2 'needs the same --keyring' \
    setup gateway4 --kit later --address "first.test:$((port + 7))" --no-start
t "a second gateway gets a certificate from it" quietly setup gateway4 --kit later --keyring late --address "127.0.0.1:$((port + 9))"
t "the application trusts that gateway" encrypts late "127.0.0.1:$((port + 9))"
t "check tries the kit's gateway at another address" refused_text 0 "tried https://first.test:$((port + 7)): it is ready" gateway gateway4 check
lose_gateway gateway4
t "a gateway is restored to another address" setup gateway4 --kit later --restore --tokens keep --address "127.0.0.4:$((port + 9))"
t "the application trusts it there" encrypts late "127.0.0.4:$((port + 9))"
t "that restore can be repeated" setup gateway4 --kit later --restore --tokens keep --address "127.0.0.4:$((port + 9))"
t "a second gateway without the kit is told that it is not trusted" refused_text 0 'gets a new CA' \
    setup gateway9 --secrets later/cluster.secrets --keyring late --pin-file gateway3/transit.pin --address "127.0.0.5:$((port + 2))"
rm gateway9/{tls.crt,ca.crt,gateway-ca.*}
t "it follows that advice" quietly setup gateway9 --kit later
t "the application then trusts it" encrypts late "127.0.0.5:$((port + 2))"
mkdir gateway10 && cp gateway9/tls.* gateway10
t "a template for another machine only gets warnings" refused_text 0 'warn .*expected IP:PORT' \
    setup gateway10 --keyring demo --secrets later/cluster.secrets --pin-file "$(pin demo)" --address 127.0.0.5 --monitoring pod-ip:8201 --no-start
t "a copied certificate brings its CA" cmp later/gateway-ca.crt gateway10/ca.crt
t "one port for both listeners only gets a warning too" refused_text 0 'warn .*in use for applications' \
    setup gateway10 --monitoring 127.0.0.5:8200 --no-start
cp m1/tls/ca.crt gateway9/ca.crt
t "check fails for a wrong ca.crt" refused_text 2 'repeat setup with the --kit' gateway gateway9 check
t "a repeated setup completes that file" setup gateway9 --kit later
t "check passes with it" gateway gateway9 check
for name in gateway3 gateway4 gateway9; do gateway_stop $name; done

# -- a gateway and a kit as 0.7.0 made them: a self-signed certificate that cannot issue others --
new_kit early && mkdir gateway5
certify -subj /CN=first.test -days 2900000 -addext subjectAltName=DNS:first.test,IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE \
    -addext keyUsage=critical,digitalSignature -keyout gateway5/tls.key -out gateway5/tls.crt
t "a gateway has a self-signed certificate" setup gateway5 --kit early --keyring early --address "first.test:$port" --no-start
rm early/gateway-ca.* {gateway5,early/gateways/gateway5}/gateway.known && tee gateway5/ca.crt <gateway5/tls.crt >early/gateways/gateway5/ca.crt
t "its application trusts only that" app gateway5 old
mkdir locked && mount --bind early locked && mount -o remount,bind,ro locked
t "its setup can be repeated with a read-only kit" setup gateway5 --kit locked --no-start
t "that changes no trust" cmp gateway5/tls.crt gateway5/ca.crt
umount locked
t "a second gateway shares the certificate" refused_text 0 "shares the certificate of 'gateway5'" \
    setup gateway6 --kit early --keyring early --address "first.test:$((port + 2))"
t "the application trusts the second gateway" encrypts old "first.test:$((port + 2))"
gateway_stop gateway6
certify -subj /CN=first.test -addext subjectAltName=DNS:first.test -keyout gateway6/tls.key -out gateway6/tls.crt && cp gateway6/{tls,ca}.crt
t "a second gateway with a certificate of its own gets a warning" refused_text 0 "'gateway5' do not trust" setup gateway6 --kit early --no-start
rm gateway6/{tls.key,tls.crt,ca.crt}
t "it follows the advice of check" refused_text 0 "shares the certificate of 'gateway5'" setup gateway6 --kit early
t "the unchanged application then trusts it" encrypts old "first.test:$((port + 2))"
t "a gateway for another name gets a warning" refused_text 0 "applications of the gateway 'gateway5' do not trust" \
    setup gateway7 --kit early --keyring early --address "second.test:$((port + 4))"
t "a repeated setup adds the kit's CA to the first gateway's ca.crt" refused_text 0 'Added a certificate' setup gateway5 --kit early
t "app add renews the application's copy" app gateway5 old
t "the application then trusts the other name" encrypts old "second.test:$((port + 4))"
rm gateway5/tls.crt
t "the first gateway moves to the CA" refused_text 0 'Issued' setup gateway5 --kit early
t "the application still trusts it" encrypts old "first.test:$port"

# -- the files of a registered client --
use_client() { gateway gateway8 setup --address "127.0.0.1:$((port + 6))" --keyring demo --client "$DIR/client/ringkeep.conf" --pin-file "$1"; }
t "setup stops at a wrong password file" refused_text 1 'cannot serve' use_client "$(pin po)"
cp gateway8/gateway.conf before.conf
t "another wrong file is refused" refused_text 1 'cannot serve with --client and --pin-file either' use_client "$(pin co)"
t "that leaves the configuration as it was" cmp before.conf gateway8/gateway.conf
t "a repetition corrects it" refused_text 0 'gateway serves' use_client "$(pin demo)"
cp gateway8/gateway.conf before.conf
t "a script with an outdated file still succeeds" refused_text 0 'work, so they stay' use_client "$(pin po)"
t "the working files stay" cmp before.conf gateway8/gateway.conf
e2e_finish
