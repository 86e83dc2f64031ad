/* SPDX-License-Identifier: Apache-2.0 */
/* Maintains the Merkle tree over an audit log's records, storing only the hashes of complete
 * subtrees, and computes paths from a record to the root. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "base/crypt/digest.h"
#include "proto/audit/audit.h"

/* Leaves and nodes have different prefixes, so that no node can pass for a record. */
enum { LEAF = 0, NODE = 1 };

void audit_leaf(struct bytes record, uint8_t out[AUDIT_HASH])
{
    static const uint8_t begin[1] = { LEAF };
    const struct bytes chunks[2] = { bytes_of(begin, 1), record };
    digest_sha256(chunks, 2, out);
}

static void join(const uint8_t left[AUDIT_HASH],
                 const uint8_t right[AUDIT_HASH],
                 uint8_t out[AUDIT_HASH])
{
    uint8_t both[1 + 2 * AUDIT_HASH] = { NODE };
    const struct bytes chunk = bytes_of(both, sizeof both);
    memcpy(both + 1, left, AUDIT_HASH);
    memcpy(both + 1 + AUDIT_HASH, right, AUDIT_HASH);
    digest_sha256(&chunk, 1, out);
}

void audit_tree_begin(struct audit_tree *t, uint64_t from)
{
    memset(t, 0, sizeof *t);
    t->from = from;
    t->count = from;
}

/* Whether the last two subtrees have the same size and merge into one. */
static bool ends_in_pair(const struct audit_tree *t)
{
    const unsigned n = t->used;
    return n >= 2 && t->level[n - 1] == t->level[n - 2] &&
           t->count % (UINT64_C(2) << t->level[n - 1]) == 0;
}

static void join_last(struct audit_tree *t)
{
    uint8_t *left = t->node[t->used - 2];
    join(left, t->node[t->used - 1], left);
    t->level[t->used - 2]++;
    t->used--;
}

enum err audit_tree_add(struct audit_tree *t, unsigned level, const uint8_t hash[AUDIT_HASH])
{
    if (level >= AUDIT_PEAKS || t->used >= AUDIT_NODES || t->count % (UINT64_C(1) << level) != 0 ||
        t->count + (UINT64_C(1) << level) >= AUDIT_COUNT) {
        return ERR_MALFORMED;
    }
    t->level[t->used] = (uint8_t)level;
    memcpy(t->node[t->used++], hash, AUDIT_HASH);
    t->count += UINT64_C(1) << level;
    while (ends_in_pair(t)) {
        join_last(t);
    }
    return ERR_OK;
}

/* Combines the subtrees from `first` on into one hash. */
static void fold(const struct audit_tree *t, unsigned first, uint8_t out[AUDIT_HASH])
{
    assert(first < t->used);
    memcpy(out, t->node[t->used - 1], AUDIT_HASH);
    for (unsigned i = t->used - 1; i > first; i--) {
        join(t->node[i - 1], out, out);
    }
}

void audit_tree_root(const struct audit_tree *t, uint8_t out[AUDIT_HASH])
{
    assert(t->from == 0);
    if (t->used == 0) {
        digest_sha256(NULL, 0, out);
    } else {
        fold(t, 0, out);
    }
}

enum err audit_tree_extend(struct audit_tree *t, uint64_t count, struct bytes nodes)
{
    while (nodes.size >= AUDIT_HASH && t->count < count) {
        unsigned level = 0;
        while (level + 1 < AUDIT_PEAKS && t->count % (UINT64_C(2) << level) == 0 &&
               (UINT64_C(2) << level) <= count - t->count) {
            level++;
        }
        TRY(audit_tree_add(t, level, nodes.data));
        nodes = bytes_of(nodes.data + AUDIT_HASH, nodes.size - AUDIT_HASH);
    }
    REQUIRE(nodes.size == 0 && t->count == count, ERR_MALFORMED);
    return ERR_OK;
}

enum err audit_tree_of_peaks(uint64_t count, struct bytes peaks, struct audit_tree *out)
{
    audit_tree_begin(out, 0);
    REQUIRE(count < AUDIT_COUNT, ERR_MALFORMED);
    return audit_tree_extend(out, count, peaks);
}

void audit_head_hash(uint64_t count, const uint8_t root[AUDIT_HASH], uint8_t out[AUDIT_HASH])
{
    uint8_t number[8] = { 0 };
    const struct bytes chunks[2] = { bytes_of(number, sizeof number), bytes_of(root, AUDIT_HASH) };
    put_u64(number, count);
    digest_sha256(chunks, 2, out);
}

/* -- inclusion paths ------------------------------------------------------------------- */

static void note_step(struct audit_path *p, bool left, const uint8_t hash[AUDIT_HASH])
{
    assert(p->steps < AUDIT_NODES);
    p->left[p->steps] = left ? 1 : 0;
    memcpy(p->hash[p->steps++], hash, AUDIT_HASH);
}

