# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# The setup steps that turn running members into a serving cluster, shared by up.sh and compose/up.sh. Steps that an
# earlier run completed are skipped. Source it after lib.sh.

INHERIT_SECONDS=${INHERIT_SECONDS:-15} # time for a member to unseal from a peer before the CO authorizes it

new_pin() { # writes a random password file with mode 0600, for development only
    [ -s "$DIR/secrets/$1" ] || (umask 077 && head -c 15 /dev/urandom | base64 | tr -d '\n' | tr '+/' 'ab' >"$DIR/secrets/$1")
}
pin() { printf '%s/secrets/%s.pin' "$DIR" "$1"; }

make_secrets() { # make_secrets MEMBERS
    local secret i
    mkdir -p "$DIR/secrets"
    chmod 0711 "$DIR" && chmod 0700 "$DIR/secrets"
    for secret in po co demo; do new_pin "$secret.pin"; done
    for i in $(seq 1 "$1"); do new_pin "so-m$i.pin"; done
}

# Resets MEMBERS to the existing cluster's size. Only a cluster whose setup is unfinished may still grow.
keep_size() {
    local have
    mkdir -p "$DIR"
    have=$(members | wc -l)
    if [ "$have" -eq "$MEMBERS" ] || { [ "$have" -lt "$MEMBERS" ] && [ ! -e "$DIR/made" ]; }; then return 0; fi
    echo "this cluster has $have members; MEMBERS=$MEMBERS changes nothing"
    MEMBERS=$have
}

# Prints the setup step that a member needs next: init, join or none. Prints nothing if it does not respond.
next_step() {
    case $(member_field "$1" state) in
        "" | "core does not answer") ;;
        uninitialised) echo init ;;
        initialised) echo join ;;
        *) echo none ;;
    esac
}
has_a_core() { [[ $(next_step "$1") =~ ^(join|none)$ ]]; }
has_joined() { [ "$(next_step "$1")" = none ]; }

# admin_with_retry DONE MEMBER COMMAND...: the core hashes passwords, so on a busy machine it may answer too late.
# Without an answer (exit 3) the command is retried, for three attempts in all, unless `DONE MEMBER` reports that it
# took effect.
admin_with_retry() {
    local is_done=$1 try code
    shift
    for try in 1 2 3; do
        admin "$@" && return 0
        code=$?
        [ "$code" -eq 3 ] || break
        ! "$is_done" "$1" || return 0
        [ "$try" -eq 3 ] || echo "asking $1 again" >&2
    done
    return "$code"
}

# Initializes a core, unless an interrupted run already did. CORE_POLICIES names an optional policy template.
init_core() {
    [ "$(next_step "$1")" != init ] ||
        admin_with_retry has_a_core "$1" init "$1" --so-pin-file "$(pin "so-$1")" ${CORE_POLICIES:+--policy-template "$CORE_POLICIES"} >/dev/null
}

make_cluster() {
    echo "making the cluster with m1"
    init_core m1
    admin m1 cluster create demo-cluster --so-pin-file "$(pin so-m1)" --po-pin-file "$(pin po)" --co-pin-file "$(pin co)" \
        --domain-out "$(pin domain)" >/dev/null
    wait_for 20 "m1 to be authorized" member_is m1 authorized
}

join_member() { # join_member m4 [INVITED BY]
    echo "joining $1"
    init_core "$1"
    (umask 077; admin_with_retry false "${2:-m1}" --json member invite --po-pin-file "$(pin po)" | tail -n 1 |
        python3 -c 'import json,sys; print(json.load(sys.stdin)["token"])' >"$DIR/secrets/token.$1")
    admin_with_retry has_joined "$1" member join "$(cat "$DIR/secrets/token.$1")" --so-pin-file "$(pin "so-$1")" \
        --domain-pin-file "$(pin domain)" >/dev/null
    rm -f "$DIR/secrets/token.$1"
    wait_for 30 "$1 to be authorized" member_is "$1" authorized
}

keyring() { "$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" "$@"; }
has_slot() { keyring slots 2>/dev/null | grep -qw demo; }

make_client() {
    if [ ! -e "$DIR/client/ringkeep.conf" ]; then
        echo "registering a client and making the keyring demo"
        admin m1 client register demo-client --out "$DIR/client" --po-pin-file "$(pin po)" >/dev/null
    fi
    [ ! -e "$DIR/made" ] || return 0
    new_pin demo-first.pin
    admin m1 keyring list | grep -qw demo || admin m1 keyring create demo --co-pin-file "$(pin co)" --password-pin-file "$(pin demo-first)" >/dev/null
    has_slot || admin m1 keyring assign demo demo-client --po-pin-file "$(pin po)" >/dev/null
    wait_for 10 "the client to see the keyring" has_slot
    # The initial password cannot be used for keys until the keyring's owner has changed it.
    keyring keyring passwd demo --pin-file "$(pin demo-first)" --new-pin-file "$(pin demo)" >/dev/null
    rm -f "$(pin demo-first)"
    touch "$DIR/made"
}

# After a full restart all members are sealed, so the CO must authorize one of them.
authorize_one() {
    local m
    for m in $(members); do
        if member_is "$m" authorized; then return 0; fi
    done
    echo "authorizing m1 with the CO's password"
    admin m1 cluster authorize --co-pin-file "$(pin co)" >/dev/null
}

# Waits for the other members to unseal from a peer. Authorizes any that do not, as after two hours of downtime.
authorize_remaining() {
    local m since
    for m in $(members); do
        since=$SECONDS
        until member_is "$m" authorized; do
            if [ $((SECONDS - since)) -ge $((INHERIT_SECONDS * ${WAIT_FACTOR:-1})) ]; then
                echo "authorizing $m, too"
                admin "$m" cluster authorize --co-pin-file "$(pin co)" >/dev/null || true # it may just have unsealed
                break
            fi
            nap 0.2
        done
        wait_for 30 "$m to be authorized" member_is "$m" authorized
    done
}

# Creates or unseals the cluster, its client and its keyring. The members must be running, and the secrets exist.
serve() {
    local m
    for m in $(members); do wait_for 20 "the admin socket of $m" admin "$m" --json status; done
    for m in $(members); do
        case $m/$(next_step "$m") in
            m1/init | m1/join) make_cluster ;;
            */init | */join) join_member "$m" ;;
        esac
    done
    authorize_one
    authorize_remaining
    make_client
}

print_summary() { # the argument is the prefix of the make targets
    cat <<EOF

A cluster of $(members | wc -l) members is up with the keyring 'demo'.
  module         $BUILD/libringkeep-pkcs11.so
  configuration  export RINGKEEP_CONF=$DIR/client/ringkeep.conf
  PIN file       $DIR/secrets/demo.pin
  try            pkcs11-tool --module $BUILD/libringkeep-pkcs11.so --list-slots
  next           make ${1}demo · make ${1}status · make ${1}down
The PIN files under $DIR/secrets are a convenience for development; a real cluster has none.
EOF
}
