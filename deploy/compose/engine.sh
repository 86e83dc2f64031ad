# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Finds the container engine. If none responds, prints a message and exits with 3. Source it after lib.sh.
no_engine() { printf 'error: %s\n' "$*" >&2; exit 3; }

need_engine() {
    local output
    command -v docker >/dev/null || no_engine "no container engine: there is no docker command (apt-get install docker.io docker-compose)"
    output=$(timeout 15 docker version --format '{{.Server.Version}}' 2>&1) ||
        no_engine "no container engine answers: ${output##*$'\n'}; start it (systemctl start docker) and see that you may use it (docker version)"
}

as_root() {
    if [ "$(id -u)" -eq 0 ]; then
        "$@"
    elif command -v sudo >/dev/null; then
        sudo "$@"
    else
        fail "not root and no sudo here; as root: $*"
    fi
}
