/* SPDX-License-Identifier: Apache-2.0 */
/* `key config --state` and `--deletion protect`, and what `key show` says about them. */
#include "cli/key/state.h"

#include <string.h>

#include "base/os/command.h"
#include "base/parse.h"
#include "cli/key/config_advice.h"
#include "cli/key/recording.h"
#include "cli/key/unreached.h"
#include "cli/table.h"
#include "client/named/restrict.h"
#include "client/named/versions.h"
#include "proto/stored/key_limits.h"

enum err key_restriction_parse(struct cli *s, struct key_restriction *out)
{
    static const char *const states[] = { [RINGKEEP_STATE_ENABLED] = "enabled",
                                          [RINGKEEP_STATE_DECRYPT_ONLY] = "decrypt-only",
                                          [RINGKEEP_STATE_DISABLED] = "disabled" };
    const struct cli_options *o = &s->options;
    uint64_t version = 0;
    *out = (struct key_restriction){ .version = 0 };
    for (unsigned i = RINGKEEP_STATE_ENABLED; i <= RINGKEEP_STATE_DISABLED; i++) {
        if (o->state != NULL && strcmp(o->state, states[i]) == 0) {
            out->state = (enum ringkeep_key_state)i;
        }
    }
    if (o->state != NULL && out->state == RINGKEEP_STATE_UNCHANGED) {
        return cli_error(s, ERR_USAGE,
                         "invalid --state '%.64s'; use enabled, decrypt-only or disabled",
                         o->state);
    }
    if (o->key_version != NULL &&
        (o->state == NULL || !decimal_parse(o->key_version, UINT32_MAX, &version) ||
         version == 0)) {
        return cli_error(
            s, ERR_USAGE,
            "--key-version takes a version from 'ringkeep key show', and requires --state");
    }
    out->version = (uint32_t)version;
    if (o->deletion != NULL) {
        const bool protects = strcmp(o->deletion, "protect") == 0;
        out->protection = protects ? RINGKEEP_PROTECTION_ON : RINGKEEP_PROTECTION_OFF;
    }
    return key_recording_parse(s, &out->recording);
}

/* -- reading -- */

struct survey {
    uint32_t key;         /* the flags of the whole key */
    uint32_t any, every;  /* the flags that some version has, and that all have */
    bool mixed;           /* a version's state differs from the key's */
    bool unbound;         /* a version's sealed rules differ from the key's settings */
    uint32_t deactivated; /* the newest version that KMIP has deactivated, or 0 */
};

/* Reads every version. If there are `rows`, whose last is the latest version's, each gets a state.
 */
static enum err survey_key(const struct record_store *store,
                           const struct key_match *m,
                           json_t *rows,
                           struct survey *out)
{
    const struct ringkeep_named *key = m->named;
    struct restriction state = restriction_as_guards(restriction_of(buf_bytes(&m->attributes)));
    if (key != NULL) {
        TRY(named_restriction(store, key, 0, &state));
    }
    *out = (struct survey){ .key = state.flags, .any = state.flags, .every = state.flags };
    if (key == NULL) {
        out->deactivated =
            (restriction_of(buf_bytes(&m->attributes)).flags & RESTRICTION_DEACTIVATED) != 0 ? 1
                                                                                             : 0;
        return ERR_OK;
    }
    const struct key_state settings = named_state((const struct named_key *)key);
    NAMED_VERSIONS_SCOPED versions = { .store = *store };
    named_versions_prepare(&versions, key, settings.oldest, key->latest_version);
    for (uint32_t n = settings.oldest; n <= key->latest_version; n++) {
        BUF_SCOPED attributes = { 0 };
        json_t *row = json_array_get(rows, json_array_size(rows) - 1 - (key->latest_version - n));
        const struct ringkeep_named_version v = named_version((const struct named_key *)key, n);
        const enum err e = named_versions_find(&versions, v.key_id, &attributes);
        if (e == ERR_NOTFOUND) {
            (void)json_object_set_new(row, "state", json_string("destroyed"));
            continue;
        }
        TRY(e);
        state = restriction_of(buf_bytes(&attributes));
        (void)json_object_set_new(row, "state", json_string(restriction_use_name(state.flags)));
        const uint32_t shown = restriction_shown(state);
        out->any |= shown;
        out->every &= shown;
        out->mixed = out->mixed || ((shown ^ out->key) & RESTRICTION_USE) != 0;
        out->unbound = out->unbound || !key_limits_hold(state.flags, &settings, n);
        if ((state.flags & RESTRICTION_DEACTIVATED) != 0) {
            out->deactivated = n;
        }
    }
    return ERR_OK;
}

