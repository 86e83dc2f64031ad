/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a client at members that are current (docs/internals/load-balancing.md 12). Each request
 * asks for one, and a member that is not answers ERR_BEHIND. Only after a call has tried every
 * member in vain does the client accept stale answers, for a few seconds. Requires the client's
 * lock. */
#ifndef RINGKEEP_CLIENT_LINK_CURRENT_H
#define RINGKEEP_CLIENT_LINK_CURRENT_H

#include <stdbool.h>
#include <stdint.h>

struct ringkeep_client;
struct client_call;
struct client_conn;
struct client_slot;

struct client_current {
    uint64_t replies;        /* from current members */
    uint64_t stale_until_ms; /* stale answers are accepted until then */
    uint64_t seek_at_ms;     /* one call looks for a current member again from then on */
    uint64_t called_ms;      /* the last call that accepted stale answers */
    unsigned calls;          /* such calls in close succession */
    bool refused;            /* a current member says that this client is not registered */
};

/* A call's search for a current member. */
struct client_seeking {
    bool wanted;       /* the call may go to any member */
    bool for_all;      /* it looks on behalf of the calls that accept stale answers */
    uint64_t replies;  /* client_current.replies when the round began */
    uint64_t until_ms; /* the end of the search; 0 unless this round has had ERR_BEHIND */
};

/* Whether the client has recently looked for a current member, and found none. */
bool client_current_is_lacking(const struct ringkeep_client *c);
void client_current_begin(struct client_call *call);
/* Returns the frame flags for a request that the call sends now. */
unsigned client_current_flags(const struct client_call *call, unsigned type);
/* Learns from a reply whether its member is current. */
void client_current_note(struct ringkeep_client *c, const struct client_slot *slot);
/* Notes that a member has answered the call with ERR_BEHIND. */
void client_current_sent_away(struct client_call *call);
/* Ends a round of attempts. Returns true if the call should now ask the stale members again. */
bool client_current_end_round(struct client_call *call);

#endif
