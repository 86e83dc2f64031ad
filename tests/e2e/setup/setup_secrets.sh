#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Sets up three members at a terminal with a generated secrets file, counts the questions, and
# reads that file in later commands.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
typist=$(dirname "$0")/../../lib/typist.py
chmod 711 "$DIR"
export HOME=$DIR/home
mkdir -p "$DIR/secrets" "$HOME"
file=$DIR/cluster.secrets

# The typist has no answer for a password prompt, so one would fail the test.
at_terminal() { # at_terminal m1 PORT ARGUMENTS..
    local m=$1 port=$2 typing
    shift 2
    "$typist" "Name of this member=$m" "IP address=127.0.0.1:$port" "to invite=2" '\]: $=' -- \
        "$BUILD/ringkeep" setup "$@" --dir "$DIR/$m" >"$DIR/$m.typed" 2>&1 &
    typing=$!
    wait_ok 20 "the configuration" test -s "$DIR/$m/ringkeepd.conf" && start_member "$m"
    wait "$typing"
    local code=$?
    cat "$DIR/$m.typed"
    return "$code"
}
token() { grep -o 'rk1-[^ ]*' "$DIR/m1.typed" | sed -n "$1p"; }
t "the first member generates the secrets" at_terminal m1 $((BASE + 1)) --secrets-out "$file"
t "the secrets file has mode 600" is "$(stat -c %a "$file")" 600
sed -n 's/^[a-z]* = //p' "$file" >"$DIR/values"
t "the secrets file holds four different secrets" is "$(sort -u "$DIR/values" | wc -l)" 4
t "setup displays none of the secrets" is "$(grep -cFf "$DIR/values" "$DIR/m1.typed")" 0
t "setup ends by listing which secrets to keep" is "$(sed -n '/^Secrets to keep/,$p' "$DIR/m1.typed" | grep -cE '^  (HSM SO|PO|CO) password|^  cluster secret')" 4
for name in utf16 bom stale damaged po.pin; do install -m 600 /dev/null "$DIR/$name"; done
sed 's/$/\r/' "$file" | iconv -t UTF-16 >"$DIR/utf16"
{ printf '\xef\xbb\xbf' && sed 's/$/\r/' "$file"; } >"$DIR/bom"
t "a member joins with a UTF-16 copy of the secrets file" at_terminal m2 $((BASE + 11)) m2 "$(token 1)" --secrets "$DIR/utf16"
t "a member joins with a secrets file that has a byte order mark and CRLF" at_terminal m3 $((BASE + 21)) m3 "$(token 2)" --secrets "$DIR/bom"
t "the cluster has three members" is "$(admin m1 --json member list | json 'len(d["rows"])')" 3
t "setting up three members takes seven questions" is "$(cat "$DIR"/m?.typed | grep -c '\]: ')" 7

t "a later command reads the secrets file" admin m1 affinity create north --secrets "$file"
sed -n 's/^po = //p' "$file" >"$DIR/po.pin"
sed 's/^po = .*/po = an outdated password/' "$file" >"$DIR/stale"
t "an outdated password gets a hint" refused_text 4 "update its line in the secrets file" admin m1 affinity create south --secrets "$DIR/stale"
t "--po-pin-file takes precedence over the secrets file" admin m1 affinity create south --secrets "$DIR/stale" --po-pin-file "$DIR/po.pin"
t "co reset does not take the new password from the secrets file" refused_text 2 "use --co-pin-file" \
    setsid -w "$BUILD/ringkeep" --socket "$DIR/m1/ctl/admin.sock" co reset --secrets "$file"
damaged() { printf '%b' "$1" >"$DIR/damaged" && refused_text 2 "$2" admin m1 member invite --secrets "$DIR/damaged"; }
t "a secrets file with an unknown name is refused" damaged '# note\npox = 12345678\n' "invalid secrets file .*, line 2: expected NAME = VALUE"
t "a secrets file with a repeated name is refused" damaged 'po = 12345678\npo = 12345679\n' "line 2: an earlier line has the same name"
t "a secrets file with an empty value is refused" damaged 'po =\n' "line 1: the value is empty"
t "a secrets file with a zero byte is refused" damaged 'po = 1234\00005678\n' "cannot read secrets file .* zero byte"
chmod 644 "$DIR/bom"
t "a secrets file that others can read is refused" refused_text 2 "others may read it" admin m1 member invite --secrets "$DIR/bom"

# -- an interrupted setup -------------------------------------------------------------------------
fourth() { setsid -w "$BUILD/ringkeep" setup m4 --dir "$DIR/m4" --address "127.0.0.1:$((BASE + 31))" --cluster other "$@"; }
mkdir "$DIR/m4"
printf '[member]\nname = m4\nclient = 127.0.0.1:%d\npeer = 127.0.0.1:%d\nadmin = 127.0.0.1:%d\n' $((BASE + 31)) $((BASE + 32)) $((BASE + 34)) >"$DIR/m4/ringkeepd.conf"
start_member m4
wait_ok 30 m4 member_is m4 uninitialised
t "a failed setup warns that its secrets may already be in use" refused_text 2 "its secrets may be in use already" fourth --secrets-out "$DIR/other" --po-pin-file "$DIR/none"
t "setup does not overwrite a secrets file" refused_text 6 "already exists" fourth --secrets-out "$DIR/other"
t "setup resumes with the existing secrets file" fourth --secrets "$DIR/other" --po-pin-file "$DIR/po.pin"
e2e_finish
