/* SPDX-License-Identifier: Apache-2.0 */
/* `key create`, `key rotate`, `key config` and `key trim`, and `key destroy` for a named key. */
#include <string.h>

#include "base/parse.h"
#include "base/shell_word.h"
#include "cli/key/deleted.h"
#include "cli/key/enforce.h"
#include "cli/key/generate.h"
#include "cli/key/kmip_config.h"
#include "cli/key/named.h"
#include "cli/key/recording.h"
#include "cli/key/refusal.h"
#include "cli/key/show.h"
#include "cli/key/signs.h"
#include "cli/key/returning.h"
#include "cli/key/state.h"
#include "cli/key/template.h"
#include "cli/key/version.h"
#include "client/link/internal.h"
#include "client/named/configure.h"
#include "client/named/shared.h"
#include "client/include/ringkeep_ha.h"
#include "proto/key/key_type.h"
#include "proto/key/pkcs11_numbers.h"

static enum err parse_version(struct cli *s, const char *text, uint32_t *out)
{
    uint64_t number = 0;
    if (text == NULL) {
        return ERR_OK;
    }
    if (!decimal_parse(text, UINT32_MAX, &number)) {
        return cli_error(s, ERR_USAGE, "'%.64s' is not a version number; see 'ringkeep key show'",
                         text);
    }
    *out = (uint32_t)number;
    return ERR_OK;
}

static enum err parse_period(struct cli *s, uint64_t *out)
{
    const char *text = s->options.rotate_every;
    if (text == NULL || strcmp(text, "never") == 0 || strcmp(text, "0") == 0) {
        return ERR_OK;
    }
    if (!duration_parse_simple(text, "hdwy", out)) {
        return cli_error(s, ERR_USAGE,
                         "invalid --rotate-every '%.64s'; use hours or days, such as 12h or 90d, "
                         "1y for 365d, or never",
                         text);
    }
    return ERR_OK;
}

/* Shows and frees the key that a change returned. */
static enum err finish(struct cli *s, int error, struct ringkeep_named *key)
{
    TRY(cli_checked(s, error));
    key_show(s, key, NULL);
    ringkeep_named_free(key);
    return ERR_OK;
}

/* Matches NAME@N below the minimum decryption version, which the search for a usable key refuses.
 */
static enum err match_retired(struct cli *s,
                              struct ringkeep_client *c,
                              const uint8_t id[ID_SIZE],
                              struct key_match *m)
{
    KEY_MATCH_SCOPED whole = { .named = NULL };
    char name[KEY_VERSION_LABEL];
    const struct key_label label = key_label_parse(bytes_of_text(s->argument[1]));
    if (label.version == 0 || label.hmac || label.name.size >= sizeof name) {
        return ERR_OK;
    }
    (void)snprintf(name, sizeof name, "%.*s", (int)label.name.size, s->argument[1]);
    TRY(key_named_find(s, c, id, name, &whole.named));
    if (whole.named == NULL || label.version < key_version_oldest(whole.named) ||
        label.version >= whole.named->settings.min_decryption_version) {
        return ERR_OK;
    }
    const struct ringkeep_named_version v =
        named_version((const struct named_key *)whole.named, label.version);
    return key_version_take(s, c, id, v.key_id, m);
}

/* Logs in, and finds the key by its name or by any of its versions. */
static enum err match_key(struct cli *s,
                          struct ringkeep_client *c,
                          const uint8_t id[ID_SIZE],
                          struct key_match *m)
{
    TRY(key_named_find(s, c, id, s->argument[1], &m->named));
    m->any_version = m->named != NULL;
    if (m->named == NULL) {
        TRY(match_retired(s, c, id, m));
    }
    if (m->named == NULL && m->count == 0) {
        TRY(key_match_one(s, c, id, m));
    }
    return key_version_attach(s, c, id, m);
}

static enum err find_key(struct cli *s,
                         struct ringkeep_client **c,
                         uint8_t id[ID_SIZE],
                         struct key_match *m)
{
    TRY(key_use_keyring(s, c, id));
    return match_key(s, *c, id, m);
}

static enum err refuse_nameless(struct cli *s)
{
    return cli_error(
        s, ERR_USAGE,
        "%s: '%s' is not a secret or private key with a unique label; see 'ringkeep key list'",
        s->command->name, s->argument[1]);
}

