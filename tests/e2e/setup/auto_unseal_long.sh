#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs the command of ringkeep-authorize.service with ways that are wrong, down or hung, with interrupted setups, and with a copied
# member. tests/e2e/setup/systemd_unseal_long.sh runs it under systemd.
# shellcheck source=tests/lib/clock_shift.sh
. "$(dirname "$0")/../../lib/clock_shift.sh"
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/paths.sh
. "$here/tests/lib/paths.sh"
# shellcheck source=tests/lib/checklist.sh
. "$here/tests/lib/checklist.sh"
# shellcheck source=tests/lib/auto_unseal.sh
. "$here/tests/lib/auto_unseal.sh"
{ clock_shift_begin && own_machine; } || { skip "automatic unsealing" "it needs root and an overlay file system"; e2e_finish; }
cd "$DIR" || exit
conf=/etc/ringkeep/unseal.conf state=/var/lib/ringkeep-authorize
# A key service, which files named after the way take down.
install /dev/stdin kms <<END
#!/bin/sh
[ ! -e "$DIR/\$1.hangs" ] || { echo \$\$ >"$DIR/\$1.pid"; exec sleep 300; }
[ ! -e "$DIR/\$1.down" ] || { echo "cannot reach \\"\$1\\" # today" >&2; exit 7; }
exec openssl enc -aes-256-cbc -iter 1 -pass "pass:\$1" \$2
END
write_ways() { install -m 644 /dev/stdin $conf; }
ways() { for way; do printf '[way %s]\nencrypt = %s\ndecrypt = %s -d\n' "$way" "$DIR/kms $way" "$DIR/kms $way"; done | write_ways; }
rejects() { printf '%b\n' "$3" | write_ways && refused_text "$1" "$2" set_up m1 co; } # rejects CODE PATTERN FILE
pair() { rejects 1 "$1" "[way x]\nencrypt = $2\ndecrypt = $3"; }
t "one member is up" eval 'MEMBERS=1 up && machine_member m1'
t "the modes exclude each other" refused_text 2 "give only one of" admin m1 cluster unseal --watch --service
t "they cannot be sealed" refused_text 2 "only writes a log" admin m1 seal cluster unseal --unattended
run_service
t "a service without a key says so" logs "has no unseal key; to make one, run: ringkeep setup"
t "the default way is set up, and named" refused_text 0 "the way 'systemd' can unseal this member, even away" set_up m1 co
t "the check passes at once" result_is auto-unseal passed
first=$(member_field m1 unseal_key)

# -- what setup refuses --
t "a file without a way" rejects 2 "names no way" "# nothing"
t "another section" rejects 2 "unseal.conf:1: a section must be" "[tang]"
t "a misspelled key" rejects 2 "unseal.conf:2: the only keys" "[way a]\nencypt = x"
t "half a way" rejects 2 "needs both" "[way a]\nencrypt = x"
t "a name with a blank" rejects 2 "a way's name has" "[way a b]"
t "a name twice" rejects 2 "two ways have" "[way a]\n[Way A]"
t "four ways" rejects 2 "at most three" "[way a]\n[way b]\n[way c]\n[way d]"
ways a && chmod g+w $conf
t "a file that others can change" refused_text 2 "only root or this user may" set_up m1 co
t "a way that copies the key" pair "cannot encrypt a new unseal key: its output reveals the key" cat cat
t "a way that encodes it" pair "reveals the key" base64 "base64 -d"
t "a missing program" pair "nowhere: not found" nowhere nowhere
t "endless output" pair "more than 16384 bytes" yes cat
t "no output" pair "but no output" true cat
t "a decryption with another result" pair "cannot decrypt a new unseal key: its output is not the key" "$DIR/kms a" "openssl rand -hex 32"
t "a traced key is masked" pair 'key: [*]{64}' "cat >&2 && false" cat
t "a dumped key is masked" pair 'key: [*]{96}' "sed 's/../&:/g' >&2 && false" cat
t "a key in base64 is masked" pair 'key: [*]{43}=' "echo 9x/Qk+Zr0bT4/mW7Lp+Ya2Hs8Vd/Ne5Gc1Uf+Jo6RiA= >&2 && false" cat
t "a cloud's reason is not, and outlasts a blank line" pair 'key: .AccessDeniedException' "(echo '(AccessDeniedException)' && echo ' ') >&2 && false" cat
t "a long path is not masked" pair 'key: providers/implementations/ciphers/ciphercommon_' "echo providers/implementations/ciphers/ciphercommon_block.c >&2 && false" cat
t "the shell gets the whole command" pair 'key: a ; b #c$' "'echo' 'a ; b #c' >&2; 'false'" cat
t "quotes around a whole command are removed" pair 'key: whole$' '"echo whole >&2 && false"' cat
t "a way that fails only in the service" pair "inside the sandbox of ringkeep-authorize.service, the way x cannot decrypt" \
    "$DIR/kms a" "test \$HOME != $state && $DIR/kms a -d"
