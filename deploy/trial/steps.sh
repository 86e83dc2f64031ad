# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Turns running members into a serving cluster with `ringkeep apply`, for up.sh and compose/up.sh. Source it after
# lib.sh.

# shellcheck source=deploy/trial/quoted.sh
. "$(dirname "${BASH_SOURCE[0]}")/quoted.sh"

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

# declare_members LABEL MEMBER...: prints a declaration. With an empty LABEL, it creates no cluster. CORE_POLICIES names
# an optional policy template.
declare_members() {
    local m ADMIN_OPTIONS
    printf '[cluster]\nwait = %s\n' $((30 * ${WAIT_FACTOR:-1}))
    printf '%s_pin_file = secrets/%s.pin\n' po po co co
    [ ! -e "$(pin domain)" ] || echo 'domain_pin_file = secrets/domain.pin' # a restart does not need it
    [ -z "$1" ] || echo "label = $1"
    [ -z "${CORE_POLICIES:-}" ] || echo "policy_template = \"$CORE_POLICIES\""
    for m in "${@:2}"; do
        admin_options "$m"
        printf '[member %s]\n%s = %s\nso_pin_file = secrets/so-%s.pin\n' "$m" "${ADMIN_OPTIONS[0]#--}" "${ADMIN_OPTIONS[1]}" "$m"
    done
}
declare_client() { printf '%s\n' '[keyring demo]' 'pin_file = secrets/demo.pin' '[client demo-client]' 'directory = client' 'keyring = demo'; }

# Applies the declaration on standard input. Its paths stay relative, because a socket's path must be short.
apply_declared() {
    local code=0
    cat >"$DIR/cluster.conf"
    (cd "$DIR" && "$BUILD/ringkeep" --pins "$DIR/secrets/cores" apply cluster.conf </dev/null) || code=$?
    if [ "$code" -eq 3 ]; then
        last_errors >&2 || true
        echo "see $(where_logs)" >&2
    fi
    return "$code"
}

join_member() { declare_members '' "${2:-m1}" "$1" | apply_declared; } # join_member m4 [INVITED BY]

keyring() { "$BUILD/ringkeep" --config "$DIR/client/ringkeep.conf" "$@"; }

# Creates or unseals the cluster. The members must have been started, and the secrets exist. Once the client and the
# keyring are made, they are the user's to change or delete.
serve() {
    local names
    mapfile -t names < <(members)
    write_env
    if [[ -e $DIR/made && (-e $DIR/client || -e $(pin domain)) ]]; then
        declare_members '' "${names[@]}" | apply_declared
    else
        new_pin domain.pin
        { declare_members demo-cluster "${names[@]}" && declare_client; } | apply_declared && touch "$DIR/made"
    fi
}

# Writes the variables that let key commands omit the keyring and its password.
write_env() {
    cat >"$DIR/ringkeep.env" <<EOF
export PATH=$(quoted "$BUILD"):"\$PATH"
export RINGKEEP_CONF=$(quoted "$DIR/client/ringkeep.conf")
export RINGKEEP_PIN_FILE=$(quoted "$(pin demo)")
export RINGKEEP_KEYRING=demo
export RINGKEEP_PIN_FOR="\$RINGKEEP_PIN_FILE:krco:\$RINGKEEP_KEYRING:\$RINGKEEP_CONF"
EOF
}

# remove_served [FILE...]: removes these files, those that the functions above write, and DIR if nothing else is in it.
# Any project may have directories named secrets and client, so only known names are removed from them.
remove_served() {
    remove_client "$DIR/client"
    rm -f -- "$DIR"/secrets/{cores,group.domain,{po,co,demo,demo-first,domain,so-m[0-9]}.pin} "$DIR"/{made,cluster.conf,ringkeep.env} "$@"
    rmdir -- "$DIR/secrets" "$DIR" 2>/dev/null || true
    [ ! -d "$DIR" ] || echo "other files stay in $DIR: $(find "$DIR/" -mindepth 1 -maxdepth 1 -printf '%f\n' | sort | sed -n 1,20p | paste -sd ' ')"
}
remove_client() {
    rm -f -- "$1"/{ringkeep.conf{,.ha,.members},group.conf{,.ha,.members},client.{key,crt,spki},ca.crt,login.state{,.*}}
    rmdir -- "$1" 2>/dev/null || true
}

print_summary() { # the argument is the prefix of the make targets
    cat <<EOF

A cluster of $(members | wc -l) members is up with the keyring 'demo'.
  module         $BUILD/libringkeep-pkcs11.so
  configuration  export RINGKEEP_CONF=$(quoted "$DIR/client/ringkeep.conf")
  PIN file       $DIR/secrets/demo.pin
  key commands   . $(quoted "$DIR/ringkeep.env") && ringkeep key list
  try            pkcs11-tool --module $(quoted "$BUILD/libringkeep-pkcs11.so") --list-slots
  next           make ${1}demo · make ${1}status · make ${1}down
The PIN files under $DIR/secrets are a convenience for development; a real cluster has none.
EOF
}
