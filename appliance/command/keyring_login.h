/* SPDX-License-Identifier: Apache-2.0 */
/* Logs a keyring role in at the admin socket, with the request's envelope "password". The attempt
 * is reserved and resolved in the log like an application's (docs/internals/replication.md 3), so
 * this gives nobody extra guesses. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_COMMAND_KEYRING_LOGIN_H
#define RINGKEEP_APPLIANCE_COMMAND_KEYRING_LOGIN_H

#include "appliance/command/request.h"
#include "appliance/state/exemption.h"
#include "appliance/state/new_record.h"
#include "appliance/state/reservations.h"
#include "sks/blob.h"

/* Must be the first member of r->state. The caller sets keyring_id. */
struct admin_keyring_login {
    uint8_t keyring_id[ID_SIZE];
    uint8_t client[32];               /* key hash of the client that may use the ticket, or zero */
    uint8_t ticket[BLOB_TICKET_SIZE]; /* set on success */
    struct reservation reserved;
    struct command_origin resolve;
    bool spent; /* a wrong password may have been compared */
    unsigned role;
    enum err result;
    admin_cb next;
    bool change;      /* change the password instead; needs admin_keyring_login_drop */
    bool password_ok; /* the core accepted the password */
    struct new_record record;
    /* If step (enum core_rotation) is set, the password authorizes that step for the role `target`.
     * This needs the PO's login and admin_keyring_login_drop. */
    unsigned step;
    uint32_t target;
    bool spared;             /* the step was refused, because it had the role's last attempt */
    admin_cb after_step;     /* for app_overlap.c */
    uint32_t new_mark;       /* of the password that a replacement has set */
    uint64_t retry_until_ms; /* waits until then for the role's other attempts to finish */
    struct exemption exemption;
    uint64_t put_index; /* of the command that stored `record`, or 0 */
    /* Optional hooks: `ask` adapts the core request, `take` reads its reply, `fail` reports
     * errors. */
    void (*ask)(struct admin_request *r, struct core_request *login, uint64_t keyrings);
    enum err (*take)(struct admin_request *r, const struct core_reply *core);
    void (*fail)(struct admin_request *r, enum err e);
};
void admin_keyring_login_drop(void *state);
/* A tail call: next runs only on success. */
void admin_keyring_login(struct admin_request *r, unsigned role, admin_cb next);

#endif