static void note_deactivation(struct cli *s, const void *arg)
{
    cli_note(s,
             "a KMIP client has deactivated version %u of the key, so it never encrypts or signs "
             "again, whatever --state says",
             ((const struct survey *)arg)->deactivated);
}

static void advise_binding(struct cli *s, const void *arg)
{
    const struct ringkeep_named *key = arg;
    char name[sizeof key->name];
    memcpy(name, key->name, sizeof name);
    output_clean(name);
    cli_note(s, "the cluster does not enforce this key's settings yet. To bind it:");
    key_config_advise(s, name, " --enforce");
}

enum err key_restriction_describe(struct cli *s,
                                  const struct record_store *store,
                                  const struct key_match *m,
                                  json_t *fields,
                                  json_t *wording)
{
    struct survey v;
    json_auto_t *rows = json_incref(json_object_get(fields, "versions"));
    TRY(cli_checked_as(s, survey_key(store, m, rows, &v), "find"));
    uint32_t shown = v.key;
    if (!m->any_version) {
        shown = restriction_of(buf_bytes(&m->attributes)).flags;
    }
    (void)json_object_set_new(fields, "state", json_string(restriction_use_name(shown)));
    if (v.deactivated != 0) {
        (void)json_object_set_new(fields, "kmip_deactivated_version", json_integer(v.deactivated));
        output_section(s, note_deactivation, &v);
    }
    if (v.mixed) {
        (void)json_object_set_new(fields, "versions_differ", json_true());
    }
    (void)json_object_set_new(fields, "protected", json_boolean(v.every & RESTRICTION_PROTECTED));
    if (key_recording_applies(m)) {
        (void)json_object_set_new(fields, "record_signatures",
                                  json_boolean(v.every & RESTRICTION_RECORDED));
    }
    if ((v.any & RESTRICTION_PROTECTED) != 0 &&
        json_is_true(json_object_get(fields, "deletion_allowed"))) {
        (void)json_object_set_new(wording, "deletion_allowed", json_string("no (protected)"));
    }
    if (json_object_del(fields, "versions") == 0) { /* the table comes last */
        (void)json_object_set(fields, "versions", rows);
    }
    if (m->named != NULL && m->named->revision != 0) {
        (void)json_object_set_new(fields, "enforced", json_boolean(!v.unbound));
        if (v.unbound) {
            output_section(s, advise_binding, m->named);
        }
    }
    return ERR_OK;
}

void key_restriction_note_latest(struct cli *s,
                                 const struct record_store *store,
                                 const struct ringkeep_named *key)
{
    struct restriction state = { 0 };
    char name[sizeof key->name];
    if (named_restriction(store, key, 0, &state) != ERR_OK ||
        (state.flags & RESTRICTION_USE) == 0) {
        return;
    }
    memcpy(name, key->name, sizeof name);
    output_clean(name);
    cli_note(s, "the key is %s, and so is its new version %u. To enable the key:",
             restriction_use_name(state.flags), key->latest_version);
    key_config_advise(s, name, " --state enabled");
}

enum err key_restriction_may_destroy(struct cli *s,
                                     const struct record_store *store,
                                     const struct ringkeep_named *key)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    struct restriction state = { 0 };
    enum err e = named_load(store, key->name, 0, &k);
    if (e == ERR_OK) {
        e = named_restriction(store, &k.shown, 0, &state);
    }
    TRY(cli_checked_as(s, e, "find"));
    if ((state.flags & RESTRICTION_PROTECTED) != 0) {
        return cli_error(s, ERR_KEY_PROTECTED,
                         "%s: '%s' is protected; the KRCO can lift that with 'ringkeep key config' "
                         "and --deletion allow",
                         s->command->name, key->name);
    }
    return ERR_OK;
}

