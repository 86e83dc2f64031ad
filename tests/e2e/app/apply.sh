#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `ringkeep apply` on one member: bad declarations, dry runs, repeated runs, and what it must refuse.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/apply.sh
. "$here/tests/lib/apply.sh"
start_empty 1
{ declare_members prod m1 && declare_client; } >"$DIR/wanted.conf"

# -- mistakes --
while IFS='|' read -r name script message; do
    t "$name is refused" refused_text 2 "$message" edited "$script"
done <<'EOF'
a misspelled key|s/^label/lable/|edited.conf:6: unknown key 'lable'.*label
a misspelled section|s/^\[client/[cleint/|:12: unknown section
a misspelled assignment|s/^keyring = demo/keyring = dmeo/|:14: there is no .keyring dmeo
a misspelled policy|/^pin_file/a policy = strikt=1|:12: 'strikt=1'
a policy out of range|/^pin_file/a policy = strict=9|:12: .*range
a repeated section|$a [keyring demo]|:15: line 10 declares
a missing password file|s/demo.pin/none.pin/|:11: .*create or mount it
an undeclared password|/^co_pin/d|needs the CO password; add co_pin_file to
a wrong member name|s/member m1/member m7/|reaches the member m1
a new cluster without a label|/^label/d|add a label
a password that no client can set|/^keyring/d|an assigned client
a file that is no public key|s/^directory.*/public_key = wanted.conf/|not one public key
a directory that cannot be created|s,^directory.*,directory = a/b,|create the directory
EOF
t "an unreachable member names the next step" refused_text 3 'm2 does not answer; start it' \
    edited 's/^wait.*/wait = 1/; s/^\[member m1/[member m2]\nsocket = none\n&/'
example() { # the packaged example, with sockets at which no member listens
    mkdir "$DIR/example" && install -m 600 "$(pin demo)" "$DIR/example/web.pin" &&
        (umask 077 && printf '%s = password-of-the-example\n' so po co domain >"$DIR/example/prod.secrets") &&
        sed 's/^via = .*@\(m.\).*/socket = \1.sock/; s/^# wait = .*/wait = 1/' "$here/examples/cluster.conf" >"$DIR/example/cluster.conf" &&
        apply_file example/cluster.conf --dry-run
}
t "the example has no mistake" refused_text 3 'm1 does not answer' example
all='init,cluster create,client register,keyring create,keyring assign,keyring password'
t "a dry run lists the steps" runs "$all" apply --dry-run
untouched() { member_is m1 uninitialised && [ ! -e "$DIR/client" ]; }
t "neither the mistakes nor the dry run changed anything" untouched

# -- applying --
sed 's/$/\r/; s/^label/Label/' "$DIR/wanted.conf" | iconv -t UTF-16 >"$DIR/windows.conf"
t "a declaration from Windows takes the same steps" runs "$all" apply_file windows.conf
t "the keyring works with the declared password" make_key first
t "a second run changes nothing and needs no password" runs '' edited '/pin_file/d'
t "another cluster's label is refused" refused_text 2 "belongs to the cluster 'prod', not 'test'" edited s/prod/test/
strict='/^pin_file/a policy = strict = 1'
t "a keyring policy is changed" runs 'policy set' edited "$strict"
t "the policy is changed only once" runs '' edited "$strict"
t "a destructive keyring policy is refused" refused_text 1 'cannot change policy .* no destructive change' edited '/^pin_file/a policy = 1=1'
t "a destructive HSM policy is refused" refused_text 1 'no destructive change' edited '/^label/a policy = so_reset=1'
openssl genpkey -algorithm ec -pkeyopt ec_paramgen_curve:P-256 | openssl pkey -pubout >"$DIR/web.pem"
web='s/demo-client/web/; s/^directory.*/public_key = web.pem/; s/ demo/ web/; s/^pin_file/initial_&/'
t "a client is registered by its public key" runs 'client register,keyring create,keyring assign' edited "$web"
t "that client is registered only once" runs '' edited "$web"
t "a known name with another key is refused" refused_text 6 'with another key' edited 's/^directory.*/directory = new/'
rm "$DIR/client/ringkeep.conf"
t "a client's missing files are written again" runs 'client register' apply
t "what a declaration omitted still works" refused_text 0 first client key list demo --pin-file "$(pin demo)"

# -- lost client keys --
replace='/^directory/a replace_key = yes'
lists_with() { "$BUILD/ringkeep" key list demo --config "$DIR/$1/ringkeep.conf" --pin-file "$(pin demo)"; }
mv "$DIR/client" "$DIR/lost"
t "a replacement needs a keyring's password" refused_text 2 'declare one with its pin_file' edited "/^pin_file/d; $replace"
t "a replacement with a wrong password is refused" refused 4 edited "s/demo.pin/wrong.pin/; $replace"
t "a dry run lists the replacement" runs 'app replace' edited "$replace" --dry-run
t "the old key works until it is replaced" refused_text 0 first lists_with lost
for nth in first second; do
    rm -r "$DIR/client"
    t "a lost key is replaced a $nth time" runs 'app replace' edited "$replace"
done
t "the new key works with the same password" refused_text 0 first lists_with client
t "a registered key is not replaced" runs '' edited "$replace"
t "the old key is revoked" refused_text 1 'was revoked' edited "s/^directory.*/directory = lost/; $replace"
rotate() { admin m1 app rotate demo-client --role krco --out "$DIR/rotated" --po-pin-file "$(pin po)" --officer-file "$(pin demo)" "$@"; }
t "a rotation begins, and rewrites the officer's file" rotate
rm -r "$DIR/client"
t "a replacement does not cut it short" refused_text 1 "would end the KRCO's old password" edited "$replace"
t "the rotation ends" rotate --end-old --force
t "the replacement then names its effects" refused_text 0 'logins to keyring demo, and changes no password' edited "$replace"

# -- deleted keyrings and revoked clients --
t "a keyring is deleted" admin m1 keyring delete demo delete --co-pin-file "$(pin co)"
t "a deleted keyring is not replaced" refused_text 6 'keyring undelete' apply
t "a client is revoked" admin m1 client revoke web --po-pin-file "$(pin po)"
t "a revoked client is not registered again" refused_text 1 'was revoked; remove' edited "$web"
t "a revoked client gets no new key" refused_text 1 'was revoked; remove' edited "s/demo-client/web/; s/^directory.*/directory = new/; $replace"

# -- wrong passwords --
wrong='s/so-m1/wrong/; /^\[keyring/,$ d; /^label/a policy = 33=50'
for left in 2 1; do
    t "a wrong password stops the run with $left attempts left" refused 4 edited "$wrong"
    t "the core confirms $left attempts" is "$(tries_left m1 hsm-so)" "$left"
done
t "the last attempt is never used" refused_text 4 'too few attempts remaining' edited "$wrong"
t "the core was not zeroized" member_is m1 authorized
for _ in 1 2 3 4 5; do edited 's/co.pin$/wrong.pin/; s/ demo$/ new/; s/ demo]/ new]/' >/dev/null 2>&1; done
t "the CO keeps the attempts that an unattended restart needs" is "$(tries_left m1 co)" 6
e2e_finish
