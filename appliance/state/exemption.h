/* SPDX-License-Identifier: Apache-2.0 */
/* The daemon's part in exempting a client from the delay that others' failures cause
 * (docs/internals/replication.md 28). It passes the client's last login from the store to the core,
 * and the result back to the store. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_EXEMPTION_H
#define RINGKEEP_APPLIANCE_STATE_EXEMPTION_H

#include "appliance/state/reservations.h"
#include "keyring/store/passwords.h"

struct Ringkeep__LoginReserve;
struct Ringkeep__LoginNote;

/* One attempt. The caller sets `client`, and the rest starts as zero. */
struct exemption {
    const uint8_t *client; /* its key hash, or NULL if the attempt is nobody's */
    struct last_login last;
    uint64_t flags;    /* for the core's request: KEYMGR_EXEMPTION */
    bool has_failures; /* the role had some before the comparison */
    bool crowded;      /* other clients wait only for attempts in progress, and not for a delay */
    /* The result. */
    bool wrong;   /* the core refused the password */
    bool keeps;   /* it was correct, but clears no wrong passwords */
    bool changed; /* `last` must be stored */
};

void exemption_reserve(const struct exemption *x, struct Ringkeep__LoginReserve *m);
/* Before the comparison, with a view that shows the reservation. */
enum err exemption_read(struct exemption *x,
                        const struct store_view *view,
                        const struct Ringkeep__KeyringRow *keyring,
                        const struct reservation *v) MUST_USE;
/* After it. Notes a wrong password in v, and returns the error for the client. */
enum err exemption_compared(struct exemption *x,
                            enum err e,
                            const struct core_reply *core,
                            struct reservation *v) MUST_USE;
/* Takes the section `password` of the core's reply as the client's last login. */
void exemption_earn(struct exemption *x, struct bytes password);
/* Fills in the note for a LoginResolve, if x->changed. It borrows the client. */
void exemption_note(const struct exemption *x, struct Ringkeep__LoginNote *out);
/* Whether a correct password leaves the store as it is. */
bool exemption_changes_nothing(const struct exemption *x);

#endif