/* -- changing -- */

static enum err change(const struct record_store *store,
                       const struct key_match *m,
                       struct key_restriction x)
{
    struct restrict_request q = { .change = x.recording, .version = x.version, .adopts = x.adopts };
    if (m->named == NULL) {
        REQUIRE(x.version <= 1, ERR_KEY_VERSION);
        q.object_id = m->found[0];
    } else {
        q.name = m->named->name;
    }
    return named_restrict(store, q, x.state, x.protection);
}

static enum err compare(const struct record_store *store,
                        const struct key_match *m,
                        struct key_restriction *x)
{
    static const uint32_t stricter[RINGKEEP_STATE_DISABLED + 1] = {
        [RINGKEEP_STATE_ENABLED] = RESTRICTION_USE,
        [RINGKEEP_STATE_DECRYPT_ONLY] = RESTRICTION_DISABLED,
    };
    struct survey v = { 0 };
    const bool replaces = x->version == 0 && x->state != RINGKEEP_STATE_UNCHANGED;
    if (replaces || x->protection == RINGKEEP_PROTECTION_OFF) {
        TRY(survey_key(store, m, NULL, &v));
    }
    /* For an unprotected key, 'allow' and 'deny' need neither the KRCO nor an approval. */
    if (x->protection == RINGKEEP_PROTECTION_OFF && (v.any & RESTRICTION_PROTECTED) == 0) {
        x->protection = RINGKEEP_PROTECTION_UNCHANGED;
    }
    struct restriction present = { .flags = v.any };
    if (x->version != 0 && m->named != NULL) {
        const enum err e = named_restriction(store, m->named, x->version, &present);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    }
    x->loosens = x->protection == RINGKEEP_PROTECTION_OFF ||
                 (present.flags & stricter[x->state]) != 0 ||
                 x->recording.parts != x->recording.state.flags;
    return ERR_OK;
}

enum err key_restriction_prepare(struct cli *s,
                                 const struct record_store *store,
                                 const struct key_match *m,
                                 struct key_restriction *x)
{
    if (!key_restriction_changes(x)) {
        return ERR_OK;
    }
    if (!m->any_version && m->named != NULL && m->named->revision != 0) {
        if (x->version != 0 && x->version != m->version.version) {
            return cli_error(
                s, ERR_USAGE,
                "key config: '%s' is version %u, but --key-version is %u; give only one version",
                s->argument[1], m->version.version, x->version);
        }
        x->version = m->version.version;
    }
    TRY(key_recording_check(s, store->client, store->keyring_id, key_recording_applies(m)));
    TRY(cli_checked(s, compare(store, m, x)));
    if (m->named != NULL && x->version != 0 && x->protection != RINGKEEP_PROTECTION_UNCHANGED) {
        return cli_error(
            s, ERR_USAGE,
            "key config: protection applies to the whole key; name it as '%s', without a version",
            m->named->name);
    }
    if (m->named != NULL && x->version != 0 && x->recording.parts != 0) {
        return cli_error(s, ERR_USAGE,
                         "key config: --record-signatures applies to the whole key; name it as "
                         "'%s', without a version",
                         m->named->name);
    }
    return ERR_OK;
}

static struct key_changed changed_by(const struct key_restriction *x)
{
    const struct restriction_change made =
        named_restriction_change(x->recording, x->state, x->protection);
    return (struct key_changed){ made.parts, made.state.flags, .version = x->version,
                                 .noted = x->noted };
}

enum err key_restriction_apply(struct cli *s,
                               const struct record_store *store,
                               const struct key_match *m,
                               const struct key_restriction *x)
{
    enum err e = ERR_OK;
    if (key_restriction_changes(x)) {
        e = change(store, m, *x);
    }
    TRY(cli_checked(s, e));
    if (key_restriction_changes(x)) {
        TRY(key_unreached_report(s, store, m, changed_by(x)));
    }
    return ERR_OK;
}
