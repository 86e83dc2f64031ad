/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and edits the annex section ROTATIONS. */
#include "sks/rotation.h"

#include <assert.h>
#include <string.h>

struct entry {
    uint8_t count[2];
    uint8_t successor[32];
    uint8_t old[RECORD_ROW];
};
struct entries {
    struct entry of[BLOB_ROLES];
};
WIPE_FUNCTION(entries_wipe, struct entries)
#define ENTRIES_SCOPED __attribute__((cleanup(entries_wipe))) struct entries

/* Copies the section into `all`, and returns the role's entry there. */
static struct entry *load(const struct record *r, unsigned role, struct entries *all)
{
    const struct bytes section = annex_get(&r->annex, ANNEX_ROTATIONS);
    assert(role >= RECORD_KRSO && role <= RECORD_CU);
    if (section.size == sizeof *all && r->kind == BLOB_RECORD) {
        memcpy(all, section.data, sizeof *all);
    }
    return &all->of[role - RECORD_KRSO];
}

uint16_t rotation_count(const struct record *r, unsigned role)
{
    ENTRIES_SCOPED all = { 0 };
    return get_u16(load(r, role, &all)->count);
}

bool rotation_old_row(const struct record *r, unsigned role, struct record_row *out)
{
    ENTRIES_SCOPED all = { 0 };
    const struct entry *e = load(r, role, &all);
    const struct record_row *row = record_row_of(r, role);
    return row != NULL && memory_equal(e->successor, row->salt, sizeof row->salt) &&
           record_row_decode(e->old, out) == ERR_OK;
}

static bool has_old(const struct record *r, unsigned role)
{
    struct record_row old;
    const bool found = rotation_old_row(r, role, &old);
    bytes_wipe(&old, sizeof old);
    return found;
}

struct blob_rotations rotation_summary(const struct record *r)
{
    struct blob_rotations summary = { 0 };
    for (unsigned i = 0; i < BLOB_ROLES; i++) {
        summary.count[i] = rotation_count(r, RECORD_KRSO + i);
        if (has_old(r, RECORD_KRSO + i)) {
            summary.old |= (uint8_t)(1u << i);
        }
    }
    return summary;
}

enum err rotation_check(const struct record *r, unsigned role, uint16_t count)
{
    const uint16_t current = rotation_count(r, role);
    return blob_rotation_check(current, current != count && has_old(r, role), count);
}

enum err rotation_advance(struct record *r, const struct record_row *next, bool overlaps)
{
    ENTRIES_SCOPED all = { 0 };
    struct entry *e = load(r, next->role, &all);
    const struct record_row *row = record_row_of(r, next->role);
    const uint16_t count = get_u16(e->count);
    REQUIRE(row != NULL, ERR_NOTFOUND);
    bytes_wipe(e, sizeof *e);
    put_u16(e->count, (uint16_t)(count + 1));
    if (overlaps) {
        memcpy(e->successor, next->salt, sizeof e->successor);
        record_row_encode(row, e->old);
    }
    TRY(annex_put(&r->annex, ANNEX_ROTATIONS, bytes_of(&all, sizeof all)));
    return record_row_put(r, next);
}

enum err rotation_end_old(struct record *r, unsigned role)
{
    ENTRIES_SCOPED all = { 0 };
    struct entry *e = load(r, role, &all);
    if (bytes_all_zero(bytes_of(e->old, sizeof e->old))) {
        return ERR_OK;
    }
    bytes_wipe(e->successor, sizeof e->successor);
    bytes_wipe(e->old, sizeof e->old);
    return annex_put(&r->annex, ANNEX_ROTATIONS, bytes_of(&all, sizeof all));
}

enum err rotation_prune(struct record *r)
{
    for (unsigned role = RECORD_KRSO; role <= RECORD_CU; role++) {
        if (!has_old(r, role)) {
            TRY(rotation_end_old(r, role));
        }
    }
    return ERR_OK;
}
