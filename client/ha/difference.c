/* SPDX-License-Identifier: Apache-2.0 */
/* The table of differences, and its encoding in a checkpoint. No I/O. */
#include "client/ha/difference.h"

#include <stdlib.h>
#include <string.h>

#include "base/limits.h"

#define FORMAT 1u
#define COMPLETE 2u /* with other flags, the comparison may have overlooked differences */
#define POSITION_SIZE ((size_t)32)
#define HEAD_SIZE (2 + RINGKEEP_HA_MEMBERS * POSITION_SIZE)
#define ROW_SIZE ((size_t)28)

/* Maps the kind byte of a checkpoint row to enum stored_kind. */
static const uint8_t kinds[] = { STORED_DATA, STORED_RECORD, STORED_KEY_STATE };

void ha_baseline_drop(struct ha_baseline *b)
{
    buf_drop(&b->rows);
}

enum err ha_baseline_add(struct ha_baseline *b, const struct ha_difference *row)
{
    return buf_append(&b->rows, bytes_of(row, sizeof *row),
                      sizeof *row * LIMIT_OBJECTS_PER_KEYRING * 3);
}

static void combine(struct ha_difference *to, const struct ha_difference *from)
{
    to->flags |= from->flags;
    if ((to->flags & HA_CARRIED) != 0 || (to->seen & from->seen) != 0) {
        to->flags |= HA_LOOK_UP;
    }
    if (to->at[HA_OBJECT] == 0) {
        to->digest = from->digest;
        to->kind = from->kind;
    } else if (from->at[HA_OBJECT] != 0 && to->digest != from->digest) {
        to->flags |= HA_DIFFERS;
    }
    to->seen |= from->seen;
    for (unsigned kind = 0; kind < HA_LOCAL; kind++) {
        to->at[kind] |= from->at[kind];
    }
}

void ha_baseline_merge(struct ha_baseline *b)
{
    struct ha_difference *rows = ha_rows(b);
    const size_t count = ha_row_count(b);
    size_t last = 0;
    if (count == 0) {
        return;
    }
    qsort(rows, count, sizeof *rows, id_order);
    for (size_t i = 1; i < count; i++) {
        if (id_order(&rows[last], &rows[i]) == 0) {
            combine(&rows[last], &rows[i]);
        } else {
            rows[++last] = rows[i];
        }
    }
    b->rows.size = (last + 1) * sizeof *rows;
}

struct ha_difference *ha_baseline_find(const struct ha_baseline *b, const uint8_t id[ID_SIZE])
{
    if (b->rows.size == 0) {
        return NULL;
    }
    return bsearch(id, ha_rows(b), ha_row_count(b), sizeof(struct ha_difference), id_order);
}

enum err ha_baseline_encode(const struct ha_baseline *b, struct buf *out)
{
    uint8_t head[HEAD_SIZE] = { FORMAT, COMPLETE }, row[ROW_SIZE];
    for (size_t i = 0; i < RINGKEEP_HA_MEMBERS; i++) {
        uint8_t *at = head + 2 + i * POSITION_SIZE;
        memcpy(at, b->position[i].recovery_epoch, ID_SIZE);
        put_u64(at + 16, b->position[i].index);
        put_u64(at + 24, b->position[i].record);
    }
    TRY(buf_append(out, bytes_of(head, sizeof head), RINGKEEP_RECORD_MAX));
    for (size_t i = 0; i < ha_row_count(b); i++) {
        const struct ha_difference *r = &ha_rows(b)[i];
        const uint16_t sets[] = { r->at[HA_OBJECT], r->at[HA_TOMBSTONE], r->at[HA_FORGED],
                                  r->behind, r->avoid };
        memcpy(row, r->id, ID_SIZE);
        for (size_t j = 0; j < sizeof sets / sizeof sets[0]; j++) {
            put_u16(row + ID_SIZE + 2 * j, sets[j]);
        }
        if (r->kind == STORED_KEY_STATE) {
            row[26] = 2;
        } else if (stored_is_record(r->kind)) {
            row[26] = 1;
        } else {
            row[26] = 0;
        }
        row[27] = r->flags & HA_STORED_FLAGS;
        TRY(buf_append(out, bytes_of(row, sizeof row), RINGKEEP_RECORD_MAX));
    }
    return ERR_OK;
}

enum err ha_baseline_decode(struct bytes value, struct ha_baseline *out)
{
    if (value.size < HEAD_SIZE || (value.size - HEAD_SIZE) % ROW_SIZE != 0 ||
        value.data[0] != FORMAT || value.data[1] != COMPLETE) {
        return ERR_BAD_CONTENT;
    }
    for (size_t i = 0; i < RINGKEEP_HA_MEMBERS; i++) {
        const uint8_t *at = value.data + 2 + i * POSITION_SIZE;
        memcpy(out->position[i].recovery_epoch, at, ID_SIZE);
        out->position[i].index = get_u64(at + 16);
        out->position[i].record = get_u64(at + 24);
    }
    buf_clear(&out->rows);
    for (const uint8_t *at = value.data + HEAD_SIZE; at < value.data + value.size; at += ROW_SIZE) {
        if (at[26] >= sizeof kinds) {
            return ERR_BAD_CONTENT;
        }
        struct ha_difference r = { .at = { get_u16(at + 16), get_u16(at + 18), get_u16(at + 20) },
                                   .behind = get_u16(at + 22),
                                   .avoid = get_u16(at + 24),
                                   .kind = kinds[at[26]],
                                   .flags = at[27] & HA_STORED_FLAGS };
        memcpy(r.id, at, ID_SIZE);
        TRY(ha_baseline_add(out, &r));
    }
    return ERR_OK;
}
