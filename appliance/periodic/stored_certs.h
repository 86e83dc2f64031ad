/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks the certificates that keyrings hold as public objects, for `cert expiry`, `app show`,
 * `status` and the metrics. The core opens those without a login. Nothing is written: a keyring is
 * read once after the daemon starts, and from then on only its changes are. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_PERIODIC_STORED_CERTS_H
#define RINGKEEP_APPLIANCE_PERIODIC_STORED_CERTS_H

#include "appliance/limits.h"
#include "appliance/task/appliance.h"

struct stored_cert {
    uint64_t handle;
    uint8_t object_id[ID_SIZE];
    int64_t ends_s;
    bool is_ca;
    char label[LIMIT_CERT_TEXT], subject[LIMIT_CERT_TEXT], names[LIMIT_CERT_TEXT];
};
struct stored_keyring {
    struct stored_keyring *next; /* in the order of the ids */
    uint8_t id[ID_SIZE];
    char label[LIMIT_LABEL + 1];
    enum err error;   /* why the last pass could not read all of it */
    struct buf certs; /* pointers, in the order of the handles */
    /* The reader's position. */
    uint64_t index;  /* changes up to this log index are read or queued */
    uint64_t handle; /* while `lists`: the objects up to this handle are read or queued */
    bool lists;
    struct buf queue;
    size_t done; /* bytes of the queue */
};
static inline size_t stored_count(const struct stored_keyring *k)
{
    return k->certs.size / sizeof(struct stored_cert *);
}
static inline struct stored_cert **stored_list(const struct stored_keyring *k)
{
    return (struct stored_cert **)(void *)k->certs.data;
}
/* Returns the position of the first certificate whose handle is not below this one. */
size_t stored_position(const struct stored_keyring *k, uint64_t handle);

/* Sets a->stored_certs. */
enum err stored_certs_open(struct appliance *a) MUST_USE;
void stored_certs_close(struct appliance *a);
/* Call every second while the member is unsealed. */
void stored_certs_round(struct stored_certs *s);
/* Returns whether pass number *ticket has ended, and otherwise works toward it at full speed. A
 * ticket of 0 becomes the number of the next pass to begin. */
bool stored_certs_refresh(struct stored_certs *s, uint64_t *ticket);
/* The result is valid until the loop's next iteration. */
const struct stored_keyring *stored_certs_first(const struct stored_certs *s);
/* As of the last pass, the certificates that expire within LIMIT_EXPIRING_DAYS plus the keyrings
 * that could not be read. It omits those of stored_certs_kmip. Accepts NULL, as does the next. */
size_t stored_certs_ending(const struct stored_certs *s);
/* As of the last pass, the certificates of KMIP applications that expire within that time. */
struct kmip_expiry {
    unsigned count;
    int64_t first_s; /* seconds until the earliest expiry */
    char first[LIMIT_NAME + 1];
};
struct kmip_expiry stored_certs_kmip(const struct stored_certs *s);

#endif
