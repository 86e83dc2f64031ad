/* SPDX-License-Identifier: Apache-2.0 */
/* What is said about the roles of a keyring: the core's word (who exists, must change,
 * its own count) with the replicated counters. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_ATTEMPTS_H
#define RINGKEEP_APPLIANCE_STATE_ATTEMPTS_H

#include "proto/core.h"
#include "keyring/store/query.h"

struct roles_fact {
    unsigned role;
    bool must_change;
    bool locked;         /* no try is taken until somebody sets the role anew */
    bool resettable;     /* and somebody can */
    bool tried;          /* a wrong password since the last right one, at whichever member */
    unsigned tries_left; /* before the lock, or before pauses begin */
    uint64_t wait_s;     /* until the next try is taken */
};
/* keyring: Ringkeep__KeyringRow. rows: section 0 of KEYRING_ROLES. now_s: Unix. */
enum err roles_info(const struct store_view *view,
                    const void *keyring,
                    struct bytes rows,
                    uint64_t now_s,
                    struct roles_fact out[ROLE_COUNT],
                    size_t *count) MUST_USE;

/* What the cluster's counters say of the keyring's roles that take no try now, and what to do:
 * "" and false where all do. Cores count for themselves, too (roles_info). */
#define ROLES_HINDRANCE 160u
bool roles_hindrance(const struct store_view *view,
                     const void *keyring,
                     uint64_t now_s,
                     char out[ROLES_HINDRANCE]);

#endif
