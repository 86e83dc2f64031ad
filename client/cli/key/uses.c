/* SPDX-License-Identifier: Apache-2.0 */
/* Collects the key usage counts of all members for `key list`. */
#include "client/cli/key/uses.h"

#include <stdlib.h>
#include <string.h>

void key_uses_drop(struct key_uses *u)
{
    free(u->row);
}

static bool add(void *arg, const struct ringkeep_use_count *use)
{
    struct key_uses *u = arg;
    if (u->count == u->capacity) {
        const size_t capacity = u->capacity == 0 ? 256 : 2 * u->capacity;
        struct ringkeep_use_count *row = realloc(u->row, capacity * sizeof *row);
        if (row == NULL) {
            return false;
        }
        u->row = row;
        u->capacity = capacity;
    }
    u->row[u->count++] = *use;
    return true;
}

static int by_object(const void *a, const void *b)
{
    const struct ringkeep_use_count *one = a, *two = b;
    return memcmp(one->object_id, two->object_id, ID_SIZE);
}

/* Merges the rows that several members report for one key. */
static void merge(struct key_uses *u)
{
    size_t kept = 0;
    if (u->count > 0) {
        qsort(u->row, u->count, sizeof u->row[0], by_object);
    }
    for (size_t i = 0; i < u->count; i++) {
        struct ringkeep_use_count *last = kept == 0 ? NULL : &u->row[kept - 1];
        if (last == NULL || by_object(last, &u->row[i]) != 0) {
            u->row[kept++] = u->row[i];
            continue;
        }
        last->count += u->row[i].count;
        if (u->row[i].last_s > last->last_s) {
            last->last_s = u->row[i].last_s;
        }
    }
    u->count = kept;
}

enum err key_uses_fetch(struct cli *s,
                        struct ringkeep_client *c,
                        const uint8_t keyring_id[ID_SIZE],
                        struct key_uses *out)
{
    unsigned silent = 0;
    const enum err e = (enum err)ringkeep_uses(c, keyring_id, add, out, &silent);
    if (e == ERR_POLICY) {
        (void)fprintf(s->err, "ringkeep: this keyring does not count key uses: keyring policy 63 "
                              "(count_uses) is off\n");
        return ERR_OK;
    }
    if (e == ERR_OK) {
        TRY(e);
    } else {
        TRY(client_use_fail(s, e, "use counts"));
    }
    out->counted = true;
    if (silent > 0) {
        (void)fprintf(s->err,
                      "ringkeep: warning: the use counts are incomplete, because %u of the members "
                      "did not answer\n",
                      silent);
    }
    merge(out);
    return ERR_OK;
}

struct ringkeep_use_count key_uses_of(const struct key_uses *u, const uint8_t object_id[ID_SIZE])
{
    struct ringkeep_use_count wanted = { 0 };
    memcpy(wanted.object_id, object_id, ID_SIZE);
    const struct ringkeep_use_count *found = NULL;
    if (u->count != 0) {
        found = bsearch(&wanted, u->row, u->count, sizeof u->row[0], by_object);
    }
    if (found == NULL) {
        return wanted;
    }
    return *found;
}
