/* SPDX-License-Identifier: Apache-2.0 */
/* Applies the guards of `key config` to the key that KMIP clients find under the name. */
#include "cli/key/kmip_config.h"

#include <string.h>

#include "cli/key/config_advice.h"
#include "cli/key/held.h"
#include "cli/key/kmip_name.h"
#include "cli/key/recording.h"
#include "cli/key/version.h"
#include "client/named/key.h"
#include "client/named/restrict.h"
#include "proto/key/way.h"
#include "proto/stored/kmip_state.h"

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

static void first_id(const struct key_match *m, uint8_t out[ID_SIZE])
{
    if (m->named == NULL) {
        memcpy(out, m->found[0], ID_SIZE);
        return;
    }
    const struct ringkeep_named_version v = named_version((const struct named_key *)m->named, 1);
    memcpy(out, v.key_id, ID_SIZE);
}

/* Versions and '--deletion deny' belong to the named key with that label. */
static bool applies(const struct cli *s, const struct key_match *m, const struct key_restriction *x)
{
    const char *deletion = s->options.deletion;
    return key_restriction_changes(x) && x->version == 0 &&
           (deletion == NULL || strcmp(deletion, "deny") != 0) &&
           (x->recording.state.flags == 0 || key_recording_applies(m));
}

/* -- the key with the label -- */

