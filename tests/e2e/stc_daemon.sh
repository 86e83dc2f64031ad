#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Tests STC against a daemon that records, swaps, replays and alters traffic. A plain client is the control.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../lib/e2e.sh"
# shellcheck source=tests/lib/stc.sh
. "$here/tests/lib/stc.sh"
daemon=$BUILD/tests/stc/bin/ringkeepd
export BIN=${daemon%/*}
ctl=$DIR/m1/ctl
under() { # under MODE COMMAND...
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

t "the known answers are those of the Python implementation" diff <(python3 "$here/tests/vectors/stc.py") "$here/tests/vectors/stc.inc"
MEMBERS=1 WORKERS=2 t "a member with the test daemon is up" up
t "client register --stc sets it up in one step" register_secure

application client open-marker
t "control: a plain client works" under record gives OK key sign verify key label list
t "control: the daemon records its data" recorded open-marker-data
t "control: and its labels" recorded open-marker-label
t "control: the daemon swaps its key" under swap-key gives OK sign
t "control: so the signature is another key's" gives SIGNATURE_INVALID verify
t "control: the daemon injects a request" under inject gives OK sign
t "control: and reads the signature" has_results 'SIGN OK 64' 1
t "control: the daemon forges a verification" under drop-verdict gives OK verify-other

t "the KRSO sets policy 37" secure policy set --keyring demo --policy 37=1
t "policy 37: an open plain session signs nothing" no_signature inject POLICY
t "policy 37: a plain login is refused with the cause" refused_text 1 'policy 37 \(force_stc\).*stc = yes' plain key list demo

application secure hidden-marker
t "a client with STC works" under record gives OK key sign verify label list
t "recording: no signature is readable" is "$(results 'SIGN OK 0') $(results SIGN)" "1 1"
t "a search by label works" secure sign demo hidden-marker-label --in "$here/VERSION" --out "$DIR/signature"
t "recording: no marker from data or labels" no_match -aq hidden-marker "$ctl/traffic"
t "the core's error reaches the client" gives SIGNATURE_INVALID verify-other
t "recording: but not the daemon" has_results 'VERIFY STC_PRIVATE' 1
t "reply: an earlier one is refused" under replay-reply gives STC_CHANNEL sign
t "the client opens another channel" gives OK sign
t "request: an older generation of the key" no_signature swap-key LAGGING sign-briefly
t "another key" gives OK key
t "request: a swapped key" no_signature swap-key STC_CHANNEL
t "request: altered" no_signature alter STC_CHANNEL
t "request: the core closes the channel and logs it" grep -rq 'channel closed' "$DIR/m1/log"
t "request: a swapped operation" no_signature swap-operation STC_CHANNEL
t "request: injected" no_signature inject STC_REQUIRED
t "request: injected for the key manager" under inject refused_text 1 'secure trusted channel' secure key trust demo 0123456789abcdef0123456789abcdef
t "request: added data is ignored" under add-data gives OK sign verify
t "the daemon replays four times" under replay gives OK sign secret
t "the core answers them" wait_ok 10 "the replays" has_results '(SIGN|GENERATE_KEY)' 10
t "replay: a change is made once" is "$(results 'GENERATE_KEY OK')" 1
t "replay: each worker refuses a use that it has seen" has_results 'SIGN STC_CHANNEL' 3
t "replay: no signature is readable" is "$(results 'SIGN OK [1-9]')" 0
t "reply: a failed verification cannot be called valid" under claim-valid gives SIGNATURE_INVALID verify-other
t "reply: nor without the core's verdict" under drop-verdict gives STC_CHANNEL verify-other
t "reply: swapped attributes" under swap-labels gives STC_CHANNEL list
t "reply: swapped handles" under swap-handles gives STC_CHANNEL list
t "reply: altered" under alter-reply gives STC_CHANNEL sign
t "handshake: the ticket opens no plain session" no_signature drop-hello STC_REQUIRED
t "handshake: an altered hello" no_signature alter-hello STC_CHANNEL
t "handshake: an altered answer" no_signature alter-accept STC_CHANNEL
t "the login has survived all of it" gives OK sign verify list

t "the KRSO revokes the identity" plain stc revoke demo secure
t "revoked: the open channel signs nothing" no_signature none STC_IDENTITY
t "revoked: a login names the cause" refused_text 4 'not registered for STC.*stc register' secure key list demo
t "the client logs out" gives OK logout
t "without a channel it sends no data" gives LOGIN_REQUIRED verify
t "and lists only public objects" gives NOTFOUND list
t "reply: a private key among them is refused" under invent-key gives STC_CHANNEL list
e2e_finish