static enum err find_name(struct cli *s,
                          struct ringkeep_client **c,
                          uint8_t id[ID_SIZE],
                          struct ringkeep_named *out)
{
    KEY_MATCH_SCOPED m = { .class = { CKO_PRIVATE_KEY, CKO_SECRET_KEY } };
    TRY(find_key(s, c, id, &m));
    if (m.named == NULL) {
        return refuse_nameless(s);
    }
    *out = *m.named;
    return ERR_OK;
}

enum err key_named_type(struct cli *s, struct ringkeep_named_params *out)
{
    struct key_shape shape;
    out->type = s->options.type;
    if (out->type == NULL || key_type_named(out->type) != NULL) {
        return ERR_OK;
    }
    TRY(key_template_shape(s, &shape));
    const struct key_type_row *t = key_type_find(shape.key_type, shape.size);
    if (t == NULL) {
        return cli_error(s, ERR_USAGE,
                         "key create does not offer this type with a name; give --label instead, "
                         "because such keys can be rotated too");
    }
    out->type = t->name;
    out->key_size = key_type_is_pair(t) ? 0 : shape.size;
    return ERR_OK;
}

static enum err create_named(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    struct ringkeep_named_params params = { 0 };
    struct ringkeep_named *key = NULL;
    uint8_t id[ID_SIZE];
    TRY(parse_period(s, &params.rotate_period_s));
    TRY(key_named_type(s, &params));
    TRY(key_use_keyring(s, &c, id));
    TRY(key_recording_check(s, c, id, key_recording_fits_type(params.type)));
    const int error = ringkeep_named_create(c, id, s->argument[1], &params, &key);
    if (error == ERR_EXISTS) {
        return cli_error(
            s, ERR_EXISTS,
            "key create: '%s' already exists; choose another name, or use 'ringkeep key rotate'",
            s->argument[1]);
    }
    if (error == 0) {
        const enum err e = key_recording_start_named(s, &(struct record_store){ c, id }, key);
        if (e != ERR_OK) {
            ringkeep_named_free(key);
            return e;
        }
    }
    return finish(s, error, key);
}

enum err cli_key_create(struct cli *s)
{
    const struct cli_options *o = &s->options;
    const bool named = s->argument_count > 1, plain = o->label != NULL || o->id != NULL;
    if (named == plain) {
        return cli_error(s, ERR_USAGE,
                         "key create takes either a name, for a named key with versions, or "
                         "--label and --id, for a plain PKCS#11 key");
    }
    if (named ? o->usage != NULL || o->extractable || o->module != NULL : o->rotate_every != NULL) {
        return cli_error(s, ERR_USAGE,
                         "key create: --rotate-every applies only with a name, and --usage, "
                         "--extractable and --module only with --label");
    }
    if (named) {
        return create_named(s);
    }
    return key_generate_and_list(s);
}

static enum err rotate_all(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    uint8_t id[ID_SIZE];
    unsigned count = 0;
    if (!s->options.if_due) {
        return cli_error(s, ERR_USAGE,
                         "key rotate requires a key, or --if-due for every key that is due");
    }
    TRY(key_use_keyring(s, &c, id));
    TRY(cli_checked_as(s, ringkeep_named_rotate_due(c, id, &count), "key rotate"));
    return output_result(s, json_pack("{sI}", "rotated", (json_int_t)count), "keys rotated: %u\n",
                         count);
}

enum err cli_key_rotate(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    struct ringkeep_named found = { .revision = 0 }, *key = NULL;
    uint8_t id[ID_SIZE];
    uint32_t expected = 0;
    if (s->argument_count < 2) {
        REQUIRE(s->options.if_version == NULL,
                cli_error(s, ERR_USAGE, "--if-version requires a key"));
        return rotate_all(s);
    }
    TRY(parse_version(s, s->options.if_version, &expected));
    TRY(find_name(s, &c, id, &found));
    const int error = (int)named_rotate(&(struct record_store){ c, id }, found.name,
                                        s->options.if_due ? RINGKEEP_NAMED_IF_DUE : 0,
                                        s->options.if_version != NULL ? &expected : NULL, &key);
    if (error == 0 && key->latest_version > found.latest_version) {
        key_restriction_note_latest(s, &(struct record_store){ c, id }, key);
    }
    return finish(s, error, key);
}

