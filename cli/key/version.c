/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves a command's key argument to a version of a named key. */
#include "cli/key/version.h"

#include <string.h>
#include <sys/param.h>

#include "base/parse.h"
#include "base/shell_word.h"
#include "cli/key/kmip_name.h"
#include "client/base/text.h"
#include "client/named/key.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

uint32_t key_version_oldest(const struct ringkeep_named *key)
{
    return MAX(key->settings.min_available_version, 1);
}

enum err key_named_find(struct cli *s,
                        struct ringkeep_client *c,
                        const uint8_t id[ID_SIZE],
                        const char *name,
                        struct ringkeep_named **out)
{
    struct ringkeep_record record = { RECORD_SPACE_KEYS, name, 0 };
    enum err e = (enum err)ringkeep_record_get(c, id, &record, 0, NULL);
    if (e == ERR_ROLE || e == ERR_USAGE || e == ERR_BAD_CONTENT) {
        return ERR_OK; /* no record is readable (as KRSO, or with this name); try ordinary keys */
    }
    if (e == ERR_OK) {
        TRY(key_kmip_check_unique(s, &(struct record_store){ c, id }, name));
        e = (enum err)ringkeep_named_get(c, id, name, RECORD_CONFIRM, out);
    }
    if (e == ERR_OK || e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return client_use_fail(s, e, "find");
}

/* Cuts "@N" off the label and returns N, or 0 if there is none. */
static uint32_t cut_version(char *label)
{
    const size_t stem = named_label_stem(label);
    unsigned long long number = 0;
    if (stem != 0) {
        number = decimal_lenient_or(label + stem + 1, UINT32_MAX, 0);
    }
    if (number == 0) {
        return 0;
    }
    label[stem] = '\0';
    return (uint32_t)number;
}

static enum err select_version(struct cli *s, struct key_match *m, uint32_t number)
{
    const enum ringkeep_operation operation = m->produces ? RINGKEEP_ENCRYPT : RINGKEEP_DECRYPT;
    enum err e;
    if (m->attempts) {
        e = (enum err)ringkeep_named_select(m->named, number, operation, &m->version);
    } else {
        e = named_select(m->named, number, operation, &m->version);
    }
    if (e == ERR_OK) {
        return e;
    }
    return cli_error(s, e, "%s: %s; see 'ringkeep key show %s %s'", s->command->name,
                     ringkeep_last_text(), SHELL_WORD(s->argument[0], "KEYRING"),
                     SHELL_WORD(m->named->name, "LABEL"));
}

enum err key_version_take(struct cli *s,
                          struct ringkeep_client *c,
                          const uint8_t id[ID_SIZE],
                          const uint8_t object_id[ID_SIZE],
                          struct key_match *m)
{
    const struct record_store store = { c, id };
    struct ringkeep_object o;
    char hex[2 * ID_SIZE + 1];
    const enum err e = record_find(&store, object_id, 0, &m->attributes, &o);
    if (e == ERR_NOTFOUND) {
        return cli_error(s, e,
                         "%s: key %s is not in this keyring; if it was trimmed or destroyed, "
                         "undelete or restore it; if it came in as a conflict copy, name that",
                         s->command->name, hex_from(bytes_of(object_id, ID_SIZE), hex));
    }
    memcpy(m->found[0], object_id, ID_SIZE);
    m->count = 1;
    return cli_checked_as(s, e, "find");
}

enum err key_version_narrow(struct cli *s,
                            struct ringkeep_client *c,
                            const uint8_t id[ID_SIZE],
                            struct key_match *m)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    const struct record_store store = { c, id };
    const bool unique = named_load(&store, m->name, 0, &k) == ERR_OK;
    const uint8_t *own = k.pair ? k.adopted_public : k.adopted;
    for (size_t i = 0; unique && i < m->count; i++) {
        if (memcmp(m->found[i], own, ID_SIZE) == 0) {
            return key_version_take(s, c, id, own, m);
        }
    }
    return ERR_OK;
}

enum err key_version_check_public(struct cli *s,
                                  struct ringkeep_client *c,
                                  const uint8_t id[ID_SIZE],
                                  const struct key_match *m)
{
    const struct record_store store = { c, id };
    const enum err e = named_check_public(&store, &m->version);
    if (e == ERR_BAD_CONTENT || e == ERR_NOTFOUND) {
        return cli_error(s, e,
                         "%s: the public key of '%s' does not match its private key, or one was "
                         "destroyed; rotate the key or restore it from a backup",
                         s->command->name, m->name);
    }
    return cli_checked_as(s, e, "find");
}

