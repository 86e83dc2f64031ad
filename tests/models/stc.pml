/* SPDX-License-Identifier: Apache-2.0 */
/* Models the Secure Trusted Channel (docs/internals/stc.md) with perfect cryptography. The daemon
 * carries every message, and may assemble new ones from what it has seen or can compute. It must
 * never learn a channel's keys, or have a change made twice.
 *
 *   model            code
 *   hello, finish    stc_hello_make and stc_accept_check, proto/stc/handshake.c
 *   open             keymgr_stc_open, hsm-sim/core/login/stc_channels.c
 *   deliver          worker_stc_open, hsm-sim/core/worker/stc_tunnel.c
 *
 * A key share is named by its owner, and a channel's keys by the two shares. The client opens twice,
 * as for a failover. Besides the ticket, the daemon has one of these:
 *   tls_key    the registered client's TLS key;
 *   password   the password, and so a ticket and ts of its own, in the registered client's name;
 *   stranger   the same in the name of its own, unregistered key. */

/* Seeded bugs. tests/e2e/raft/spin_models.sh enables each in turn, and Spin must find it. */
#define proof_without_share 1     /* the proof of the ticket secret omits the client's share */
#define signature_without_share 2 /* the signature omits the client's share */
#define any_identity 3            /* the registered identities are not checked */
#define keys_without_ts 4         /* the channel keys do not depend on the ticket secret */
#define fixed_core_share 5        /* the core uses one share for all handshakes */
#define spent_at_worker 6         /* only workers, not the key manager, detect replays */

c_decl { \#include <stdlib.h> }
#define has(bug) (chosen == bug)
byte chosen;

#define DAEMON 3 /* the daemon's key share; the client and the core use 1 and 2 */
mtype = { tls_key, password, stranger };
mtype world;
bit sent[4];      /* the client has sent a hello with this share */
byte peer[4];     /* the peer's share with which the client completed that handshake */
byte made[4];     /* how often the core executed the change sent on that channel */
byte handles;
byte offered[3];  /* the client's share, by channel handle */
byte answered[3]; /* the core's share, by channel handle */
bit spent[3], seen[6];

#define any_sent (sent[1] || sent[2])
#define proves(share) (world != tls_key || sent[share] || (has(proof_without_share) && any_sent))
#define signs(share) (world != password || sent[share] || (has(signature_without_share) && any_sent))
#define listed(share) (world != stranger || sent[share] || has(any_identity))

inline hello(share) { d_step { !sent[share] -> sent[share] = 1 } }

inline open(share)
{
    d_step {
        handles < 2 && proves(share) && signs(share) && listed(share) ->
        assert(share != DAEMON);
        handles++;
        offered[handles] = share;
        answered[handles] = (has(fixed_core_share) -> 1 : handles)
    }
}

/* Only the core can confirm a handshake: the daemon never has the client's ticket secret (ts). */
#define by_core(h, share, other) (offered[h] == share && answered[h] == other)
inline finish(share, other)
{
    d_step {
        sent[share] && peer[share] == 0 &&
        (by_core(1, share, other) || by_core(2, share, other) || (other == DAEMON && has(keys_without_ts))) ->
        assert(other != DAEMON);
        peer[share] = other
    }
}

inline deliver(h, worker)
{
    d_step {
        h <= handles && peer[offered[h]] == answered[h] && !seen[2 * h + worker] &&
        (!spent[h] || has(spent_at_worker)) ->
        seen[2 * h + worker] = 1;
        spent[h] = 1;
        made[offered[h]]++;
        assert(made[offered[h]] == 1)
    }
}

#define EACH(n) :: hello(n) :: open(n) :: finish(n, 1) :: finish(n, 2) :: finish(n, DAEMON) :: deliver(n, 0) :: deliver(n, 1)

active proctype stc()
{
    c_code { now.chosen = getenv("BROKEN") ? atoi(getenv("BROKEN")) : 0; };
    if
    :: world = tls_key
    :: world = password
    :: world = stranger
    fi;
    do
    EACH(1) EACH(2)
    :: open(DAEMON)
    od
}