ways a
t "a wrong CO password" refused 4 set_up m1 po
t "a second setup at the same time" refused_text 3 "another command is making" eval "(flock 8 && set_up m1 co) 8<$state"
has_ended() { ! ps -o stat= -p "${1:?}" | grep -v ^Z; } # an orphan stays a zombie until init reaps it
interrupted() { # interrupted ARGUMENT...: SIGTERM ends the command, and the way a with it
    rm -f a.pid && touch a.hangs
    PATH=$here/tests/lib/fake_systemd:$PATH "$BUILD/ringkeep" --socket m1/ctl/admin.sock --pins $state/cores "$@" &
    local pid=$!
    wait_ok 20 "the way" test -s a.pid && kill $pid && rm a.hangs && wait $pid
    is $? 143 && wait_ok 5 "its end" has_ended "$(<a.pid)"
}
t "an interrupted setup leaves no way running" interrupted setup --auto-unseal --co-pin-file "$(pin co)"
t "none of that has changed the key" is "$(member_field m1 unseal_key)" "$first"
t "the unproved way is a finding" comes_to_say "the way a fails: no key is stored for it"
rm $conf
t "the earlier key still unseals" unseals

# -- named ways --
cp $state/unseal-key-* default.key
printf '\xef\xbb\xbf[WAY systemd]\r\n[way a]\r\nEncrypt = %s\r\ndecrypt = %s -d && echo\r\n' "$DIR/kms a" "$DIR/kms a" | write_ways
t "the default way can stay beside another, in a file from Windows" set_up m1 co
ways a
t "a way that was only taken from the file is a finding" comes_to_say "still stored for a way that was removed"
ways a b c
t "three ways are set up" set_up m1 co
t "the key of the default way has ended" prints_no "$first" member_field m1 unseal_key
t "nothing is stored for it" no_match systemd $state/unseal-key-*
touch a.hangs b.down c.down
t "the member restarts while all ways are down" restart_sealed m1
t "status says why it is sealed" reports m1 "leaves this member sealed: the way b fails: cannot reach 'b' # today; the way c fails"
rm c.down
t "the way that returns unseals it, while the first still hangs" eval 'unsealed_by_key m1 && kill -0 "$(<a.pid)"'
hung=$(<a.pid)
t "the way that is down is a finding" comes_to_say "the way b fails"
printf '\n[monitoring]\nlisten = 127.0.0.1:%s\n' $((BASE + 1801)) >>m1/ringkeepd.conf && kill -HUP "$(member_pid m1)"
has_metric() { curl -fsS --noproxy '*' "http://127.0.0.1:$((BASE + 1801))/metrics" | grep -Fx "$1"; }
t "the metric has the way that is down" wait_ok 10 "the metric" has_metric 'ringkeep_unseal_way_up{way="b"} 0'
t "it has the one that works" has_metric 'ringkeep_unseal_way_up{way="c"} 1'
t "it is a lapse" wait_ok 10 "the metric" has_metric 'ringkeep_protections_lapsed 1'
rm b.down
t "the hung way is ended" logs "the way a fails: no answer within 30 s"
t "its process is gone" wait_ok 10 "its end" has_ended "$hung"
rm a.hangs
t "the finding ends when the ways return" wait_ok 70 "a pass" result_is auto-unseal passed

