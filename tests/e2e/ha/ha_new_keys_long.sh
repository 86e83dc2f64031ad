#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Applications find a new key or version only once every keyring of the HA group has it, even if its creator is killed.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/whole_changes.sh
. "$here/tests/lib/whole_changes.sh"
# shellcheck source=tests/lib/stepping.sh
. "$here/tests/lib/stepping.sh"
# shellcheck source=tests/lib/ha.sh
. "$here/tests/lib/ha.sh"
trap 'ha_end; e2e_end' EXIT
t "two clusters start" two_clusters
t "the HA group is created" make_group
t "the library that stops writes is built" build_stopper
echo data >plain
killed() { # killed VERB NAME CONDITION...
    step_begin 1 "$BUILD/ringkeep" --config "$HA_CONF" --pin-file "$HA_PIN" key "$1" demo-ha "$2" && kill_when "${@:3}"
}
encrypts() { as_user encrypt demo "$1" --in plain --out - "${@:2}" >/dev/null; }
decrypts() { is "$(as_user decrypt demo --in "$1.enc" --out -)" data; }
has_latest() { is "$(as_user key show demo "$1" --json | jq '[.. | .latest_version? // empty][0]')" "$2"; }

# -- between the commits that store the objects --
t "a creation is killed when the first keyring has its objects" killed create early holds early
t "the second keyring lacks them" second lacks early
t "the group does not encrypt with that key" refused_text 1 'is being created' grouped encrypt demo-ha early --in plain --out -
t "the group is synchronized" grouped hagroup synchronize demo-ha
t "the key is unfinished in both keyrings" both refused_text 1 'is being created' encrypts early
t "a repeat completes the key" refused_text 6 'already exists' grouped key create demo-ha early
t "a rotation is killed when the first keyring has its objects" killed rotate early holds early@2
t "no keyring lists that version" both has_latest early 1
t "the key is disabled in the keyring that lacks the objects" second as_user key config demo early --state disabled
t "the state is synchronized" grouped hagroup synchronize demo-ha
t "the key is rotated" grouped key rotate demo-ha early
t "the objects have become version 2" both has_latest early 2
t "that version is disabled too" both refused_text 1 disabled encrypts early

# -- between the commits that publish them --
kmip() { # kmip GATEWAY-PORT EXPRESSION
    /usr/bin/python3 -B -W ignore - "$@" <<'END'
import os, sys
from kmip import enums
from kmip.pie import client
with client.ProxyKmipClient("127.0.0.1", int(sys.argv[1]) + 2, config_file=os.devnull, cert="gateway/client.crt",
                            key="gateway/client.key", ca="gateway/ca.crt") as c:
    AES = enums.CryptographicAlgorithm.AES
    print(eval(sys.argv[2]))
END
}
port=$((BASE + 1797))
serve_group() {
    step_begin 0 "$BUILD/ringkeep-gateway" --config gateway/gateway.conf && wait_ok 30 "the gateway" grep 'serving keyring' stepped.log
}
objects() { as_user key list demo --linearizable --json | jq -r '.rows[] | select(.class | test("secret")).object' | sort; }
completes_requests() {
    local old new before
    old=$(kmip "$port" 'c.create(AES, 256, name="disk")') && new=$(kmip "$port" "c.rekey('$old')") && before=$(objects) &&
        [[ $before == *$new* ]] &&
        refused_text 1 'another object has the name' kmip "$port" 'c.create(AES, 256, name="disk")' &&
        is "$(objects) $(second objects)" "$before $before" && is "$(kmip "$port" "{'$old', '$new'} <= set(c.locate())")" True
}
kmip_killed() {
    serve_group && completes_requests || { kill -KILL "$stepped"; return 1; }
    set_writes_left 1
    kmip "$port" 'c.create(AES, 256, name="tape")' >/dev/null 2>&1 &
    kill_when holds tape
}
configure_gateway() {
    both_up gateway "$port" 'accept_unreadable = yes' && gateway_stop gateway &&
        sed -i 's/ringkeep.conf/group.conf/; s/= demo$/= demo-ha/' gateway/gateway.conf
}
t "a KMIP gateway mounts the group" configure_gateway
t "it creates, rekeys and refuses a taken name, and is killed when the first keyring names a new key" kmip_killed
t "the second keyring lacks the name" second lacks tape
t "it has the key" is "$(second objects)" "$(objects)"
t "the name is synchronized" grouped hagroup synchronize demo-ha

t "another key is created" grouped key create demo-ha rotated
t "its rotation is killed when the first keyring lists the version" killed rotate rotated has_latest rotated 2
t "the group encrypts with it" grouped encrypt demo-ha rotated --in plain --out rotated.enc
t "the first cluster is lost" kill_cluster
t "the second has missed the last commit" second has_latest rotated 1
t "the rotation is repeated there" second as_user key rotate demo rotated
t "the data decrypts" second decrypts rotated

t "the first cluster returns" start_cluster
t "the two rotations do not conflict" grouped hagroup synchronize demo-ha
t "a creation is killed when the first keyring can use the key" killed create created encrypts created
t "the group encrypts with that key" grouped encrypt demo-ha created --in plain --out created.enc
t "the first cluster is lost again" kill_cluster
t "the key is unfinished in the second" second refused_text 1 'is being created' encrypts created
t "the creation is repeated there" second refused_text 6 'already exists' as_user key create demo created
t "that data decrypts too" second decrypts created
e2e_finish
