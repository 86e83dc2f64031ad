/* SPDX-License-Identifier: Apache-2.0 */
/* The core's classification of an object that is being destroyed or replaced. Daemons cannot open
 * the object, but a later restore must know whether it may be brought back. */
#ifndef RINGKEEP_PROTO_STORED_DESTROYS_H
#define RINGKEEP_PROTO_STORED_DESTROYS_H

#include "proto/stored/kind.h"

/* The reply number of DESTROY_CHECK. These numbers are stored. */
enum destroys {
    DESTROYS_OBJECT = 0,
    DESTROYS_DAMAGED = 1,
    DESTROYS_RECORD = 2,
    DESTROYS_CREDENTIAL = 3, /* a credential that is revoked by deleting it */
    DESTROYS_LOGIN = 4,      /* a credential that is also revoked by replacing it */
    DESTROYS_KINDS
};
enum destroys destroys_of(enum stored_kind kind);

/* The section `ties` of DESTROY_CHECK, which ends after the last tie that the object has. A tie is
 * a keyed hash of a key's name or CKA_ID, and so is common to its versions, halves and
 * certificates.
 */
#define DESTROY_TIE 16u
#define DESTROY_TIES 2u
struct destroy_ties {
    uint8_t spared; /* 1 if the object has an approval rule */
    uint8_t tie[DESTROY_TIES][DESTROY_TIE];
};

/* What a keyring's tombstone tells an HA group (client/ha/unrecorded.c). */
#define DESTRUCTIONS_ASKED 128u /* ids in one request */
enum destruction_flag {
    /* These two bits are stored. */
    DESTRUCTION_ORIGINAL = 1 << 0, /* the object was made in this keyring, and not copied into it */
    DESTRUCTION_HAD_STATE = 1 << 1,
    DESTRUCTION_PURGED = 1 << 2 /* by command, and no object has the id now */
};
struct destruction {
    /* The keyring's next handle at that moment. 0 if the object has returned, was damaged, or was
     * destroyed below cluster version 11. */
    uint64_t number;
    uint64_t at_us; /* Unix time */
    uint32_t flags;
    uint64_t returned_us; /* when the keyring got the id again, if it has it now; otherwise 0 */
};
/* An inserted, cloned or restored object has the time as its generation. */
#define RETURNED_GENERATION_MIN 1000000000u

#endif
