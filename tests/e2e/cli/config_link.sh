#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A client's configuration can be a symbolic link. Its files are those beside the link, or else beside its target.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
export MEMBERS=1
lists() { "$BUILD/ringkeep" --config "$1" key list demo --pin-file "$(pin demo)"; }
holds_only() { is "$(ls -A "$1")" "$2"; }
t "a cluster is up" up
cd "$DIR" || exit 1
mkdir -p home/.config/ringkeep chain beside secret/..1 outside alone empty

ln -s "$DIR/client/ringkeep.conf" home/.config/ringkeep/client.conf
t "the module logs in through a link at a default path" foreign env -u RINGKEEP_CONF HOME="$DIR/home" PIN="$(cat "$(pin demo)")" \
    pkcs11-tool --module "$BUILD/libringkeep-pkcs11.so" --token-label demo --login --pin env:PIN --list-objects
t "nothing is written beside that link" holds_only home/.config/ringkeep client.conf
ln -s ../home/.config/ringkeep/client.conf chain/client.conf
echo "another program's CA" >chain/ca.crt
t "a relative link to that link works, beside an unrelated ca.crt" lists chain/client.conf
echo damaged >client/ringkeep.conf.ha
t "the HA group file is the target's" refused_text 2 'client/ringkeep.conf.ha' lists chain/client.conf

cp client/{client.key,client.crt,ca.crt,login.state} beside
ln -s ../client/ringkeep.conf beside/
t "files beside the link are preferred" lists beside/ringkeep.conf
t "the state is then beside the link" test -s beside/login.state.slots

cp client/{ringkeep.conf,client.key,client.crt,ca.crt,login.state} secret/..1
ln -s ..1 secret/..data
ln -s ..data/{ringkeep.conf,client.key,client.crt,ca.crt,login.state} secret/
ln -s ../secret/ringkeep.conf outside/
t "a mounted Kubernetes Secret works" lists secret/ringkeep.conf
t "a link to that Secret works" lists outside/ringkeep.conf
t "neither uses the directory that Kubernetes replaces" test -s secret/login.state.slots -a ! -e secret/..1/login.state.slots

cp client/ringkeep.conf alone/
ln -s ../alone/ringkeep.conf empty/
t "a file that is missing in both places is named" refused_text 2 'empty/(client|ca)\.' lists empty/ringkeep.conf
e2e_finish