# -- an interrupted setup, and damage --
file=$(echo $state/unseal-key-*)
stop_service && mv "$file" "$file.offer" && cp default.key "$file" && run_service
t "an offer that the core has taken unseals" unseals
t "a failing setup keeps it" eval 'refused 4 set_up m1 po && unseals'
cp default.key "$file.offer"
t "an offer that the core lacks is ignored" unseals
mends() { with_systemd breaks auto-unseal "$1" "${@:2}" -- --co-pin-file "$(pin co)"; } # mends PATTERN COMMAND...
t "a damaged file is noticed" mends "is damaged" truncate -s 20 "$file"
t "a missing file is noticed" mends "has no unseal key" rm "$file"
t "a stopped service is noticed" mends "is enabled, but does not run" stop_service
lose_secret() { rm $conf && set_up m1 co && rm /var/lib/credential.secret && run_service; }
t "the loss of systemd's key is noticed" mends "the way systemd fails" lose_secret
t "the key is removed" admin m1 cluster remove-unseal-key
store_by_hand co
t "a stored password does not undo that" eval 'restart_sealed m1 && reports m1 "sealed: the core does not have the unseal key"'
steps() { admin m1 --json status | json '" ".join(sorted(f["id"] for f in d["findings"] if f["id"] in ("unseal", "mend-auto-unseal", "auto-unseal")))'; }
sleep 5 # for a round of the checklist
t "status gives the reason once, and does not advise the setup" is "$(steps)" "mend-auto-unseal unseal"
t "it advises restarting a stopped service" eval 'stop_service && reports m1 "does not run; run: systemctl restart ringkeep-authorize" && run_service'
t "the CO unseals by hand" admin m1 cluster unseal --co-pin-file "$(pin co)"

# -- three members, and a copy --
three_members() { stop_service && "$here/deploy/down.sh" && find . -mindepth 1 ! -name service.log -delete && up && machine_member m3 && set_up m3 co; }
t "m3 of a new cluster unseals itself" three_members
t "setup has deleted the stored password" test ! -e /etc/ringkeep/co.cred
t "the others do not" wait_ok 20 "the finding" finds auto-unseal "m1 m2"
t "m3 is copied" copy_member m3 m4
t "all are healthy" become_healthy m1 m2 m3
t "the copy starts" eval 'machine_member m4 && start_member m4 && wait_ok 30 m4 member_is m4 sealed'
t "the service leaves it sealed" logs "copy of a running member"
t "its status says why" refused_text 0 "automatic unsealing leaves this copy sealed" admin m4 status --verbose
t "a password leaves it sealed too" refused_text 7 "is a copy of a running member.*run: ringkeep cluster unseal" \
    admin m4 cluster unseal --unattended --co-pin-file "$(pin co)"
t "it is sealed" member_is m4 sealed
t "the CO can unseal it by hand" admin m4 cluster unseal --co-pin-file "$(pin co)"
for m in m4 m1 m2 m3; do stop_member "$m"; done
t "the original unseals itself without a majority" eval 'machine_member m3 && start_member m3 && unsealed_by_key m3 60'
two_serve() { stop_member m3 && start_member m1 && start_member m2 && wait_ok 30 m1 member_is m1 sealed && admin m1 cluster unseal --co-pin-file "$(pin co)"; }
t "the others serve without it" eval 'two_serve && wait_ok 30 m2 member_is m2 authorized'
t "it is deleted while it is down" retry_ok 20 "a leader" po m1 member delete m3
t "beside its former peers, it learns of that" eval 'start_member m3 && logs "does not unseal a member that was removed or deleted"'
t "it stays sealed" member_is m3 sealed
e2e_finish
