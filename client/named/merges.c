/* SPDX-License-Identifier: Apache-2.0 */
/* Groups keys by the state that is merged into them, and asks for a grant for each group. */
#include "client/named/merges.h"

#include <string.h>

#include "base/limits.h"
#include "client/base/text.h"

struct merge {
    uint8_t id[ID_SIZE];
    uint32_t flags;
    struct buf attributes;
};

void state_merges_drop(struct state_merges *m)
{
    struct merge *keys = (void *)m->keys.data;
    for (size_t i = 0; i < m->keys.size / sizeof *keys; i++) {
        buf_drop(&keys[i].attributes);
    }
    buf_drop(&m->keys);
    for (uint32_t flags = 0; flags <= RESTRICTION_ALL; flags++) {
        client_grant_end(&m->grant[flags]);
    }
}

enum err state_merges_add(struct state_merges *m,
                          const uint8_t id[ID_SIZE],
                          struct bytes attributes,
                          struct restriction state)
{
    struct merge key = { .flags = state.flags };
    memcpy(key.id, id, ID_SIZE);
    TRY(buf_append(&m->keys, bytes_of(&key, sizeof key), sizeof key * LIMIT_OBJECTS_PER_KEYRING));
    struct merge *added = (void *)(m->keys.data + m->keys.size - sizeof key);
    return buf_append(&added->attributes, attributes, LIMIT_BLOB);
}

static enum err ask(struct state_merges *m,
                    const struct record_store *s,
                    uint32_t flags,
                    bool only_checks)
{
    BUF_SCOPED ids = { 0 };
    BUF_SCOPED lists = { 0 };
    const struct merge *keys = (const void *)m->keys.data;
    uint8_t change[RESTRICTION_CHANGE_SIZE];
    for (size_t i = 0; i < m->keys.size / sizeof *keys; i++) {
        const struct bytes list = buf_bytes(&keys[i].attributes);
        if (keys[i].flags == flags) {
            TRY(buf_append(&ids, bytes_of(keys[i].id, ID_SIZE), m->keys.size));
            TRY(buf_append(&lists, bytes_of(&list, sizeof list), m->keys.size));
        }
    }
    if (ids.size == 0) {
        return ERR_OK;
    }
    restriction_change_encode(&(struct restriction_change){ .state.flags = flags }, change);
    const struct client_intent intent = { .action = APPROVAL_TO_RESTRICT,
                                          .ids = buf_bytes(&ids),
                                          .attributes = (const void *)lists.data,
                                          .argument = bytes_of(change, sizeof change),
                                          .only_checks = only_checks };
    return client_grant_begin(&m->grant[flags], s->client, s->keyring_id, &intent);
}

enum err state_merges_check(struct state_merges *m, const struct record_store *s)
{
    struct client_text text = client_text_save();
    enum err result = ERR_OK;
    for (uint32_t flags = 0; flags <= RESTRICTION_ALL; flags++) {
        const enum err e = ask(m, s, flags, true);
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
    for (uint32_t flags = 0; flags <= RESTRICTION_ALL; flags++) {
        TRY(ask(m, s, flags, false));
    }
    return ERR_OK;
}
