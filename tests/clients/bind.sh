#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# BIND creates the keys of two zones in the token through OpenSSL's pkcs11 provider, and signs the zones and their updates.
# debian: 13
# shellcheck source=tests/clients/client.sh
. "$HERE/client.sh"
PATH=$PATH:/usr/sbin
algorithms=(ecdsa256 rsasha256)
# Unless the provider loads the module early, named can crash when two zones begin at once.
write_provider_conf openssl.cnf "pkcs11-module-token-pin = file:$WORK/pin
pkcs11-module-load-behavior = early"
mkdir keys
cat >named.conf <<END
options {
    directory "$WORK"; pid-file none; session-keyfile none;
    listen-on port $PORT { 127.0.0.1; }; listen-on-v6 { none; };
    recursion no; dnssec-validation no; notify no;
    allow-transfer { 127.0.0.1; }; allow-update { 127.0.0.1; };
};
controls { };
key-store hsm { directory "$WORK/keys"; pkcs11-uri "pkcs11:token=$TOKEN;pin-source=$WORK/pin"; };
END
for algorithm in "${algorithms[@]}"; do
    cat >>named.conf <<END
dnssec-policy $algorithm { keys {
    ksk key-store hsm lifetime unlimited algorithm $algorithm;
    zsk key-store hsm lifetime unlimited algorithm $algorithm;
}; };
zone "$algorithm.example" { type primary; file "$algorithm.zone"; dnssec-policy $algorithm; checkds no; };
END
    printf '%s\n' '@ 3600 SOA ns admin 1 3600 600 86400 600' '@ 3600 NS ns' 'ns 3600 A 127.0.0.1' >"$algorithm.zone"
done
cp "$(command -v named)" named # AppArmor keeps the installed program from reading this directory
start() {
    LD_PRELOAD=$preload OPENSSL_CONF=$WORK/openssl.cnf ./named -g -n 2 -c "$WORK/named.conf" &
    pids=($!)
}
is_signed() { # ALGORITHM HOST: the zone has this host, and verifies without the token
    dig @127.0.0.1 -p "$PORT" +onesoa "$1.example" AXFR >"$1.served" && grep "^$2\.$1\.example\..*RRSIG" "$1.served" &&
        dnssec-verify -o "$1.example" "$1.served"
}
updates() { # ALGORITHM HOST
    printf '%s\n' "server 127.0.0.1 $PORT" "zone $1.example" "update add $2.$1.example 60 A 192.0.2.2" send | within nsupdate &&
        until_true is_signed "$@"
}
keys_in_token() {
    grep -l '^Label:' keys/*.private | wc -l | grep -x 4 && no_match -E '^(PrivateKey|PrivateExponent):' keys/*.private &&
        ssl storeutl -keys -text "pkcs11:token=$TOKEN" | grep -c 'Private Key' | grep -x 4
}
start
for algorithm in "${algorithms[@]}"; do
    t "named creates keys and signs a zone, $algorithm" until_true is_signed "$algorithm" ns
    t "named signs an update, $algorithm" updates "$algorithm" www
done
client_end
start
for algorithm in "${algorithms[@]}"; do
    t "a restarted named serves the zone, $algorithm" until_true is_signed "$algorithm" www
    t "a restarted named signs an update, $algorithm" updates "$algorithm" mail
done
t "the token holds the four private keys, and no file does" keys_in_token
e2e_finish
