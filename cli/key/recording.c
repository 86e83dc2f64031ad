/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the option --record-signatures, and turns the recording on for new keys. */
#include "cli/key/recording.h"

#include <string.h>

#include "cli/key/unreached.h"
#include "cli/key/version.h"
#include "client/link/internal.h"
#include "proto/key/key_type.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

static bool is_wanted(const struct cli *s)
{
    return s->options.record_signatures != NULL && strcmp(s->options.record_signatures, "on") == 0;
}

enum err key_recording_parse(struct cli *s, struct restriction_change *out)
{
    const char *text = s->options.record_signatures;
    if (text != NULL && !is_wanted(s) && strcmp(text, "off") != 0) {
        return cli_error(s, ERR_USAGE, "invalid --record-signatures '%.64s'; use on or off", text);
    }
    *out = (struct restriction_change){ .parts = text != NULL ? RESTRICTION_RECORDED : 0,
                                        .state.flags = is_wanted(s) ? RESTRICTION_RECORDED : 0 };
    return ERR_OK;
}

static bool is_private_key(struct bytes attributes)
{
    return template_u64_or_zero(attributes, CKA_CLASS) == CKO_PRIVATE_KEY;
}

bool key_recording_fits_type(const char *type)
{
    const struct key_type_row *row = type != NULL ? key_type_named(type) : NULL;
    return row != NULL && key_type_is_pair(row);
}

bool key_recording_applies(const struct key_match *m)
{
    return is_private_key(buf_bytes(&m->attributes)) ||
           (m->named != NULL && key_recording_fits_type(m->named->type));
}

enum err key_recording_check(struct cli *s,
                             struct ringkeep_client *c,
                             const uint8_t keyring_id[ID_SIZE],
                             bool is_private)
{
    struct restriction_change change = { 0 };
    const unsigned role = ringkeep_login_role(c, keyring_id);
    TRY(key_recording_parse(s, &change));
    if (change.state.flags == 0) {
        return ERR_OK;
    }
    REQUIRE(is_private, cli_error(s, ERR_USAGE,
                                  "--record-signatures requires a private key; to log the uses of "
                                  "other keys, see 'ringkeep help audit classes'"));
    REQUIRE(
        role == 0 || role == RINGKEEP_ROLE_KRCO,
        cli_error(s, ERR_ROLE, "only the KRCO can use --record-signatures: log in as the KRCO"));
    return ERR_OK;
}

/* -- new keys -- */

static enum err fail_start(struct cli *s, enum err e)
{
    return client_use_fail(
        s, e, "the key is stored, but still needs 'key config --record-signatures on'");
}

static enum err start(struct cli *s, const struct record_store *store, const uint8_t id[ID_SIZE])
{
    KEY_MATCH_SCOPED m = { .class = { CKO_PRIVATE_KEY, CKO_PRIVATE_KEY } };
    struct restrict_request q = { .object_id = id };
    TRY(key_recording_parse(s, &q.change));
    TRY(key_version_take(s, store->client, store->keyring_id, id, &m));
    TRY(key_version_attach(s, store->client, store->keyring_id, &m));
    if (m.named != NULL) {
        q.name = m.named->name;
    }
    const enum err e =
        named_restrict(store, q, RINGKEEP_STATE_UNCHANGED, RINGKEEP_PROTECTION_UNCHANGED);
    REQUIRE(e == ERR_OK, fail_start(s, e));
    return key_unreached_report(
        s, store, &m, (struct key_changed){ q.change.parts, q.change.state.flags, .is_new = true });
}

enum err key_recording_start_named(struct cli *s,
                                   const struct record_store *store,
                                   const struct ringkeep_named *key)
{
    if (!is_wanted(s)) {
        return ERR_OK;
    }
    const struct ringkeep_named_version v =
        named_version((const struct named_key *)key, key->latest_version);
    return start(s, store, v.key_id);
}

void key_recording_drop(struct key_recording *x)
{
    buf_drop(&x->ids);
}

static bool collect(void *arg, const struct ringkeep_object *o)
{
    struct key_recording *x = arg;
    if (x->error == ERR_OK && is_private_key(bytes_of(o->attributes, o->attributes_size))) {
        x->error = buf_append(&x->ids, bytes_of(o->object_id, ID_SIZE),
                              (size_t)LIMIT_OBJECTS_PER_KEYRING * ID_SIZE);
    }
    return x->store.each == NULL || x->store.each(x->store.arg, o);
}

void key_recording_watch(struct key_recording *x, struct entry_store *store)
{
    x->store = *store;
    store->each = collect;
    store->arg = x;
}

enum err key_recording_start(struct cli *s, const struct key_recording *x, size_t expected)
{
    const struct record_store store = { x->store.client, x->store.keyring_id };
    if (!is_wanted(s)) {
        return ERR_OK;
    }
    REQUIRE(x->error == ERR_OK, fail_start(s, x->error));
    for (size_t at = 0; at < x->ids.size; at += ID_SIZE) {
        TRY(start(s, &store, x->ids.data + at));
    }
    REQUIRE(x->ids.size >= expected * ID_SIZE, fail_start(s, ERR_EXISTS));
    return ERR_OK;
}
