/* SPDX-License-Identifier: Apache-2.0 */
/* Tells a member what this process has done with a key without a core. It sends one request in each
 * minute for a key and a kind of note, and ignores failures. Thread-safe. */
#ifndef RINGKEEP_CLIENT_USE_NOTES_H
#define RINGKEEP_CLIENT_USE_NOTES_H

#include "base/bytes.h"
#include "client/include/ringkeep.h"
#include "proto/audit/statement.h"

enum use_note {
    USE_NOTE_USED,    /* it has used the key's public part */
    USE_NOTE_REFUSED, /* it has refused an attempt because of the key's state */
    USE_NOTE_FETCHED  /* a KMIP client has the key's value */
};
void use_notes_send(struct ringkeep_client *c,
                    const uint8_t keyring_id[ID_SIZE],
                    const uint8_t object_id[ID_SIZE],
                    enum use_note note);
/* Keeps a refusal for use_notes_flush. It never blocks, and needs no client. */
void use_notes_defer(const uint8_t keyring_id[ID_SIZE], const uint8_t object_id[ID_SIZE]);
/* Sends the deferred refusals of the keyrings to which this client is logged in. */
void use_notes_flush(struct ringkeep_client *c);

/* A gateway's notes about its callers. These two send each note that they are given, to a member
 * whose release knows it, and fail with ERR_RELEASE if there is none. */
enum err use_notes_state(struct ringkeep_client *c,
                         const uint8_t keyring_id[ID_SIZE],
                         const struct statement *statements,
                         size_t count,
                         uint8_t recorded[STATEMENTS]) MUST_USE;
/* ERR_BUSY: the member has no space for now. */
enum err use_notes_name_callers(struct ringkeep_client *c,
                                const uint8_t keyring_id[ID_SIZE],
                                const struct caller_use *uses,
                                size_t count) MUST_USE;

#endif
