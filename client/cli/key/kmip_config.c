/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the guards of `key config` to the key that KMIP clients find under the name. */
#include "client/cli/key/kmip_config.h"

#include <string.h>

#include "client/cli/key/kmip_name.h"
#include "client/cli/key/recording.h"
#include "client/cli/key/state.h"
#include "client/cli/key/version.h"
#include "client/named/key.h"

#define ROUNDS 8u /* a ReKey may move the name on before the change arrives */
#define REACHED_MAX ((size_t)(1 + ROUNDS * KMIP_HOLDERS) * 3 * ID_SIZE)

/* A key that KMIP has created can only be the first version of a named key. */
static enum err add_reached(const struct key_match *m, struct buf *reached)
{
    if (m->count > 0) {
        TRY(buf_append(reached, bytes_of(m->found[0], ID_SIZE), REACHED_MAX));
    }
    if (m->named == NULL) {
        return ERR_OK;
    }
    const struct ringkeep_named_version v = named_version((const struct named_key *)m->named, 1);
    TRY(buf_append(reached, bytes_of(v.key_id, ID_SIZE), REACHED_MAX));
    return buf_append(reached, bytes_of(v.public_id, ID_SIZE), REACHED_MAX);
}

/* Versions and '--deletion deny' belong to the named key with that label. */
static bool applies(const struct cli *s, const struct key_match *m, const struct key_restriction *x)
{
    const char *deletion = s->options.deletion;
    return key_restriction_changes(x) && x->version == 0 &&
           (deletion == NULL || strcmp(deletion, "deny") != 0) &&
           (x->recording.state.flags == 0 || key_recording_applies(m));
}

static enum err configure(struct cli *s,
                          const struct record_store *store,
                          const uint8_t id[ID_SIZE],
                          struct buf *reached)
{
    char hex[2 * ID_SIZE + 1];
    KEY_MATCH_SCOPED m = { .name = hex_from(bytes_of(id, ID_SIZE), hex) };
    KEY_RESTRICTION_SCOPED x = { .version = 0 };
    TRY(key_restriction_parse(s, &x));
    TRY(key_version_take(s, store->client, store->keyring_id, id, &m));
    TRY(key_version_attach(s, store->client, store->keyring_id, &m));
    TRY(add_reached(&m, reached));
    if (!applies(s, &m, &x)) {
        (void)fprintf(s->err,
                      "ringkeep: warning: KMIP clients find key %s under this name, and it was "
                      "not changed; to change it, give its id\n",
                      hex);
        return ERR_OK;
    }
    (void)fprintf(s->err, "ringkeep: note: key %s has this name in KMIP, so it is changed too\n",
                  hex);
    m.any_version = true;
    TRY(key_restriction_prepare(s, store, &m, &x));
    return key_restriction_apply(s, store, &m, &x);
}

static enum err fail_search(struct cli *s, enum err e)
{
    return client_use_fail(
        s, e, "key config changed the key, but cannot tell which key has its name in KMIP");
}

enum err key_kmip_configure(struct cli *s,
                            const struct record_store *store,
                            const struct key_match *m)
{
    BUF_SCOPED reached = { 0 };
    struct kmip_holders h;
    TRY(add_reached(m, &reached));
    for (unsigned round = 0; round < ROUNDS; round++) {
        const size_t before = reached.size;
        enum err e = key_kmip_holders(store, s->argument[1], RINGKEEP_LINEARIZABLE, &h);
        REQUIRE(e == ERR_OK, fail_search(s, e));
        for (size_t i = 0; i < h.count; i++) {
            if (!key_kmip_lists(buf_bytes(&reached), h.id[i])) {
                TRY(configure(s, store, h.id[i], &reached));
            }
        }
        if (reached.size == before) {
            if (h.count > 0) {
                e = key_kmip_warn_of_replaced(s, store, h.id[0], buf_bytes(&reached));
            }
            return e == ERR_OK ? e : fail_search(s, e);
        }
    }
    return fail_search(s, ERR_CONFLICT);
}
