#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `make clean-run` removes what `make up` made, and nothing else.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
clean() { DIR=$1 MAKEFLAGS='' make -s -C "$here" -f deploy/trial/run.mk clean-run; }
files() { (cd "$1" && find . -type f | LC_ALL=C sort | xargs); }
chmod 711 "$DIR"
project=$DIR/project own="./client/main.c ./gateway/main.c ./m7x/notes ./secrets/api.pin ./thesis.txt"
for file in $own; do install -D /dev/null "$project/$file"; done
t "another project's directory is refused" refused_text 2 'was not made by make up' clean "$project"
t "it keeps its files" is "$(files "$project")" "$own"
t "an empty name is refused" refused_text 2 'DIR is empty' clean ''
t "a missing directory needs nothing" clean "$DIR/missing"

up_in() { DIR=$1 MEMBERS=1 up && DIR=$1 "$here/deploy/gateway.sh"; }
t "a cluster is started in the project by mistake" up_in "$project"
t "it is stopped and removed" refused_text 0 'other files stay in' clean "$project"
t "the project's files remain" is "$(files "$project")" "$own"
t "a cluster is started in a new directory" up_in "$DIR/run"
t "it is removed" clean "$DIR/run"
t "nothing remains" test ! -e "$DIR/run"
for path in "$project" "$DIR/run"; do DIR=$path "$here/deploy/down.sh" >/dev/null; done
e2e_finish
