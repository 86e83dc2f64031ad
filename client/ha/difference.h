/* SPDX-License-Identifier: Apache-2.0 */
/* The differences found by comparing an HA group's members.
 *
 * A comparison yields each member's log position and the objects that differ. The next one reads
 * only the members' changes since those positions. It lists the members if a history is
 * incomplete, as after a restore. After reading 128 objects, a KRCO stores the result for other
 * processes. It is valid only if the members' copies are equal.
 *
 *   Bytes    Checkpoint field, little-endian
 *   2        Format 1, and the flags 2. A checkpoint with other flags may lack differences, so
 *            the members are listed instead
 *   10 x 32  Recovery epoch, u64 index, u64 version of the keyring's record
 *   28 each  Object id; u16 member masks: object, tombstone, forged tombstone, behind, unusable;
 *            0 object, 1 record, 2 key settings; flags from bit 0: destroyed, differs, conflict
 *   32       HMAC-SHA-256(secret, SHA-256(the above, keyring ids))
 *
 * In a keyring that allows cloning, the core notes when each freely changeable attribute last
 * changed. Attribute `0xd24b0080` is a nested list of these u64 microseconds. In a tie, the
 * first member without a marker wins.
 *
 * The first member decides each conditional write of a record. A key's new version is cloned
 * before its record is written. */
#ifndef RINGKEEP_CLIENT_HA_DIFFERENCE_H
#define RINGKEEP_CLIENT_HA_DIFFERENCE_H

#include "client/history.h"
#include "client/include/ringkeep_ha.h"
#include "proto/stored/kind.h"

enum ha_kind { HA_OBJECT, HA_TOMBSTONE, HA_FORGED, HA_LOCAL /* never synchronized */ };
enum ha_flag {
    /* The first three flags are stored in checkpoints. */
    HA_DESTROYED = 1 << 0,
    HA_DIFFERS = 1 << 1,  /* the attributes or the record's value differ */
    HA_CONFLICT = 1 << 2, /* the copies cannot be merged, so the preferred member's is used */
    HA_STORED_FLAGS = (1 << 3) - 1,
    HA_CARRIED = 1 << 3, /* unchanged since the previous comparison */
    HA_LOOK_UP = 1 << 4,
    HA_HANDLED = 1 << 5, /* already handled by this synchronization */
    HA_VISITED = 1 << 6  /* by ha_sync_changes, for the current member */
};
struct ha_difference {
    uint8_t id[ID_SIZE];
    uint64_t digest;       /* digest of the attributes */
    uint16_t at[HA_LOCAL]; /* the members that hold each ha_kind */
    uint16_t seen;         /* members that reported the object or its destruction */
    uint16_t behind;       /* members that lack it or have an outdated copy */
    uint16_t avoid;        /* members that must not use their copy */
    uint16_t settled; /* members where this synchronization has made the change whole, or awaits its
                         approval */
    uint16_t unrecorded; /* of at[HA_TOMBSTONE], those where only the cluster has one */
    uint8_t kind, flags; /* enum stored_kind, enum ha_flag */
};
static inline bool ha_is_kmip_name(const struct ha_difference *r)
{
    return r->kind == STORED_KMIP_NAME || r->kind == STORED_KMIP_PUBLIC_NAME;
}

/* A comparison's result: at these log positions, the members differed only in `rows`. */
struct ha_baseline {
    unsigned members;
    struct client_position position[RINGKEEP_HA_MEMBERS];
    size_t reads;    /* objects read since the last checkpoint */
    struct buf rows; /* array of struct ha_difference, sorted by id */
};
static inline struct ha_difference *ha_rows(const struct ha_baseline *b)
{
    return (void *)b->rows.data;
}
static inline size_t ha_row_count(const struct ha_baseline *b)
{
    return b->rows.size / sizeof(struct ha_difference);
}
void ha_baseline_drop(struct ha_baseline *b);
#define HA_BASELINE_SCOPED __attribute__((cleanup(ha_baseline_drop))) struct ha_baseline
enum err ha_baseline_add(struct ha_baseline *b, const struct ha_difference *row) MUST_USE;
/* Sorts the rows, and combines those of one object. */
void ha_baseline_merge(struct ha_baseline *b);
struct ha_difference *ha_baseline_find(const struct ha_baseline *b, const uint8_t id[ID_SIZE]);
/* Encodes the baseline for a checkpoint. Returns ERR_TOO_LARGE if it does not fit a record. */
enum err ha_baseline_encode(const struct ha_baseline *b, struct buf *out) MUST_USE;
/* Replaces the positions and rows with a checkpoint's. Returns ERR_BAD_CONTENT if malformed. */
enum err ha_baseline_decode(struct bytes value, struct ha_baseline *out) MUST_USE;

#endif