enum err key_named_settings(struct cli *s, struct ringkeep_named_settings *set)
{
    const struct cli_options *o = &s->options;
    if (o->deletion != NULL) {
        set->deletion_allowed = strcmp(o->deletion, "allow") == 0;
    }
    if (o->deletion != NULL && !set->deletion_allowed && strcmp(o->deletion, "deny") != 0 &&
        strcmp(o->deletion, "protect") != 0) {
        return cli_error(s, ERR_USAGE, "invalid --deletion '%.64s'; use protect, allow or deny",
                         o->deletion);
    }
    TRY(parse_version(s, o->min_decryption, &set->min_decryption_version));
    TRY(parse_version(s, o->min_encryption, &set->min_encryption_version));
    return parse_period(s, &set->rotate_period_s);
}

static bool names_sealed_state(const struct cli_options *o)
{
    return o->state != NULL || o->deletion != NULL || o->record_signatures != NULL;
}

/* What limits a key's use must not wait for an absent keyring of an HA group. A rotation period
 * alone waits, like the rotation itself. */
static unsigned reach_of(const struct cli_options *o)
{
    const bool limits_use =
        names_sealed_state(o) || o->min_decryption != NULL || o->min_encryption != NULL;
    return limits_use ? RINGKEEP_SET_WHERE_REACHABLE : 0;
}

/* Changes the settings, and puts the result into m. Without `fields`, a state or a protection
 * leaves an ordinary key ordinary. */
static enum err configure(struct cli *s,
                          const struct record_store *store,
                          unsigned fields,
                          const struct ringkeep_named_settings *set,
                          bool partly,
                          struct key_match *m)
{
    BUF_SCOPED stops = { 0 };
    struct named_configuration q = { fields | reach_of(&s->options), set, .stops = &stops };
    struct ringkeep_named *key = NULL;
    int error;
    if (fields == 0 && names_sealed_state(&s->options)) {
        error = ringkeep_named_get(store->client, store->keyring_id, m->named->name, 0, &key);
    } else {
        error = (int)named_configure(store, m->named->name, &q, &key);
    }
    if (error != 0) {
        return client_use_fail(
            s, (enum err)error,
            partly ? "key config set the state or protection, but not the settings" : "key config");
    }
    key_warn_of_stopped(s, store, key, buf_bytes(&stops));
    ringkeep_named_free(m->named);
    m->named = key;
    m->any_version = true;
    return ERR_OK;
}

/* After anything but a refusal, the key may be looser already, so it keeps the new settings. */
static void restore_settings(struct cli *s,
                             enum err failure,
                             const struct record_store *store,
                             unsigned fields,
                             const struct ringkeep_named *before)
{
    if (err_class_of(failure) != ERR_CLASS_CALLER ||
        ringkeep_named_configure(store->client, store->keyring_id, before->name,
                                 fields | reach_of(&s->options), &before->settings, NULL) != 0) {
        cli_warning(s, "the other settings were changed; see 'ringkeep key show'");
    }
}

/* The settings and the sealed state are two writes, in the order that leaves the stricter key if
 * only one succeeds. Any role but the KRCO is refused at the state, so for those it comes first. */
static enum err configure_all(struct cli *s,
                              const struct record_store *store,
                              unsigned fields,
                              const struct ringkeep_named_settings *set,
                              struct key_restriction *wanted,
                              struct key_match *m)
{
    const struct ringkeep_named before = *m->named;
    const bool has_both = fields != 0 && key_restriction_changes(wanted);
    if (has_both) {
        TRY(cli_checked_as(s, named_check_configuration(m->named, fields, set), "key config"));
    }
    const unsigned role = ringkeep_login_role(store->client, store->keyring_id);
    const bool may_restrict = role == 0 || role == RINGKEEP_ROLE_KRCO; /* 0: not known here */
    /* An adoption cannot be put back, so it waits for the state's approval. It denies deletion. */
    wanted->adopts = has_both && wanted->loosens && before.revision == 0;
    if (!has_both || !wanted->loosens || !may_restrict || wanted->adopts) {
        TRY(key_restriction_apply(s, store, m, wanted));
        return configure(s, store, fields, set, has_both, m);
    }
    TRY(configure(s, store, fields, set, false, m));
    const enum err e = key_restriction_apply(s, store, m, wanted);
    if (e != ERR_OK) {
        restore_settings(s, e, store, fields, &before);
    }
    return e;
}

