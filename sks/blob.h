/* SPDX-License-Identifier: Apache-2.0 */
/* The cleartext headers of the sealed formats (docs/internals/formats.md), which are parsed and
 * validated without any key. This is the only header of sks/ that keyring/ may include, so it
 * depends only on base/.
 *
 * Each format in sks/ has a cleartext header, by which the daemon stores and orders it, and a
 * sealed body that only a core opens. sks/smk/ seals objects under keys that derive from the SMK.
 * record.c seals a keyring's roles and policies, and a password unwraps the keyring key from its
 * role's row (record_row.c). The SMK reaches another core by clone.c or recovery.c, and keys leave
 * a keyring by container.c or migration.c.
 *
 * Integers are little-endian, times are Unix seconds, and ids are 16 random bytes. Parsers copy
 * their results; only a `struct bytes` borrows from the input. No I/O, clock or allocation.
 * Thread-safe.
 *
 * Errors, in the order of the checks: ERR_MALFORMED (total length, magic), ERR_UNSUPPORTED (format,
 * suite, kind), ERR_MALFORMED (zero bytes, lengths, cleartext fields). A parsed header is not
 * authenticated until a core has opened the sealed data. */
#ifndef RINGKEEP_SKS_BLOB_H
#define RINGKEEP_SKS_BLOB_H

#include "base/bytes.h"
#include "base/limits.h"

/* H(kind) = "RK" format suite kind 0 0 0 begins every sealed format. */
#define BLOB_PREFIX 8u
#define BLOB_FORMAT 1u
#define BLOB_SUITE 1u

enum blob_kind {
    BLOB_TOKEN = 1,
    BLOB_SESSION = 2,
    BLOB_OFFBOARD = 3,
    BLOB_PUBLIC = 4,
    BLOB_SYSTEM = 5,
    BLOB_DOMAIN_OFFER = 80, /* see sks/domain.h */
    BLOB_RECORD = 16,
    BLOB_TICKET = 17,
    BLOB_MEMBERSHIP = 18,
    BLOB_STATE = 19,
    BLOB_INVITE = 20,
    BLOB_CLUSTER_RECORD = 21,
    BLOB_CONTINUATION = 22, /* see sks/continuation.h */
    BLOB_DELEGATION = 24    /* see sks/delegation.h */
};

#define BLOB_HEADER 128u
#define BLOB_TAG 16u
#define BLOB_OVERHEAD (BLOB_HEADER + 2u * BLOB_TAG) /* a blob's size without its two sections */
#define BLOB_NONCE 23u
#define BLOB_K_MIN 48u

/* What a stored object's header says about its sealed state (proto/key/restriction.h). The log has
 * no core to ask, and must refuse a destruction that was checked before the key was protected. */
enum blob_mark { BLOB_UNMARKED, BLOB_HAS_STATE, BLOB_PROTECTED };
/* BLOB_UNMARKED for a malformed blob. */
enum blob_mark blob_mark(struct bytes blob);

/* The cleartext header of an object's blob. */
struct blob_header {
    uint8_t kind; /* BLOB_TOKEN..BLOB_SYSTEM */
    uint8_t smk_id[ID_SIZE];
    uint8_t keyring_id[ID_SIZE]; /* the cluster's id for a system object */
    uint8_t kk_id[ID_SIZE];      /* keyring key id; zero only for public and system objects */
    uint8_t object_id[ID_SIZE];
    uint8_t bind[ID_SIZE]; /* a session object's ticket family, a key_state_id, or zero */
    uint64_t generation;   /* starts at 1 and rises with each change */
    uint32_t len_a, len_k; /* sizes of the attribute and key sections, without tags */
    uint8_t nonce[BLOB_NONCE];
    uint8_t mark; /* enum blob_mark */
    uint8_t use;  /* of a marked object: its flags of RESTRICTION_LASTING */
};
enum err blob_parse(struct bytes blob, struct blob_header *out) MUST_USE;
/* Takes the first of several blobs, each followed by `extra` bytes, off *rest. ERR_MALFORMED. */
enum err blob_take(struct bytes *rest, size_t extra, struct bytes *out) MUST_USE;
/* The SMK that a blob, record or membership list names; zeros if it is too short. Borrowed. */
const uint8_t *blob_smk_id(struct bytes sealed);
/* Writes the 128 bytes. The header must be one that blob_parse would accept. */
void blob_header_write(const struct blob_header *h, uint8_t out[BLOB_HEADER]);
/* Validates a header before it is written. ERR_MALFORMED. */
enum err blob_header_check(const struct blob_header *h) MUST_USE;

/* A keyring or cluster record (formats.md 3) is header 96 || sealed body || tag 16, and at most
 * LIMIT_RECORD bytes. */
#define BLOB_RECORD_HEADER 96u
#define BLOB_FORMAT_ANNEX 2u
#define BLOB_ROLES 4u /* the KRSO, KRCO, LCO and CU, in this order */
/* The cleartext summary of sks/rotation.h. All zero until a password is rotated. */
struct blob_rotations {
    uint8_t old;                /* bit i: the old password of role i still works */
    uint16_t count[BLOB_ROLES]; /* the current password's rotation; it wraps around */
};
bool blob_rotations_exist(const struct blob_rotations *r);
/* Checks the password of rotation `count`, given the role's current rotation and whether its old
 * password works. ERR_TICKET_EXPIRED: it was ended. ERR_TICKET_LATE: it is newer than those. */