enum err audit_path_add(struct audit_path *p, const uint8_t leaf[AUDIT_HASH], bool wanted)
{
    struct audit_tree *t = &p->tree;
    if (t->used >= AUDIT_NODES || t->count + 1 >= AUDIT_COUNT) {
        return ERR_MALFORMED;
    }
    if (wanted) {
        p->found = true;
        p->at = t->used;
    }
    t->level[t->used] = 0;
    memcpy(t->node[t->used++], leaf, AUDIT_HASH);
    t->count++;
    while (ends_in_pair(t)) {
        const unsigned n = t->used;
        if (p->found && p->at == n - 1) {
            note_step(p, true, t->node[n - 2]);
            p->at = n - 2;
        } else if (p->found && p->at == n - 2) {
            note_step(p, false, t->node[n - 1]);
        }
        join_last(t);
    }
    return ERR_OK;
}

/* Adds the steps from the peak that holds the record to the root. */
static struct audit_path completed(const struct audit_path *p)
{
    struct audit_path full_path = *p;
    uint8_t rest[AUDIT_HASH];
    assert(p->found);
    if (p->at + 1 < p->tree.used) {
        fold(&p->tree, p->at + 1, rest);
        note_step(&full_path, false, rest);
    }
    for (unsigned i = p->at; i > 0; i--) {
        note_step(&full_path, true, p->tree.node[i - 1]);
    }
    return full_path;
}

size_t audit_path_text(const struct audit_path *p, char *out, size_t size)
{
    const struct audit_path full_path = completed(p);
    char hex[2 * AUDIT_HASH + 1];
    size_t used = (size_t)snprintf(out, size, "{\"path\":[");
    for (unsigned i = 0; i < full_path.steps && used < size; i++) {
        used += (size_t)snprintf(out + used, size - used, "%s\"%s%s\"", i == 0 ? "" : ",",
                                 full_path.left[i] != 0 ? "L" : "R",
                                 hex_from(bytes_of(full_path.hash[i], AUDIT_HASH), hex));
    }
    if (used < size) {
        used += (size_t)snprintf(out + used, size - used, "]}");
    }
    assert(used < size);
    return used;
}

/* -- consistency (RFC 9162, 2.1.4) ------------------------------------------------------------ */

static bool is_power_of_two(uint64_t n)
{
    return (n & (n - 1)) == 0;
}

/* The proof is the old tree's last peak, unless that is its root, and this peak's path in the
 * new tree. */
void audit_consistency_begin(const struct audit_tree *from,
                             struct audit_consistency *out,
                             struct audit_path *path)
{
    assert(from->used > 0);
    *path = (struct audit_path){ .tree = *from, .at = from->used - 1, .found = true };
    *out = (struct audit_consistency){ .from = from->count };
    audit_tree_root(from, out->from_root);
    if (!is_power_of_two(from->count)) {
        memcpy(out->hash[out->count++], from->node[path->at], AUDIT_HASH);
    }
}

void audit_consistency_end(const struct audit_path *path, struct audit_consistency *proof)
{
    const struct audit_path full_path = completed(path);
    assert(path->tree.count > proof->from && full_path.steps <= AUDIT_PEAKS);
    proof->to = path->tree.count;
    memcpy(proof->hash[proof->count], full_path.hash, (size_t)full_path.steps * AUDIT_HASH);
    proof->count += full_path.steps;
}

bool audit_consistency_holds(const struct audit_consistency *p, const uint8_t to_root[AUDIT_HASH])
{
    uint8_t older[AUDIT_HASH], newer[AUDIT_HASH];
    if (p->from == 0 || p->from >= p->to || p->count == 0) {
        return false;
    }
    uint64_t old_last = p->from - 1, new_last = p->to - 1;
    unsigned next = is_power_of_two(p->from) ? 0 : 1;
    memcpy(older, next == 0 ? p->from_root : p->hash[0], AUDIT_HASH);
    memcpy(newer, older, AUDIT_HASH);
    for (; old_last % 2 == 1; old_last /= 2) {
        new_last /= 2;
    }
    for (; next < p->count && new_last > 0; next++) {
        if (old_last % 2 == 1 || old_last == new_last) {
            join(p->hash[next], older, older);
            join(p->hash[next], newer, newer);
            for (; old_last % 2 == 0 && old_last > 0; old_last /= 2) {
                new_last /= 2;
            }
        } else {
            join(newer, p->hash[next], newer);
        }
        old_last /= 2;
        new_last /= 2;
    }
    return next == p->count && new_last == 0 && memcmp(older, p->from_root, AUDIT_HASH) == 0 &&
           memcmp(newer, to_root, AUDIT_HASH) == 0;
}
