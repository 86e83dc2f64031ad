# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Helpers for the Compose scripts: ../lib.sh adapted to members in containers. DIR holds the secrets, the client and
# compose.env; the members' data is in volumes. The project name is derived from DIR, so that clusters in different
# directories can run side by side.
DIR=${DIR:-run-compose}
# shellcheck source=deploy/lib.sh
. "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
# shellcheck source=deploy/compose/engine.sh
. "$repo/deploy/compose/engine.sh"
[ ! -e "$DIR/m1/ringkeepd.conf" ] || fail "$DIR holds a cluster of make up; give another DIR"
PROJECT=ringkeep-$(printf '%s' "$DIR" | sha256sum | cut -c1-8)
# Each cluster has its own image tag, so that a build in another checkout cannot replace its image.
export RINGKEEP_PROJECT=$PROJECT RINGKEEP_NET="" RINGKEEP_IMAGE=ringkeep:${PROJECT#ringkeep-}
RINGKEEP_FILE=$(sha256sum <"$repo/deploy/compose.yaml" | cut -c1-16)
export RINGKEEP_FILE
export COMPOSE_PROFILES=fourth # so that `compose down` also removes m4
# shellcheck source=/dev/null
[ ! -e "$DIR/compose.env" ] || . "$DIR/compose.env"

need_compose() {
    need_engine
    if docker compose version >/dev/null 2>&1; then
        compose_command=(docker compose)
    elif docker-compose version >/dev/null 2>&1; then
        compose_command=(docker-compose)
    else
        no_engine "neither 'docker compose' nor docker-compose works here (apt-get install docker-compose)"
    fi
}

compose() { # runs Docker Compose, and shows its output only on failure
    local output
    output=$(timeout $((180 * ${WAIT_FACTOR:-1})) "${compose_command[@]}" -p "$PROJECT" -f "$repo/deploy/compose.yaml" "$@" 2>&1 </dev/null) || {
        printf '%s\n' "$output" | tail -n 15 >&2
        fail "${compose_command[*]} $1"
    }
}
choose_net() { # prints an unused /24 in 10.89.0.0/16, searching from an offset derived from the project name
    { docker network ls -q | xargs -r docker network inspect -f '{{range .IPAM.Config}}{{println .Subnet}}{{end}}'; cat /proc/net/route; } |
        python3 "$repo/deploy/compose/free_net.py" "$PROJECT"
}
container() { printf '%s-%s' "$PROJECT" "$1"; }
network() { printf '%s_members' "$PROJECT"; }
address() { printf '%s.1%s' "$RINGKEEP_NET" "${1#m}"; }
running() { [ "$(docker inspect -f '{{.State.Running}}' "$(container "$1")" 2>/dev/null)" = true ]; }
volumes() { docker volume ls -q --filter "label=com.docker.compose.project=$PROJECT"; }
containers() { docker ps -aq --filter "label=com.docker.compose.project=$PROJECT"; }

# These override ../lib.sh. The host's CLI seals passwords before they pass through the container engine.
admin_options() { ADMIN_OPTIONS=(--via "docker exec -i -u ringkeep $(container "$1") ringkeep relay"); }
last_errors() {
    local m
    for m in $(members); do docker logs --tail 1000 "$(container "$m")" 2>&1 | grep ' error ' | tail -n 2 | sed "s/^/$m: /"; done
}
# Prints logged deaths and container restarts. A restart means that the launcher died; `docker kill` causes none.
deaths() {
    local m
    for m in $(members); do
        { docker logs "$(container "$m")" 2>&1 || true; } |
            sed -n "s/^[0-9]* death of /$(container "$m"): &/p"
        docker inspect -f '{{.RestartCount}}' "$(container "$m")" 2>/dev/null |
            sed -n "s/^[1-9].*/the launcher of $(container "$m") ended, and the engine restarted it & times/p" || true
    done
    [ ! -d "$DIR/second" ] || DIR=$DIR/second bash -c '. "$0" && deaths' "$repo/deploy/compose/lib.sh"
}
where_logs() { printf 'docker logs %s' "$(container mN)"; }