enum err blob_rotation_check(uint16_t current, bool has_old, uint16_t count) MUST_USE;
struct blob_record_header {
    uint8_t kind;   /* the kind that the caller requested */
    bool has_annex; /* format BLOB_FORMAT_ANNEX */
    uint8_t smk_id[ID_SIZE];
    uint8_t owner_id[ID_SIZE]; /* keyring id; cluster id for the cluster record */
    uint64_t version;          /* starts at 1 */
    uint64_t epoch;
    uint32_t len; /* size of the sealed body, without its tag */
    uint8_t nonce[24];
    struct blob_rotations rotations;
    uint8_t fast; /* bit i: role i has a fast row; bit BLOB_ROLES + i: its old password has */
};
/* Whether every working password of role i has a fast row. */
bool blob_record_is_fast(const struct blob_record_header *h, unsigned i);
enum err blob_record_parse(struct bytes record,
                           unsigned kind,
                           struct blob_record_header *out) MUST_USE;
void blob_record_header_write(const struct blob_record_header *h, uint8_t out[BLOB_RECORD_HEADER]);
/* Whether apply may replace a stored record: version == stored_version + 1 and epoch >=
 * stored_epoch. Pass 0, 0 if no record is stored. */
bool blob_record_accepts(uint64_t stored_version,
                         uint64_t stored_epoch,
                         uint64_t version,
                         uint64_t epoch);

/* A ticket (formats.md 4) is header 64 || sealed 184 || tag 16. */
#define BLOB_TICKET_HEADER 64u
#define BLOB_TICKET_SEALED 184u
#define BLOB_TICKET_SIZE (BLOB_TICKET_HEADER + BLOB_TICKET_SEALED + BLOB_TAG)
struct blob_ticket_header {
    uint8_t tk_id[ID_SIZE];
    uint8_t keyring_id[ID_SIZE];
    uint8_t nonce[24];
};
enum err blob_ticket_parse(struct bytes ticket, struct blob_ticket_header *out) MUST_USE;

/* A membership list (formats.md 5) is all cleartext, with the nonce and tag at the end. */
#define BLOB_MEMBERSHIP_HEADER 56u
#define BLOB_MEMBERSHIP_ROW 120u
enum blob_membership_state { BLOB_MEMBERSHIP_ACTIVE = 1, BLOB_MEMBERSHIP_REMOVED = 2 };
struct blob_membership_header {
    uint8_t smk_id[ID_SIZE];
    uint8_t cluster_id[ID_SIZE];
    uint64_t version;
    uint32_t peer_unseal_window_s;
    uint8_t count; /* 1..LIMIT_MEMBERSHIP_ROWS */
};
struct blob_membership_row {
    uint8_t member_id[ID_SIZE];
    uint8_t id_pub[32];
    uint8_t ak_pub[32];
    uint8_t spki_hash[32]; /* hash of the member's peer TLS key */
    uint8_t state;         /* enum blob_membership_state */
    uint8_t suite;         /* highest suite that the member can open */
};
/* Parses the header, and checks every row's state and padding, and that ids strictly ascend. */
enum err blob_membership_parse(struct bytes membership,
                               struct blob_membership_header *out) MUST_USE;
/* Reads row i < count of a list that blob_membership_parse accepted. */
void blob_membership_row(struct bytes membership, unsigned i, struct blob_membership_row *out);
/* Returns false if the list is malformed or has no row for this member. */
bool blob_membership_find(struct bytes list, struct bytes id, struct blob_membership_row *out);
void blob_membership_row_write(const struct blob_membership_row *row,
                               uint8_t out[BLOB_MEMBERSHIP_ROW]);

/* A sealed invite (formats.md 6) is header 80 || sealed 40 || tag 16. */
#define BLOB_INVITE_HEADER 80u
#define BLOB_INVITE_SEALED 40u
#define BLOB_INVITE_SIZE (BLOB_INVITE_HEADER + BLOB_INVITE_SEALED + BLOB_TAG)
struct blob_invite_header {
    uint8_t smk_id[ID_SIZE];
    uint8_t cluster_id[ID_SIZE];
    uint8_t invite_id[ID_SIZE];
    uint8_t nonce[24];
};
enum err blob_invite_parse(struct bytes invite, struct blob_invite_header *out) MUST_USE;

/* Checks the prefix of any format, for the decoders in sks/. In order: ERR_MALFORMED if the size is
 * outside min..max or the magic is wrong; ERR_UNSUPPORTED; ERR_MALFORMED if bytes 5..7 are not
 * zero. */
enum err blob_prefix_check(struct bytes input, size_t min, size_t max, unsigned kind) MUST_USE;
void blob_prefix_write(unsigned kind, uint8_t out[BLOB_PREFIX]);

#endif