static bool has_settings(const struct cli_options *o)
{
    return reach_of(o) != 0 || o->rotate_every != NULL || o->key_version != NULL;
}

static enum err bind_context(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    struct ringkeep_named found = { .revision = 0 }, *key = NULL;
    uint8_t id[ID_SIZE];
    if (has_settings(&s->options)) {
        return cli_error(
            s, ERR_USAGE,
            "key config: --bind-context adds a version; give it without other settings");
    }
    TRY(find_name(s, &c, id, &found));
    const enum err e = named_bind_context(&(struct record_store){ c, id }, found.name, &key);
    return finish(s, (int)e, key);
}

static enum err change_settings(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    const struct cli_options *o = &s->options;
    KEY_MATCH_SCOPED m = { .class = { CKO_PRIVATE_KEY, CKO_SECRET_KEY },
                           .or_public = true,
                           .or_kmip_name = true,
                           .follows_kmip = true };
    struct ringkeep_named_settings set = { 0 };
    struct key_restriction wanted = { .version = 0 };
    unsigned noted = 0;
    unsigned fields = (o->min_decryption != NULL ? RINGKEEP_SET_MIN_DECRYPTION : 0) |
                      (o->min_encryption != NULL ? RINGKEEP_SET_MIN_ENCRYPTION : 0) |
                      (o->rotate_every != NULL ? RINGKEEP_SET_ROTATE_PERIOD : 0) |
                      (o->deletion != NULL ? RINGKEEP_SET_DELETION_ALLOWED : 0);
    uint8_t id[ID_SIZE];
    TRY(key_named_settings(s, &set));
    TRY(key_restriction_parse(s, &wanted));
    TRY(key_use_keyring(s, &c, id));
    const struct record_store store = { c, id };
    bool is_returning = false;
    TRY(key_returning_config(s, &store, &wanted, fields != 0, &is_returning));
    if (is_returning) {
        return ERR_OK;
    }
    TRY(match_key(s, c, id, &m));
    const bool denies = wanted.protection == RINGKEEP_PROTECTION_OFF && !set.deletion_allowed;
    const bool restricts = names_sealed_state(o);
    if (m.named == NULL &&
        (denies || !restricts || (fields & ~RINGKEEP_SET_DELETION_ALLOWED) != 0)) {
        return refuse_nameless(s);
    }
    wanted.noted = &noted;
    TRY(key_kmip_prepare(s, &store, &m, &wanted, &fields));
    if (m.named == NULL) {
        TRY(key_restriction_apply(s, &store, &m, &wanted));
        uint8_t object_id[ID_SIZE];
        memcpy(object_id, m.found[0], ID_SIZE);
        TRY(key_version_take(s, c, id, object_id, &m));
    } else {
        /* 'deny' is a setting, which only a named key can have. */
        const bool only_protection = m.named->revision == 0 && !denies &&
                                     fields == RINGKEEP_SET_DELETION_ALLOWED &&
                                     wanted.protection != RINGKEEP_PROTECTION_UNCHANGED;
        const unsigned settings = only_protection ? 0 : fields;
        TRY(configure_all(s, &store, settings, &set, &wanted, &m));
    }
    TRY(key_kmip_configure(s, &store, &m, &wanted));
    return key_show_configured(s, &store, &m);
}

enum err cli_key_config(struct cli *s)
{
    const struct cli_options *o = &s->options;
    if (o->enforce) {
        REQUIRE(!has_settings(o) && !o->bind_context,
                cli_error(s, ERR_USAGE, "key config: --enforce changes no setting; give it alone"));
        return key_enforce(s);
    }
    REQUIRE(s->argument_count > 1,
            cli_error(s, ERR_USAGE, "key config requires a key, or --enforce for every key"));
    if (o->bind_context) {
        return bind_context(s);
    }
    return change_settings(s);
}

/* Refuses what the destruction would refuse, so that nobody confirms it in vain. */
static enum err check_versions(struct cli *s,
                               const struct record_store *store,
                               const struct ringkeep_named *key,
                               uint32_t last)
{
    TRY(key_restriction_may_destroy(s, store, key));
    return cli_checked(s, named_check_versions_unshared(store, key->name, last));
}

/* Announces the destruction of a key's versions up to `last`, or of the key if that is UINT32_MAX.
 */
