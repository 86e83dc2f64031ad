#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Repeats `setup` with corrected options for a member that its operator starts, and pastes the commands that it and others
# print. setup_corrections_long.sh covers a member that systemd starts.
if [ -z "${OWN_NETWORK:-}" ]; then
    if [ "$(id -u)" -ne 0 ] || ! unshare -n true 2>/dev/null; then
        echo "skip setup corrections: a network of its own takes root and a namespace"
        exit 0
    fi
    OWN_NETWORK=1 exec unshare -n bash "$0" "$@"
fi
ip link set lo up
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/setup.sh
. "$here/tests/lib/setup.sh"
mkdir -m 755 keys
label="a'b \$(>ran);>ran '"

# -- a new cluster --
t "a missing directory is refused" refused_text 70 'mount or create the directory above it' set_up m1 --kit kit --mtk "$DIR/none/mtk"
t "that leaves nothing behind" prints_nothing find . -name m1 -o -name kit -o -name shares
AT=198.51.100.7 t "a daemon that dies is reported with its reason" refused_text 3 'the member cannot start: .*cannot listen at 198.51.100.7' set_up m1 --kit kit
t "setup has warned of the address" grep '198.51.100.7 is not an address of this machine, which has 127.0.0.1. Unless that is intended' m1.out
t "the core starts although the daemon does not" wait_ok 20 "its MTK" test -s m1/core/mtk
cp m1/core/mtk first.mtk
printf '# a remark\n' >>m1/ringkeepd.conf
AS=$label MTK=$DIR/keys/mtk t "another address, name and MTK are accepted" set_up m1 --kit kit --mtk "$DIR/keys/mtk" --backup-dir "$DIR/bakups"
[ "$e2e_failed" -eq 0 ] || e2e_finish
t "setup stops the failing member" grep 'stopping the member, which must start again' m1.out
t "it reports the correction" grep 'the member has no cluster yet, so it becomes' m1.out
t "the cluster has the corrected values" is "$(rk m1 --json member list | json '"{name} {client}".format(**d["rows"][0])')" "$label 127.0.0.1:$((BASE + 10))"
t "the other lines of the configuration stay" grep -x '# a remark' m1/ringkeepd.conf
t "the new MTK is in its file" is "$(stat -c %s keys/mtk)" 32
t "the first MTK is kept" cmp first.mtk m1/core.unused-1/mtk
t "a member of a cluster is not corrected" refused_text 6 'belongs to a cluster already' set_up m1 --secrets kit/cluster.secrets

# -- host options of a member --
host_only() { "$BUILD/ringkeep" setup --dir "$DIR/m1" "$@"; }
into() { "${@:2}" 2>"$1"; local code=$?; cat "$1"; return $code; }
cp m1/ringkeepd.conf working.conf
t "a foreign monitoring address is refused" refused_text 2 'not an address of this machine' host_only --monitoring 198.51.100.7:9410
t "a monitoring port that the member needs is refused" refused_text 2 'the member itself needs port' host_only --monitoring "127.0.0.1:$((BASE + 12))"
t "a backup directory that cannot be created is refused" refused 70 host_only --backup-dir "$DIR/none/backups"
t "the configuration is unchanged" cmp working.conf m1/ringkeepd.conf
t "the backup directory can be corrected" refused_text 1 'the member must restart' into changed host_only --backup-dir "$DIR/backups"
t "setup names the earlier one" grep -F "note: [backup] folder changes from $DIR/bakups to $DIR/backups" changed
t "its backups stay" compgen -G 'bakups/*.rkbackup'

# -- a join with the wrong kit, and then with the advice of `member invite` --
kit=(--secrets kit/cluster.secrets)
rk m1 --json member invite "${kit[@]}" >invited
token=$(json 'd["token"]' <invited)
install -m 600 <(printf 'so = the password of another cluster\ndomain = the secret of another cluster\n') other.secrets
t "the secrets of another cluster are refused" refused_text 1 'the cluster secret .* is wrong' set_up m2 "$token" --secrets other.secrets
read -ra advice < <(json 'd["next"].split("run: ringkeep setup ")[1].split(";")[0]' <invited | sed "s/NAME/m2/; s/TOKEN/$token/; s/ --address HOST//")
t "the advised command joins with the right secrets" set_up "${advice[@]}" "${kit[@]}"
t "the core with the wrong password is replaced" grep 'another password, so a new core takes its place' m2.out
t "the member serves" member_is m2 authorized
t "the new core is not taken for damage" is "$(field m2 repairs status)" 0
t "the advice for the new machine does not name this member's socket" \
    grep "run: ringkeep setup NAME" <(rk m1 member invite "${kit[@]}")

# -- printed commands --
words() { # words LINE: has a shell read the line, and prints the arguments that ringkeep gets
    sh -c "ringkeep() { printf '[%s]' \"\$@\"; }; $1" && [ ! -e ran ]
}
t "the kit's instructions keep the name in one word" is "$(words "$(sed -n "s/^  \(ringkeep setup .*\) --address.*/\1/p" kit/README.txt)")" "[setup][$label]"
install -m 600 <(echo an-initial-password) initial
create() { rk m1 --json keyring create --password-pin-file initial "${kit[@]}" "$@" | json 'd["next"]'; }
next=$(create --identity dual "$label")
first=${next#run: } second=${next#*initial password: } third=${next#*create the KRCO: }
t "the advice to assign a keyring keeps the label in one word" is "$(words "${first%%; then, as*}")" "[keyring][assign][$label][CLIENT]"
t "the advice to change a password keeps the label in one word" is "$(words "${second%%; and create*}")" "[keyring][password][$label][--role][krso]"
t "the advice to create the KRCO keeps the label in one word" is "$(words "$third")" "[role][set][$label][krco]"
next=$(create -- --force)
t "a label does not become an option" is "${next%%;*}" "run: ringkeep keyring assign KEYRING CLIENT"
t "the advice to register a client keeps its directory in one word" is "$(words "$("$BUILD/ringkeep" client init "$label" | sed -n 's/.*on a member: //p')")" \
    "[client][register][NAME][$label/client.spki][--out][$label]"
t "no pasted line has run a command" test ! -e ran
cat >sample.c <<'END'
void f(void)
{
    printf("run: ringkeep keyring assign '%s' %s\n", first, SHELL_WORD(quoted, "CLIENT"));
    printf("keyring %s exists; to use it, add --keyring %s\n", prose, second);
}
END
unquoted() { (cd "$here" && tests/lint/quoting.py "$DIR/sample.c") | cut -d ' ' -f 2 | xargs; }
t "lint finds the unquoted words, and only those" is "$(unquoted)" "first second"
e2e_finish
