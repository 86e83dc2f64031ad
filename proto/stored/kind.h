/* SPDX-License-Identifier: Apache-2.0 */
/* The kinds of stored things (proto/table/stored.def), and how to recognize each. Thread-safe. */
#ifndef RINGKEEP_PROTO_STORED_KIND_H
#define RINGKEEP_PROTO_STORED_KIND_H

#include "base/bytes.h"

#define STORED_LABEL_PREFIX "ringkeep/" /* followed by the space, this is a record's label */
#define STORED_SPACE_MAX 32u
#define STORED_NAME_MAX 255u
#define STORED_VALUE_MAX 40960u
#define STORED_FINGERPRINT 16u

enum stored_kind {
#define STORED(name, ...) STORED_##name,
#include "proto/table/stored.def"
    STORED_KINDS
};
enum stored_owner {
    STORED_OWNER_KEY, /* it is copied and destroyed with its key */
    STORED_OWNER_APPLICATION,
    STORED_OWNER_KEYRING,
    STORED_OWNER_GATEWAY, /* a credential */
    STORED_OWNER_GROUP
};
enum stored_operation {
    STORED_BACKUP,
    STORED_RESTORE,
    STORED_CLONE,
    STORED_ARCHIVE,
    STORED_SYNCHRONIZE,
    STORED_OPERATIONS
};
enum stored_action {
    STORED_DO_COPY,   /* added if the target lacks it */
    STORED_DO_MERGE,  /* the same, and otherwise combined with the target's (merge.h) */
    STORED_DO_SEED,   /* copied into an empty keyring, and otherwise treated as REPORT */
    STORED_DO_REPORT, /* left out, and the user is told */
    STORED_DO_SKIP    /* left out, because it has no meaning elsewhere */
};
/* An SMK rollover reseals it as an object, or with the keyring's record. */
enum stored_rollover { STORED_RESEAL_OBJECT, STORED_RESEAL_ANNEX };
/* What its destruction means for a later restore of the entire keyring. */
enum stored_deletion {
    STORED_DELETE_TOMBSTONE, /* it returns only with --with-destroyed */
    STORED_DELETE_REVOKE,    /* it never returns */
    STORED_DELETE_SUPERSEDE, /* the same, also for a value that was replaced */
    STORED_DELETE_FORGET     /* it returns with the keyring's record */
};
/* CHANGES: writes are audited under the kind's noun, and reads are not audited. */
enum stored_audit { STORED_AUDIT_OBJECT, STORED_AUDIT_CHANGES };

struct stored_row {
    const char *noun, *space;
    enum stored_owner owner;
    enum stored_action action[STORED_OPERATIONS];
    enum stored_rollover rollover;
    enum stored_deletion deletion;
    enum stored_audit audit;
};
const struct stored_row *stored_row(enum stored_kind kind);
bool stored_is_record(enum stored_kind kind);
/* STORED_RECORD for a space without a row. */
enum stored_kind stored_kind_of_space(struct bytes space);

struct stored_name {
    struct bytes space; /* empty unless it is a record */
    struct bytes name;  /* a record's name, or else the label without a final zero */
};
/* A record is a private data object whose id is the hash of its space and name, so no label can
 * make another object pass for one. *name borrows from the attributes; name may be NULL. */
enum stored_kind stored_kind_of(const uint8_t id[ID_SIZE],
                                struct bytes attributes,
                                struct stored_name *name);
void stored_record_id(struct bytes space, struct bytes name, uint8_t out[ID_SIZE]);
/* The id that a CU's object gets, so that it cannot occupy that of a record or a version. Not used
 * with STC, whose clients reject any id but the requested one. */
void stored_crypto_user_id(const uint8_t requested[ID_SIZE], uint8_t out[ID_SIZE]);
/* Skips the id with which a record's CKA_VALUE starts. ERR_BAD_CONTENT. */
enum err stored_record_value(const uint8_t id[ID_SIZE],
                             struct bytes stored,
                             struct bytes *out) MUST_USE;

/* A hash of the attributes that follow from an object's value. Objects with different fingerprints
 * are different. A post-quantum private key has no such attribute: compare its public key too. */
void stored_fingerprint(struct bytes attributes, uint8_t out[STORED_FINGERPRINT]);

#endif
