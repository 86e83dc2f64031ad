/* SPDX-License-Identifier: Apache-2.0 */
/* The annex: typed sections inside a sealed record. They share the record's encryption, version and
 * rollback protection. A section may restrict what is allowed, so a record with an unknown section
 * is refused. Sections may hold keys. Thread-safe.
 *
 * The annex ends the body of a keyring record or the cluster record (docs/internals/formats.md
 * 3), and travels with it in backups, exports and joins.
 *
 * A record with an annex has format 2 in byte 2 of its header, and at most 16,384 bytes. A
 * record without one keeps format 1. Members accept format 2 from cluster version 6 on.
 *
 * Each section is a little-endian u16 type, a u16 size and the content. Types ascend, and are
 * declared in sks/annex.def. A section has 1 to 8,192 bytes, and the annex at most 12,288.
 *
 * If the cluster record has an annex, the clone message M3 is padded to 20,592 bytes instead of
 * 8,304. In the core's state, bit 7 of the record's row count is then set, and a u32 size and
 * the annex follow the rows.
 *
 * In the core's state, only the MTK protects the cluster's annex. A secret in it needs its own
 * encryption.
 *
 * appliance/state/record_edit.h commits a record that the core has edited. Workers receive the
 * set of section types with a session's keys, and ask the key manager
 * (hsm-sim/core/state/annexes.h) only if theirs is present. */
#ifndef RINGKEEP_SKS_ANNEX_H
#define RINGKEEP_SKS_ANNEX_H

#include "base/bytes.h"
#include "base/limits.h"

enum annex_type {
#define ANNEX(name, number, ...) ANNEX_##name = (number),
#include "sks/annex.def"
    ANNEX_TYPES
};
/* The columns of annex.def, and their values. */
enum annex_event {
    ANNEX_ON_COPY,
    ANNEX_ON_EXPORT,
    ANNEX_ON_RESTORE,
    ANNEX_ON_REINITIALIZE,
    ANNEX_ON_REKEY,
    ANNEX_EVENTS
};
enum annex_action { ANNEX_KEEP, ANNEX_DROP, ANNEX_REWRAP };
#define ANNEX_BIT(type) (UINT32_C(1) << (type))
#define ANNEX_HEAD 4u

/* Kept encoded: {u16 type, u16 size, content}, ascending by type, none empty. */
struct annex {
    size_t size;
    uint8_t data[LIMIT_ANNEX];
};
static inline struct bytes annex_bytes(const struct annex *a)
{
    return bytes_of(a->data, a->size);
}
/* Validates and copies an annex. ERR_BAD_CONTENT; ERR_UNSUPPORTED for an unknown section. */
enum err annex_decode(struct bytes encoded, struct annex *out) MUST_USE;
/* The section's content, valid until the annex changes; empty if it is absent. */
struct bytes annex_get(const struct annex *a, enum annex_type type);
/* Like annex_get, but on a copy of a valid annex's bytes. */
struct bytes annex_find(struct bytes encoded, enum annex_type type);
/* Adds or replaces a section; empty content removes it. content must not point into the annex.
 * ERR_FULL leaves the annex unchanged. */
enum err annex_put(struct annex *a, enum annex_type type, struct bytes content) MUST_USE;
void annex_remove(struct annex *a, enum annex_type type);
enum annex_action annex_action_of(enum annex_type type, enum annex_event event);
/* Removes the sections that do not survive the event. */
void annex_carry(struct annex *a, enum annex_event event);
/* Returns a mask with the ANNEX_BIT of every section that is present. */
uint32_t annex_types(const struct annex *a);

#endif
