#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests STC against a daemon that records, swaps, replays and alters traffic. A plain client is the control.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
daemon=$BUILD/tests/stc/bin/ringkeepd
export BIN=${daemon%/*}
ctl=$DIR/m1/ctl
under() { # under MODE COMMAND...: runs COMMAND while the test daemon misbehaves in this mode
    local code
    : >"$ctl/results"
    printf %s "$1" >"$ctl/mode" && chmod 644 "$ctl/mode"
    "${@:2}"
    code=$?
    : >"$ctl/mode"
    return "$code"
}
results() { grep -cE "^$1" "$ctl/results"; }
has_results() { [ "$(results "$1")" -ge "$2" ]; }
no_signature() { under "$1" gives "$2" "${3:-sign}" && is "$(results 'SIGN OK')" 0; }
recorded() { grep -aq -- "$1" "$ctl/traffic"; }

t "the STC test vectors match the Python implementation" diff <(python3 "$here/tests/vectors/stc.py") "$here/tests/vectors/stc.inc"
MEMBERS=1 WORKERS=2 t "a member with the test daemon is up" up
t "client register --stc sets up an STC client in one step" register_secure

application client open-marker
t "control: a plain client works" under record gives OK key sign verify key label list
t "control: the daemon records a plain client's data" recorded open-marker-data
t "control: the daemon records a plain client's labels" recorded open-marker-label
t "control: the daemon swaps a plain client's key unnoticed" under swap-key gives OK sign
t "control: the swapped key's signature does not verify" gives SIGNATURE_INVALID verify
t "control: the daemon injects a request" under inject gives OK sign
t "control: the daemon reads the signature of its injected request" has_results 'SIGN OK 64' 1
t "control: the daemon forges a verification" under drop-verdict gives OK verify-other

t "the KRSO sets policy 37" secure policy set --keyring demo --policy 37=1
t "policy 37: an open plain session signs nothing" no_signature inject POLICY
t "policy 37: a plain login is refused with the cause" refused_text 1 'policy 37 \(force_stc\).*stc = yes' plain key list demo

application secure hidden-marker
t "a client with STC works" under record gives OK key sign verify label list
t "recording: no signature is readable" is "$(results 'SIGN OK 0') $(results SIGN)" "1 1"
t "a search by label works" secure sign demo hidden-marker-label --in "$here/VERSION" --out "$DIR/signature"
t "recording: STC traffic reveals neither data nor labels" no_match -aq hidden-marker "$ctl/traffic"
t "the core's error reaches the client" gives SIGNATURE_INVALID verify-other
t "recording: the core's error is hidden from the daemon" has_results 'VERIFY STC_PRIVATE' 1
t "a replayed reply is refused" under replay-reply gives STC_CHANNEL sign
t "the client opens another channel" gives OK sign
t "a request with an older generation of the key signs nothing" no_signature swap-key LAGGING sign-briefly
t "a second key is generated" gives OK key
t "a request with a swapped key is refused" no_signature swap-key STC_CHANNEL
t "an altered request is refused" no_signature alter STC_CHANNEL
t "request: the core closes the channel and logs it" grep -rq 'channel closed' "$DIR/m1/log"
t "a request with a swapped operation is refused" no_signature swap-operation STC_CHANNEL
t "an injected signing request is refused" no_signature inject STC_REQUIRED
t "an injected key manager request is refused" under inject refused_text 1 'secure trusted channel' secure key trust demo 0123456789abcdef0123456789abcdef
t "request: added data is ignored" under add-data gives OK sign verify
t "the client works while the daemon replays each request four times" under replay gives OK sign secret
t "the core answers the replayed requests" wait_ok 10 "the replays" has_results '(SIGN|GENERATE_KEY)' 10
t "replay: the key is generated only once" is "$(results 'GENERATE_KEY OK')" 1
t "replay: a worker refuses a signing request that it has already seen" has_results 'SIGN STC_CHANNEL' 3
t "replay: no signature is readable" is "$(results 'SIGN OK [1-9]')" 0
t "the daemon cannot report a failed verification as valid" under claim-valid gives SIGNATURE_INVALID verify-other
t "a verification reply without the core's verdict is refused" under drop-verdict gives STC_CHANNEL verify-other
t "a reply with swapped attributes is refused" under swap-labels gives STC_CHANNEL list
t "a reply with swapped handles is refused" under swap-handles gives STC_CHANNEL list
t "an altered reply is refused" under alter-reply gives STC_CHANNEL sign
t "handshake: dropping the hello does not downgrade to a plain session" no_signature drop-hello STC_REQUIRED
t "handshake: an altered hello is refused" no_signature alter-hello STC_CHANNEL
t "handshake: an altered answer is refused" no_signature alter-accept STC_CHANNEL
t "the login still works after the daemon's tampering" gives OK sign verify list
t "stc list names the identity" is "$(plain --json stc list demo | json '[r["name"] for r in d["rows"]]')" "['secure']"

t "the KRSO revokes the identity" plain stc revoke demo secure
t "revoked: the open channel signs nothing" no_signature none STC_IDENTITY
t "revoked: a login names the cause" refused_text 4 'not registered for STC.*stc register' secure key list demo
t "the client logs out" gives OK logout
t "without a channel, the STC client sends no data" gives LOGIN_REQUIRED verify
t "without a channel, the STC client lists only public objects" gives NOTFOUND list
t "a private key invented by the daemon in a public listing is refused" under invent-key gives STC_CHANNEL list
t "the KRSO registers the identity again" plain stc register demo secure "$DIR/secure/client.crt"
t "the client logs in once it is registered again" secure key list demo
e2e_finish
