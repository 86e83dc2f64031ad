# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# Requests to the Kubernetes API, for the chart's Jobs.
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
