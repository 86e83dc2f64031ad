# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Members as pairs of unprivileged containers, for a test and a benchmark. Source it after deploy/compose/lib.sh. The
# container mN has the daemon, and mN-core the core. Their volumes are directories in $DIR/mN that root owns, prepared
# as Kubernetes does for a pod with an fsGroup.
FS_GROUP=2000
confined=(--label "com.docker.compose.project=$PROJECT" --read-only --cap-drop ALL --security-opt no-new-privileges)
unprivileged=("${confined[@]}" --group-add "$FS_GROUP" --ulimit memlock=65536)

containers_begin() { # builds the image, and creates a network that leads nowhere
    "${repo:?}/deploy/compose/image.sh" >"$DIR/image.log" || return
    docker tag "$(tail -n 1 "$DIR/image.log")" "$RINGKEEP_IMAGE" && RINGKEEP_NET=$(choose_net) &&
        docker network create --internal --subnet "$RINGKEEP_NET.0/24" "$(network)" >/dev/null
}
containers_end() {
    containers | xargs -r docker rm -fv >/dev/null
    docker network rm "$(network)" >/dev/null 2>&1 || true
    docker rmi --no-prune "$RINGKEEP_IMAGE" >/dev/null 2>&1 || true
}
apply_fs_group() { # MEMBER
    local volumes=("$DIR/$1"/{daemon,core,mtk,link,socket})
    mkdir -p "${volumes[@]}" && chgrp -hR "$FS_GROUP" "${volumes[@]}" && chmod -R g+rwX "${volumes[@]}" &&
        find "${volumes[@]}" -type d -exec chmod g+s {} +
}
# Without the opt-out, a core would not start on a developer's machine that has swap and cgroup version 1.
run_core() { # MEMBER [OPTION OF docker run...]
    docker run -d --name "$(container "$1-core")" "${unprivileged[@]}" --user 991:991 --network none --memory 176m --memory-swap 176m \
        -e "RINGKEEP_ALLOW_SWAP=$(grep -q ^/ /proc/swaps && echo yes || echo no)" -v "$DIR/$1/core:/var/lib/ringkeep-core" \
        -v "$DIR/$1/mtk:/var/lib/ringkeep-mtk" -v "$DIR/$1/link:/run/ringkeep-link" "${@:2}" "$RINGKEEP_IMAGE" --core >/dev/null
}
run_daemon() { # MEMBER [OPTION OF docker run...]
    docker run -d --name "$(container "$1")" "${unprivileged[@]}" --user 990:990 --network "$(network)" --ip "$(address "$1")" \
        --memory 80m --memory-swap 80m --tmpfs /tmp -v "$DIR/$1/daemon:/var/lib/ringkeep-daemon" -v "$DIR/$1/socket:/run/ringkeep" \
        -v "$DIR/$1/link:/run/ringkeep-link:ro" "${@:2}" "$RINGKEEP_IMAGE" --daemon "$1" "$(address "$1")" >/dev/null
}
# shellcheck disable=SC2034
admin_options() { ADMIN_OPTIONS=(--socket "$1/socket/admin.sock"); }
