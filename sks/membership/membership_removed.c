/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers removed members whose rows in the membership list were reclaimed for new ones. A
 * tombstone row has the state "removed" and an id that no core generates: eight 0xff bytes and a
 * number. Its key fields hold the tombstones of removed members. A core of release 1 treats it as
 * an ordinary removed member and preserves it. Pure functions; thread-safe. */
#include <string.h>

#include "base/crypt/digest.h"
#include "sks/membership/membership.h"

#define MARK 8u
#define KEYS 3u /* id_pub, ak_pub, spki_hash */
#define MARKS_IN_KEY (32u / MARK)
#define MARKS (KEYS * MARKS_IN_KEY)
#define ID_PREFIX 8u /* the number of 0xff bytes that begin a tombstone row's id */

static bool is_tombstone(const struct blob_membership_row *row)
{
    static const uint8_t prefix[ID_PREFIX] = { 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff };
    return row->state == BLOB_MEMBERSHIP_REMOVED && memory_equal(row->member_id, prefix, ID_PREFIX);
}

/* SHA-256("ringkeep/1/removed" || member_id)[0:8]; never zero, which marks a free entry. */
static void mark_of(const uint8_t member_id[ID_SIZE], uint8_t out[MARK])
{
    const struct bytes parts[] = { bytes_of_text("ringkeep/1/removed"),
                                   bytes_of(member_id, ID_SIZE) };
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(parts, 2, hash);
    memcpy(out, hash, MARK);
    if (bytes_all_zero(bytes_of(out, MARK))) {
        out[0] = 1;
    }
}

static uint8_t *mark_at(struct blob_membership_row *tombstone, unsigned i)
{
    uint8_t *const key[KEYS] = { tombstone->id_pub, tombstone->ak_pub, tombstone->spki_hash };
    return key[i / MARKS_IN_KEY] + (size_t)(i % MARKS_IN_KEY) * MARK;
}

static bool holds(const struct blob_membership_row *tombstone, const uint8_t mark[MARK])
{
    struct blob_membership_row copy = *tombstone;
    for (unsigned i = 0; i < MARKS; i++) {
        if (memory_equal(mark_at(&copy, i), mark, MARK)) {
            return true;
        }
    }
    return false;
}

bool membership_knows(const struct membership *r, const uint8_t member_id[ID_SIZE])
{
    uint8_t mark[MARK];
    mark_of(member_id, mark);
    for (unsigned i = 0; i < r->count; i++) {
        const struct blob_membership_row *row = &r->row[i];
        if (id_equal(row->member_id, member_id) || (is_tombstone(row) && holds(row, mark))) {
            return true;
        }
    }
    return false;
}

/* Whether the row must never be reclaimed: an active member's or a recovery key's. */
static bool stays(const struct blob_membership_row *row)
{
    return row->state == BLOB_MEMBERSHIP_ACTIVE || envelope_is_recovery(row->member_id);
}

bool membership_has_space(const struct membership *r)
{
    unsigned staying = 0;
    for (unsigned i = 0; i < r->count; i++) {
        if (stays(&r->row[i])) {
            staying++;
        }
    }
    return staying < LIMIT_MEMBERSHIP_ROWS;
}

static void remove_row(struct membership *r, unsigned i)
{
    memmove(&r->row[i], &r->row[i + 1], (r->count - i - 1u) * sizeof r->row[0]);
    r->count--;
}

/* Tombstone rows sort last by their ids, and the newest is the last of them. */
static struct blob_membership_row *newest_tombstone(struct membership *r)
{
    struct blob_membership_row *last = &r->row[r->count - 1];
    return is_tombstone(last) ? last : NULL;
}

static bool add_mark(struct blob_membership_row *tombstone, const uint8_t member_id[ID_SIZE])
{
    for (unsigned i = 0; tombstone != NULL && i < MARKS; i++) {
        uint8_t *at = mark_at(tombstone, i);
        if (bytes_all_zero(bytes_of(at, MARK))) {
            mark_of(member_id, at);
            return true;
        }
    }
    return false;
}

/* Increments the number in a tombstone row's id. It is big-endian, so newer rows sort later. */
static void increment_id(uint8_t tombstone_id[ID_SIZE])
{
    unsigned at = ID_SIZE - 1;
    while (++tombstone_id[at] == 0 && at > ID_PREFIX) {
        at--;
    }
}

/* Turns a removed member's row into an entry of a tombstone row, or into a new tombstone row. */
static void replace_by_tombstone(struct membership *r, unsigned i)
{
    struct blob_membership_row fresh = { .state = BLOB_MEMBERSHIP_REMOVED, .suite = BLOB_SUITE };
    struct blob_membership_row *tombstone = newest_tombstone(r);
    uint8_t member_id[ID_SIZE];
    memcpy(member_id, r->row[i].member_id, ID_SIZE);
    if (add_mark(tombstone, member_id)) {
        remove_row(r, i);
        return;
    }
    memset(fresh.member_id, 0xff, ID_PREFIX);
    if (tombstone != NULL) {
        memcpy(fresh.member_id, tombstone->member_id, ID_SIZE);
    }
    increment_id(fresh.member_id);
    (void)add_mark(&fresh, member_id);
    remove_row(r, i);
    r->row[r->count++] = fresh;
}

enum err membership_make_space(struct membership *r)
{
    if (!membership_has_space(r)) {
        return ERR_FULL;
    }
    while (r->count >= LIMIT_MEMBERSHIP_ROWS) {
        unsigned i = 0;
        while (stays(&r->row[i])) {
            i++;
        }
        if (is_tombstone(&r->row[i])) {
            remove_row(r, i); /* only tombstone rows are left to reclaim, so drop the oldest */
        } else {
            replace_by_tombstone(r, i);
        }
    }
    return ERR_OK;
}