enum err key_version_find(struct cli *s,
                          struct ringkeep_client *c,
                          const uint8_t id[ID_SIZE],
                          struct key_match *m)
{
    char name[KEY_VERSION_LABEL];
    if (m->class[0] < CKO_PUBLIC_KEY || strlen(m->name) >= sizeof name) {
        return ERR_OK;
    }
    memcpy(name, m->name, strlen(m->name) + 1);
    const uint32_t number = cut_version(name);
    TRY(key_named_find(s, c, id, name, &m->named));
    if (m->named == NULL) {
        return ERR_OK;
    }
    m->any_version = number == 0;
    const uint32_t wanted = number != 0 ? number : m->version.version;
    TRY(select_version(s, m, wanted));
    const bool is_public = m->class[0] == CKO_PUBLIC_KEY && m->version.has_public;
    if (is_public) {
        TRY(key_version_check_public(s, c, id, m));
    }
    return key_version_take(s, c, id, is_public ? m->version.public_id : m->version.key_id, m);
}

/* Sets the name and the version that an object's label suggests. False if it suggests none. */
static bool split_label(struct bytes attributes, char name[KEY_VERSION_LABEL], uint32_t *version)
{
    struct bytes label = { 0 };
    if (template_get(attributes, CKA_LABEL, &label) != ERR_OK || label.size == 0 ||
        label.size >= KEY_VERSION_LABEL) {
        return false;
    }
    memcpy(name, label.data, label.size);
    name[label.size] = '\0';
    const uint32_t number = cut_version(name);
    *version = number == 0 ? 1 : number;
    return true;
}

/* A trimmed version that was restored from a backup is an ordinary key. */
static bool is_version(const struct named_key *k,
                       const struct ringkeep_named_version *v,
                       const uint8_t object_id[ID_SIZE])
{
    return named_is_usable(k) && id_equal(v->key_id, object_id) &&
           v->version >= k->shown.settings.min_available_version;
}

bool key_version_owner(const struct record_store *store,
                       const uint8_t object_id[ID_SIZE],
                       struct bytes attributes,
                       char name[KEY_VERSION_LABEL])
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    uint32_t version = 0;
    if (!split_label(attributes, name, &version) || named_load(store, name, 0, &k) != ERR_OK) {
        return false;
    }
    const struct ringkeep_named_version v = named_version(&k, version);
    return k.shown.revision != 0 && is_version(&k, &v, object_id);
}

enum err key_version_attach(struct cli *s,
                            struct ringkeep_client *c,
                            const uint8_t id[ID_SIZE],
                            struct key_match *m)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    const struct record_store store = { c, id };
    char name[KEY_VERSION_LABEL];
    uint32_t version = 0;
    if (m->named != NULL || !split_label(buf_bytes(&m->attributes), name, &version)) {
        return ERR_OK;
    }
    const enum err e = named_load(&store, name, 0, &k);
    if (e != ERR_OK) {
        /* A version whose settings are missing is an ordinary key, but not by the key's name. */
        const bool by_name = m->name != NULL && strcmp(m->name, name) == 0;
        const bool nameless = e == ERR_NOTFOUND || e == ERR_USAGE || e == ERR_BAD_CONTENT ||
                              (e == ERR_WRONG_STATE && !by_name);
        if (nameless) {
            return ERR_OK;
        }
        return client_use_fail(s, e, "find");
    }
    const struct ringkeep_named_version v = named_version(&k, version);
    if (id_equal(v.key_id, m->found[0]) && named_has(&k.shown, KEY_IMPORTING)) {
        if (named_check_not_returning(&k) == ERR_OK) {
            client_text_set(
                "the key is being imported; if that was interrupted, repeat the import");
        }
        return client_use_fail(s, ERR_WRONG_STATE, s->command->name);
    }
    if (id_equal(v.key_id, m->found[0]) && k.shown.latest_version == 0) {
        client_text_set(
            "the key is being created; if that was interrupted, repeat 'ringkeep key create'");
        return client_use_fail(s, ERR_WRONG_STATE, s->command->name);
    }
    if (!is_version(&k, &v, m->found[0])) {
        return ERR_OK;
    }
    m->version = v;
    return named_move_to_heap(&k, &m->named);
}

enum err key_version_match(struct cli *s,
                           struct ringkeep_client *c,
                           const uint8_t id[ID_SIZE],
                           struct key_match *m)
{
    m->attempts = true;
    if (m->count == 0) {
        TRY(key_match_one(s, c, id, m));
    }
    TRY(key_version_attach(s, c, id, m));
    if (m->named == NULL) {
        return ERR_OK;
    }
    return select_version(s, m, m->version.version);
}
