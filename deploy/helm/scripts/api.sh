# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Requests to the Kubernetes API and to the members' monitoring port, for the chart's scripts.
account=/var/run/secrets/kubernetes.io/serviceaccount
host=${KUBERNETES_SERVICE_HOST:?}
[[ $host != *:* ]] || host=[$host]
fail() { echo "error: $*, then repeat helm upgrade" >&2; exit 1; }

# request METHOD API RESOURCE [CURL OPTIONS]: prints the HTTP status, and writes the response to the file `response`.
request() {
    echo "Authorization: Bearer $(<"$account/token")" >headers
    curl -sSg --max-time 30 --retry 5 --retry-connrefused --cacert "$account/ca.crt" -H @headers \
        -H "Content-Type: application/json" -o response -w '%{http_code}' -X "$1" "${@:4}" \
        "https://$host:${KUBERNETES_SERVICE_PORT:?}/$2/namespaces/${NAMESPACE:?}/$3" ||
        fail "cannot reach the Kubernetes API; allow this pod's egress to it"
}

refused() { fail "cannot $1 the Secret $RELEASE-$2: $(jq -r .message response); correct that"; }

# The directory NAME mirrors the Secret $RELEASE-NAME.
load() {
    local status key
    mkdir "$1"
    status=$(request GET api/v1 "secrets/${RELEASE:?}-$1")
    [ "$status" != 404 ] || return 0
    [ "$status" = 200 ] || refused read "$1"
    mv response "$1.json"
    for key in $(jq -r '.data // {} | keys[]' "$1.json"); do
        jq -r --arg key "$key" '.data[$key]' "$1.json" | base64 -d >"$1/$key"
    done
}

# The update carries the resourceVersion that was read, so it fails if someone else has changed the Secret.
save() {
    local target=(PUT api/v1 "secrets/$RELEASE-$1") status file
    if [ ! -f "$1.json" ]; then
        target=(POST api/v1 secrets)
        jq -n --arg name "$RELEASE-$1" '{apiVersion: "v1", kind: "Secret", metadata: {name: $name,
            labels: {"app.kubernetes.io/created-by": (env.RELEASE + "-setup")}}}' >"$1.json"
    fi
    for file in "$1"/*; do printf '{"data": {"%s": "%s"}}' "${file##*/}" "$(base64 -w0 "$file")"; done |
        jq -s 'reduce .[] as $part ({}; . * $part)' "$1.json" - >body
    status=$(request "${target[@]}" --data-binary @body)
    [[ $status == 20[01] ]] || refused write "$1"
    mv response "$1.json"
}

scrape() { # POD
    echo "Authorization: Bearer $(</monitoring/token)" >scrape-headers
    curl -fsS --noproxy '*' --max-time 10 --cacert /monitoring/tls.crt -H @scrape-headers \
        --connect-to "::$1.${DOMAIN:?}:" "https://$RELEASE-members:9410/metrics"
}

# has_key METRICS WAY...: whether each way has given the member a key that its core accepts.
has_key() {
    local way
    for way in "${@:2}"; do grep -qxF "ringkeep_unseal_way_up{way=\"$way\"} 1" <<<"$1" || return; done
}
