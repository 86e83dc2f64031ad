/* SPDX-License-Identifier: Apache-2.0 */
/* What a comparison of a group's members has found (docs/internals/ha-groups.md). */
#ifndef RINGKEEP_CLIENT_HA_DIFFERENCE_H
#define RINGKEEP_CLIENT_HA_DIFFERENCE_H

#include "client/history.h"
#include "client/ringkeep_ha.h"
#include "proto/stored/kind.h"

enum ha_kind { HA_OBJECT, HA_TOMBSTONE, HA_FORGED, HA_LOCAL /* never synchronized */ };
enum ha_flag {
    /* These three are stored. */
    HA_DESTROYED = 1 << 0,
    HA_DIFFERS = 1 << 1,  /* in attributes, or in a record's value */
    HA_CONFLICT = 1 << 2, /* the copies cannot be merged, and the first one serves */
    HA_STORED_FLAGS = (1 << 3) - 1,
    HA_CARRIED = 1 << 3, /* unchanged since the previous comparison */
    HA_LOOK_UP = 1 << 4,
    HA_HANDLED = 1 << 5 /* synchronized as part of a named key */
};
struct ha_difference {
    uint8_t id[ID_SIZE];
    uint64_t digest;       /* of the attributes */
    uint16_t at[HA_LOCAL]; /* the members that hold each ha_kind */
    uint16_t seen;         /* those that reported the object or its destruction */
    uint16_t behind;       /* those that lack it, or have an outdated copy */
    uint16_t avoid;        /* those that must not use their copy */
    uint8_t kind, flags;   /* enum stored_kind, enum ha_flag */
};

/* At these positions, the members agreed on everything except the rows. */
struct ha_baseline {
    unsigned members;
    struct client_position position[RINGKEEP_HA_MEMBERS];
    bool partial;    /* a member of 0.4.0 has destroyed objects without naming them */
    size_t reads;    /* of objects since the last checkpoint */
    struct buf rows; /* of struct ha_difference, sorted by id */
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
/* ERR_TOO_LARGE if it does not fit a record. */
enum err ha_baseline_encode(const struct ha_baseline *b, struct buf *out) MUST_USE;
/* Replaces the positions and rows. ERR_BAD_CONTENT. */
enum err ha_baseline_decode(struct bytes value, struct ha_baseline *out) MUST_USE;

#endif
