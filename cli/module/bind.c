/* SPDX-License-Identifier: Apache-2.0 */
/* `module bind`, for an ordinary key, or for one or all versions of a named key. */
#include <string.h>

#include "client/base/limits.h"
#include "cli/key/match.h"
#include "cli/key/owner.h"
#include "cli/key/refusal.h"
#include "cli/key/signs.h"
#include "client/guard.h"
#include "client/named/key.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/module.h"

struct binding {
    struct cli *s;
    struct record_store store;
    struct bytes module;
    struct buf *ids; /* ids of the objects that are not bound yet */
};

/* Fetches an object, and authorizes it only if it has authorization data (HMAC secrets do not). */
static enum err authorize(const struct binding *b, struct buf *attributes, struct key_owned *k)
{
    struct ringkeep_object o;
    bool assigned = false;
    const enum err e = record_find(&b->store, k->key.object_id, 0, attributes, &o);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return client_use_fail(b->s, e, "find");
    }
    (void)!template_get_bool(buf_bytes(attributes), CKA_RINGKEEP_ASSIGNED, &assigned);
    if (assigned && b->s->options.key_secret_file == NULL && !b->s->options.dry_run) {
        return client_use_fail(b->s, ERR_KEY_AUTH, b->s->command->name);
    }
    if (!assigned) {
        return ERR_OK;
    }
    return key_owner_authorize(b->s, b->store.client, b->store.keyring_id, k);
}

/* Lists an object for binding. Foreseeable refusals are raised here, before anything is bound. */
static enum err add_object(const struct binding *b, const uint8_t id[ID_SIZE])
{
    BUF_SCOPED attributes = { 0 };
    struct key_owned k = { .key.object_id = id };
    struct bytes module = { 0 };
    bool modifiable = true;
    TRY(authorize(b, &attributes, &k));
    key_owner_release(b->store.client, b->store.keyring_id, &k);
    (void)!template_get(buf_bytes(&attributes), CKA_RINGKEEP_MODULE, &module);
    (void)!template_get_bool(buf_bytes(&attributes), CKA_MODIFIABLE, &modifiable);
    if (attributes.size == 0 || bytes_equal(module, b->module)) {
        return ERR_OK;
    }
    if (module.size > 0 || !modifiable) {
        return cli_error(b->s, ERR_ATTRIBUTE_READ_ONLY,
                         "the key is bound to another module, or is not modifiable: generate a new "
                         "one with --module");
    }
    return buf_append(b->ids, bytes_of(id, ID_SIZE), (size_t)LIMIT_APPROVAL_OBJECTS * ID_SIZE);
}

/* Lists versions newest first, so that a concurrent rotation inherits the binding. Includes latest
 * + 1, which an interrupted rotation may have left. */
static enum err add_versions(const struct binding *b, const struct key_match *m)
{
    const struct named_key *k = (const struct named_key *)m->named;
    const uint32_t first = m->any_version ? k->oldest : m->version.version;
    for (uint32_t n = m->any_version ? k->shown.latest_version + 1 : first; n >= first; n--) {
        const struct ringkeep_named_version v = named_version(k, n);
        TRY(add_object(b, v.key_id));
        if (memcmp(v.hmac_id, v.key_id, ID_SIZE) != 0) {
            TRY(add_object(b, v.hmac_id));
        }
    }
    return ERR_OK;
}

static enum err bind_listed(const struct binding *b)
{
    CLIENT_GRANT_SCOPED grant = { 0 };
    BUF_SCOPED list = { 0 };
    const struct client_intent intent = { .action = APPROVAL_TO_BIND,
                                          .ids = buf_bytes(b->ids),
                                          .argument = b->module };
    TRY(template_put(&list, CKA_RINGKEEP_MODULE, b->module));
    enum err e = client_grant_begin(&grant, b->store.client, b->store.keyring_id, &intent);
    size_t at = 0;
    for (; e == ERR_OK && at < b->ids->size; at += ID_SIZE) {
        BUF_SCOPED attributes = { 0 };
        struct key_owned k = { .key.object_id = b->ids->data + at };
        TRY(authorize(b, &attributes, &k));
        e = (enum err)ringkeep_change(b->store.client, b->store.keyring_id, &k.key, list.data,
                                      list.size, NULL, NULL);
        key_owner_release(b->store.client, b->store.keyring_id, &k);
    }
    if (e == ERR_OK) {
        return e;
    }
    return client_use_fail(b->s, e,
                           at <= ID_SIZE
                               ? b->s->command->name
                               : "only some versions were bound; run the command again to resume");
}

static bool proceeds(const struct binding *b, const struct key_match *m, enum err *result)
{
    char hex[2 * ID_SIZE + 1];
    struct loss loss = key_signs_begin(b->s, 2, m->named != NULL ? m->named->name : NULL);
    key_signs_add(&loss, &b->store, buf_bytes(b->ids));
    const enum err refusal = key_refusal_of_write(&b->store);
    if (refusal != ERR_OK && b->ids->size > 0 && (b->s->options.dry_run || loss.signs[0] != '\0')) {
        *result = client_use_fail(b->s, refusal, b->s->command->name);
        return false;
    }
    return loss_proceeds(b->s, &loss, result, "bind key %s%s to module %s; this cannot be undone",
                         hex_from(bytes_of(m->found[0], ID_SIZE), hex),
                         m->named != NULL && m->any_version ? " and all its other versions" : "",
                         b->s->argument[1]);
}

enum err cli_module_bind(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    uint8_t keyring_id[ID_SIZE];
    if (!module_is_name(bytes_of_text(s->argument[1]))) {
        return cli_error(s, ERR_USAGE, "give a name that ringkeep module list shows");
    }
    TRY(key_use_keyring(s, &c, keyring_id));
    for (unsigned i = 0; i < LIMIT_NAMED_ATTEMPTS; i++) { /* repeat to catch concurrent rotations */
        BUF_SCOPED ids = { 0 };
        KEY_MATCH_SCOPED m = { .name = s->argument[2],
                               .class = { CKO_PRIVATE_KEY, CKO_SECRET_KEY },
                               .or_public = true };
        const struct binding b = { s, { c, keyring_id }, bytes_of_text(s->argument[1]), &ids };
        TRY(key_match_one(s, c, keyring_id, &m));
        if (m.named != NULL) {
            TRY(add_versions(&b, &m));
        } else {
            TRY(add_object(&b, m.found[0]));
        }
        const bool all = m.named != NULL && m.any_version;
        enum err e = ERR_OK;
        if (i == 0 && !proceeds(&b, &m, &e)) {
            return e;
        }
        TRY(bind_listed(&b));
        if (!all || ids.size == 0) {
            return output_ok(s);
        }
    }
    return client_use_fail(s, ERR_CONFLICT, s->command->name);
}