static bool destruction_proceeds(struct cli *s,
                                 const struct record_store *store,
                                 const struct ringkeep_named *key,
                                 uint32_t last,
                                 enum err *result)
{
    struct loss loss = key_signs_begin(s, 1, key->name);
    key_signs_add_versions(&loss, store, key, last);
    key_signs_add_grace(&loss, store);
    if (s->options.dry_run || (loss.signs[0] != '\0' && !loss.recoverable)) {
        *result = check_versions(s, store, key, last);
    }
    if (*result == ERR_OK && (s->options.dry_run || loss.signs[0] != '\0')) {
        *result = cli_checked(s, key_refusal_of_write(store));
    }
    if (*result != ERR_OK) {
        return false;
    }
    if (last == UINT32_MAX) {
        return loss_proceeds(s, &loss, result, "destroy key '%s' with versions %u to %u", key->name,
                             key_version_oldest(key), key->latest_version);
    }
    return loss_proceeds(s, &loss, result, "destroy versions %u to %u of key '%s'",
                         key_version_oldest(key), last, key->name);
}

enum err cli_key_trim(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    KEY_MATCH_SCOPED m = { .class = { CKO_PRIVATE_KEY, CKO_SECRET_KEY } };
    struct ringkeep_named *key = NULL;
    uint8_t id[ID_SIZE];
    uint32_t keep = 0;
    enum err e = ERR_OK;
    TRY(parse_version(s, s->argument[2], &keep));
    TRY(find_key(s, &c, id, &m));
    REQUIRE(m.named != NULL, refuse_nameless(s));
    const struct record_store store = { c, id };
    const bool destroys = keep > key_version_oldest(m.named);
    struct ringkeep_named_settings set = m.named->settings;
    set.min_available_version = keep;
    const char *problem = named_settings_problem(&set, m.named->latest_version);
    if (problem != NULL) {
        return cli_error(s, ERR_USAGE, "key trim: %s; see 'ringkeep help key config'", problem);
    }
    if (!destroys && s->options.dry_run) {
        return output_preview(s, "destroy no version of key '%s'", m.named->name);
    }
    if (destroys && !destruction_proceeds(s, &store, m.named, keep - 1, &e)) {
        return e;
    }
    const int error =
        ringkeep_named_configure(c, id, m.named->name, RINGKEEP_SET_MIN_AVAILABLE, &set, &key);
    if (error == 0 && destroys) {
        key_deleted_advise_versions(s, &store, m.named->name);
    }
    return finish(s, error, key);
}

static enum err warn_of_other_labels(const struct entry_store *s, const struct ringkeep_named *key)
{
    for (uint32_t n = key_version_oldest(key); n <= key->latest_version; n++) {
        const struct ringkeep_named_version v = named_version((const struct named_key *)key, n);
        TRY(entry_warn_of_other_labels(s, v.key_id, NULL));
    }
    return ERR_OK;
}

enum err key_named_destroy(struct cli *s,
                           struct ringkeep_client *c,
                           const uint8_t id[ID_SIZE],
                           const struct ringkeep_named *key)
{
    enum err e = ERR_OK;
    if (!key->settings.deletion_allowed) {
        TRY(key_restriction_may_destroy(s, &(struct record_store){ c, id }, key));
        return cli_error(s, ERR_PROHIBITED,
                         "key destroy: '%s' is a named key; to destroy all its versions, the KRCO "
                         "must first run 'ringkeep key config %s %s --deletion allow'",
                         key->name, SHELL_WORD(s->argument[0], "KEYRING"),
                         SHELL_WORD(key->name, "LABEL"));
    }
    if (!destruction_proceeds(s, &(struct record_store){ c, id }, key, UINT32_MAX, &e)) {
        return e;
    }
    const struct entry_store entries = key_entry_store(s, c, id, NULL);
    e = warn_of_other_labels(&entries, key);
    if (e == ERR_OK) {
        e = (enum err)ringkeep_named_delete(c, id, key->name);
    }
    TRY(cli_checked_as(s, e, "key destroy"));
    if (key->latest_version > 0) {
        const struct ringkeep_named_version latest =
            named_version((const struct named_key *)key, key->latest_version);
        key_deleted_advise_id(s, &(struct record_store){ c, id }, latest.key_id);
    }
    return output_ok(s);
}
