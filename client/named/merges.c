/* SPDX-License-Identifier: Apache-2.0 */
/* Groups keys by the state that is merged into them, and asks for a grant for each group. */
#include "client/named/merges.h"

#include <string.h>

#include "base/limits.h"
#include "client/base/text.h"

struct merge {
    uint8_t id[ID_SIZE];
    const struct state_grant *group;
    struct buf attributes;
};

void state_merges_drop(struct state_merges *m)
{
    struct merge *keys = (void *)m->keys.data;
    for (size_t i = 0; i < m->keys.size / sizeof *keys; i++) {
        buf_drop(&keys[i].attributes);
    }
    buf_drop(&m->keys);
    for (size_t i = 0; i < m->count; i++) {
        client_grant_end(&m->of[i].grant);
    }
}

enum err state_merges_add(struct state_merges *m,
                          const uint8_t id[ID_SIZE],
                          struct bytes attributes,
                          const struct restriction_change *change)
{
    struct state_grant *g = m->of;
    while (g < m->of + m->count && (g->parts != change->parts || g->flags != change->state.flags)) {
        g++;
    }
    if (g == m->of + LIMIT_STATE_GRANTS) {
        client_text_set("the keys need more than %u different states: copy fewer at a time",
                        LIMIT_STATE_GRANTS);
        return ERR_TOO_LARGE;
    }
    if (g == m->of + m->count) {
        m->of[m->count++] =
            (struct state_grant){ .parts = change->parts, .flags = change->state.flags };
    }
    struct merge key = { .group = g };
    memcpy(key.id, id, ID_SIZE);
    TRY(buf_append(&m->keys, bytes_of(&key, sizeof key), sizeof key * LIMIT_OBJECTS_PER_KEYRING));
    struct merge *added = (void *)(m->keys.data + m->keys.size - sizeof key);
    return buf_append(&added->attributes, attributes, LIMIT_BLOB);
}

static enum err ask(struct state_merges *m,
                    const struct record_store *s,
                    struct state_grant *g,
                    bool only_checks)
{
    BUF_SCOPED ids = { 0 };
    BUF_SCOPED lists = { 0 };
    const struct merge *keys = (const void *)m->keys.data;
    uint8_t change[RESTRICTION_CHANGE_SIZE];
    for (size_t i = 0; i < m->keys.size / sizeof *keys; i++) {
        const struct bytes list = buf_bytes(&keys[i].attributes);
        if (keys[i].group == g) {
            TRY(buf_append(&ids, bytes_of(keys[i].id, ID_SIZE), m->keys.size));
            TRY(buf_append(&lists, bytes_of(&list, sizeof list), m->keys.size));
        }
    }
    if (ids.size == 0) {
        return ERR_OK;
    }
    const struct restriction_change wanted = { .parts = g->parts, .state.flags = g->flags };
    const struct client_intent intent = { .action = APPROVAL_TO_RESTRICT,
                                          .ids = buf_bytes(&ids),
                                          .attributes = (const void *)lists.data,
                                          .argument = restriction_change_encode(&wanted, change),
                                          .only_checks = only_checks };
    return client_grant_begin(&g->grant, s->client, s->keyring_id, &intent);
}

enum err state_merges_check(struct state_merges *m, const struct record_store *s)
{
    struct client_text text = client_text_save();
    enum err result = ERR_OK;
    for (size_t i = 0; i < m->count; i++) {
        const enum err e = ask(m, s, &m->of[i], true);
        REQUIRE(e == ERR_OK || e == ERR_APPROVAL, e);
        if (e == ERR_APPROVAL) {
            result = e;
            text = client_text_save();
        }
    }
    client_text_restore(&text);
    return result;
}

enum err state_merges_begin(struct state_merges *m, const struct record_store *s)
{
    for (size_t i = 0; i < m->count; i++) {
        TRY(ask(m, s, &m->of[i], false));
    }
    return ERR_OK;
}