/* Whether KMIP has created the key, and now finds another under this name. */
static enum err has_lost_name(const struct record_store *store,
                              const struct key_match *m,
                              const char *name,
                              bool *out)
{
    BUF_SCOPED own = { 0 };
    BUF_SCOPED attributes = { 0 };
    struct kmip_holders h;
    struct ringkeep_object o;
    uint8_t id[ID_SIZE], state_id[ID_SIZE];
    TRY(add_reached(m, &own));
    TRY(key_kmip_holders(store, name, RINGKEEP_LINEARIZABLE, &h));
    if (h.count == 0 || key_kmip_lists(buf_bytes(&own), h.id[0])) {
        return ERR_OK;
    }
    first_id(m, id);
    kmip_state_id(id, state_id);
    const enum err e = record_find(store, state_id, 0, &attributes, &o);
    *out = e == ERR_OK;
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

static void warn_of_spared(struct cli *s,
                           const struct key_match *m,
                           uint32_t version,
                           const char *option,
                           const char *value)
{
    uint8_t id[ID_SIZE];
    char hex[2 * ID_SIZE + 1];
    first_id(m, id);
    if (version > 1 && m->named != NULL && version <= m->named->latest_version) {
        const struct ringkeep_named_version v =
            named_version((const struct named_key *)m->named, version);
        memcpy(id, v.key_id, ID_SIZE);
    }
    (void)hex_from(bytes_of(id, ID_SIZE), hex);
    cli_warning(s,
                "key %s, shown below, has this label, but another key has replaced it in KMIP, so "
                "%s %s was not applied to it. To loosen it too:",
                hex, option, value);
    key_config_advise(s, hex, " %s %s", option, value);
}

/* The key may have been replaced because it has leaked. */
static enum err spare(struct cli *s,
                      const struct record_store *store,
                      const struct key_match *m,
                      struct key_restriction *x,
                      unsigned *fields)
{
    const struct cli_options *o = &s->options;
    struct key_restriction use = { .state = x->state, .version = x->version };
    const bool allows = o->deletion != NULL && strcmp(o->deletion, "allow") == 0;
    const bool denied =
        m->named != NULL && m->named->revision != 0 && !m->named->settings.deletion_allowed;
    TRY(key_restriction_prepare(s, store, m, &use));
    if (x->loosens && !applies(s, m, x)) {
        s->problem = true; /* no key gets that part of the change */
    }
    if (use.loosens) {
        warn_of_spared(s, m, x->version, "--state", o->state);
        x->state = RINGKEEP_STATE_UNCHANGED;
    }
    if (x->protection == RINGKEEP_PROTECTION_OFF || (allows && denied)) {
        warn_of_spared(s, m, 0, "--deletion", o->deletion);
        x->protection = RINGKEEP_PROTECTION_UNCHANGED;
    }
    if (x->recording.parts != x->recording.state.flags) {
        warn_of_spared(s, m, 0, "--record-signatures", o->record_signatures);
        x->recording = (struct restriction_change){ .parts = 0 };
    }
    if (allows) {
        *fields &= ~(unsigned)RINGKEEP_SET_DELETION_ALLOWED;
    }
    x->loosens = false;
    return ERR_OK;
}

/* Whether no single version can take the change. */
static bool concerns_all_versions(const struct record_store *store,
                                  const struct ringkeep_named *key,
                                  const struct key_restriction *x)
{
    const struct restriction_change change =
        named_restriction_change(x->recording, x->state, x->protection);
    struct restriction of_key;
    return x->state == RINGKEEP_STATE_UNCHANGED ||
           (x->version == 0 && named_restriction(store, key, 0, &of_key) == ERR_OK &&
            (change.state.flags & RESTRICTION_USE) < (of_key.flags & RESTRICTION_USE));
}

enum err key_kmip_prepare(struct cli *s,
                          const struct record_store *store,
                          struct key_match *m,
                          struct key_restriction *x,
                          unsigned *fields)
{
    const bool lifts = x->protection == RINGKEEP_PROTECTION_OFF;
    bool by_id = false, by_name = false;
    /* An id selects one version of a named key. Without the name, it must stand for them all. */
    if (!m->any_version && m->named != NULL && m->named->revision != 0 &&
        key_restriction_changes(x) && concerns_all_versions(store, m->named, x)) {
        TRY(cli_checked(s, has_lost_name(store, m, m->named->name, &by_id)));
        m->any_version = by_id;
    }
    TRY(key_restriction_prepare(s, store, m, x));
    if (x->loosens || lifts) {
        TRY(cli_checked(s, has_lost_name(store, m, s->argument[1], &by_name)));
    }
    return by_name ? spare(s, store, m, x, fields) : ERR_OK;
}

/* -- the key with the name -- */

static void warn_if_held(struct cli *s,
                         const struct record_store *store,
                         const struct key_match *m,
                         const struct key_restriction *made)
{
    CLIENT_USES_SCOPED uses = { 0 };
    uint8_t id[ID_SIZE];
    char hex[2 * ID_SIZE + 1];
    first_id(m, id);
    const struct bytes ids = bytes_of(id, ID_SIZE);
    if (made->state == RINGKEEP_STATE_UNCHANGED || made->state == RINGKEEP_STATE_ENABLED ||
        made->version > 1 ||
        client_uses_read(store->client, store->keyring_id, ids, &uses) != ERR_OK ||
        !key_holders_find(store, &uses, ids).held) {
        return;
    }
    (void)hex_from(ids, hex);
    cli_warning(s,
                "a KMIP client holds key %s, which is now %s, so that client may stop or fail at "
                "its next start. If you meant another key, run:",
                hex, s->options.state);
    key_config_advise(s, hex, " --state enabled");
}

static enum err configure(struct cli *s,
                          const struct record_store *store,
                          const uint8_t id[ID_SIZE],
                          unsigned *noted,
                          struct buf *reached)
{
    char hex[2 * ID_SIZE + 1];
    KEY_MATCH_SCOPED m = { .name = hex_from(bytes_of(id, ID_SIZE), hex) };
    struct key_restriction x = { .version = 0 };
    TRY(key_restriction_parse(s, &x));
    x.noted = noted;
    TRY(key_version_take(s, store->client, store->keyring_id, id, &m));
    TRY(key_version_attach(s, store->client, store->keyring_id, &m));
    TRY(add_reached(&m, reached));
    if (!applies(s, &m, &x)) {
        cli_warning(s,
                    "KMIP clients find key %s under this name, and it was not changed; to change "
                    "it, give its id",
                    hex);
        return ERR_OK;
    }
    cli_note(s, "key %s has this name in KMIP, so the change applies to it", hex);
    m.any_version = true;
    TRY(key_restriction_prepare(s, store, &m, &x));
    TRY(key_restriction_apply(s, store, &m, &x));
    warn_if_held(s, store, &m, &x);
    return ERR_OK;
}

static enum err configure_unreached(struct cli *s,
                                    const struct record_store *store,
                                    const struct kmip_holders *h,
                                    unsigned *noted,
                                    struct buf *reached)
{
    for (size_t i = 0; i < h->count; i++) {
        if (!key_kmip_lists(buf_bytes(reached), h->id[i])) {
            TRY(configure(s, store, h->id[i], noted, reached));
        }
    }
    return ERR_OK;
}

static enum err fail_search(struct cli *s, enum err e)
{
    return client_use_fail(
        s, e, "key config changed the key, but cannot tell which key has its name in KMIP");
}

enum err key_kmip_configure(struct cli *s,
                            const struct record_store *store,
                            const struct key_match *m,
                            const struct key_restriction *made)
{
    BUF_SCOPED reached = { 0 };
    struct kmip_holders h;
    TRY(add_reached(m, &reached));
    for (unsigned round = 0; round < ROUNDS; round++) {
        const size_t before = reached.size;
        enum err e = key_kmip_holders(store, s->argument[1], RINGKEEP_LINEARIZABLE, &h);
        REQUIRE(e == ERR_OK, fail_search(s, e));
        if (round == 0 && h.count > 0) {
            warn_if_held(s, store, m, made);
        }
        TRY(configure_unreached(s, store, &h, made->noted, &reached));
        if (reached.size == before) {
            if (h.count > 0) {
                WAY_ASSERT(REKEY, LATER, LISTED);
                e = key_kmip_warn_of_replaced(s, store, h.id[0], buf_bytes(&reached));
            }
            return e == ERR_OK ? e : fail_search(s, e);
        }
    }
    return fail_search(s, ERR_CONFLICT);
}
