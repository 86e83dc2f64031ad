/* SPDX-License-Identifier: Apache-2.0 */
/* Key management: transit's routes on the library's named keys. Everything here blocks. */
#include "base/crypt/base64.h"
#include "client/base/public_key.h"
#include "client/certificate/version_chain.h"
#include "client/named/latest.h"
#include "client/named/restrict.h"
#include "client/named/stopped.h"
#include "client/named/versions.h"
#include "client/search.h"
#include "client/uses.h"
#include "gateway/transit/transit.h"
#include "proto/key/curve.h"
#include "proto/key/pkcs11_numbers.h"

struct public_reading {
    struct keyfile_public *out;
    enum err error;
    bool verifies;
};

static bool read_public(void *arg, const struct ringkeep_object *object)
{
    struct public_reading *r = arg;
    x509_keyfile_drop_public(r->out);
    r->error = client_public_key(bytes_of(object->attributes, object->attributes_size), r->out);
    if (r->verifies && ringkeep_state_of(object) == RINGKEEP_STATE_DISABLED) {
        r->error = ERR_KEY_DISABLED;
    }
    return false;
}

/* Prefers the public parts in the private key, since anyone with the SMK can forge public
 * objects. */
static enum err public_key_of(struct gateway_mount *m,
                              const struct ringkeep_named_version *version,
                              struct bytes private_key,
                              struct keyfile_public *out)
{
    struct public_reading r = { out, ERR_NOTFOUND, false };
    REQUIRE(private_key.size > 0, ERR_NOTFOUND);
    x509_keyfile_drop_public(out);
    r.error = client_public_key(private_key, out);
    if (r.error == ERR_OK && out->modulus.size + out->point.size == 0 && version->has_public) {
        const struct record_store store = { m->client, m->keyring_id };
        const enum err e = named_check_public(&store, version);
        REQUIRE(e != ERR_BAD_CONTENT, ERR_NOTFOUND);
        TRY(e);
        TRY((enum err)ringkeep_find_object(m->client, m->keyring_id, version->public_id,
                                           read_public, &r));
    }
    return r.error;
}

/* Leaves *out empty if the version was destroyed. */
static enum err read_version(const struct named_versions *versions,
                             const struct ringkeep_named_version *version,
                             struct buf *out)
{
    const enum err e = named_versions_find(versions, version->key_id, out);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    return ERR_OK;
}

enum err transit_public_key(struct gateway_mount *m,
                            const struct ringkeep_named_version *version,
                            struct keyfile_public *out)
{
    BUF_SCOPED attributes = { 0 };
    const struct named_versions single = { .store = { m->client, m->keyring_id } };
    TRY(read_version(&single, version, &attributes));
    return public_key_of(m, version, buf_bytes(&attributes), out);
}

enum err transit_verifying_key(struct gateway_mount *m,
                               const struct ringkeep_named_version *version,
                               struct keyfile_public *out)
{
    struct public_reading r = { out, ERR_NOTFOUND, true };
    TRY((enum err)ringkeep_find_object(m->client, m->keyring_id, version->key_id, read_public, &r));
    return r.error;
}

enum err transit_derive(struct gateway_mount *m,
                        const struct ringkeep_named *key,
                        struct named_derivation d,
                        struct keyfile_public *public_key)
{
    BUF_SCOPED attributes = { 0 };
    d.attributes = key->signs ? &attributes : NULL;
    x509_keyfile_drop_public(public_key);
    TRY(named_derive(m->client, key, d));
    if (!key->signs) {
        return ERR_OK;
    }
    return client_public_key(buf_bytes(&attributes), public_key);
}

/* The key takes ownership of `named`, even after a failure. */
static enum err take_named(struct gateway_mount *m,
                           struct ringkeep_named *named,
                           struct transit_key *key)
{
    PUBLIC_PARTS_SCOPED parts = { 0 };
    struct ringkeep_named_version latest;
    ringkeep_named_free(key->named);
    key->named = named;
    if (named->key_type != CKK_RSA && named->key_type != CKK_EC) {
        return ERR_OK;
    }
    TRY((enum err)ringkeep_named_select(named, 0, RINGKEEP_VERIFY, &latest));
    TRY(transit_public_key(m, &latest, &parts));
    if (named->key_type == CKK_RSA && named->encrypts && latest.has_public) {
        const struct record_store store = { m->client, m->keyring_id };
        const enum err e = named_check_public(&store, &latest);
        key->lost_public = e == ERR_BAD_CONTENT || e == ERR_NOTFOUND;
        if (!key->lost_public) {
            TRY(e);
        }
    }
    const struct curve_row *curve = curve_of_params(buf_bytes(&parts.params));
    key->bits = curve != NULL ? curve->bits : 8 * parts.modulus.size;
    for (unsigned bit = 0x80; parts.modulus.size > 0 && bit > parts.modulus.data[0]; bit >>= 1) {
        key->bits--;
    }
    return ERR_OK;
}

enum err transit_key_get(struct gateway_mount *m,
                         const char *name,
                         unsigned flags,
                         struct transit_key *key)
{
    struct ringkeep_named *named = NULL;
    TRY((enum err)ringkeep_named_get(m->client, m->keyring_id, name, flags, &named));
    return take_named(m, named, key);
}

static void drop_key(struct cached *value)
{
    ringkeep_named_free(((struct transit_key *)value)->named);
    free(value);
}

static enum err new_key(struct cached **out)
{
    struct transit_key *key = calloc(1, sizeof(*key));
    if (key == NULL) {
        return ERR_NOMEM;
    }
    key->cached.drop = drop_key;
    *out = &key->cached;
    return ERR_OK;
}

enum err transit_key_load(struct gateway_mount *m, const char *name, struct cached **out)
{
    TRY(new_key(out));
    return transit_key_get(m, name, 0, (struct transit_key *)*out);
}

enum err transit_key_load_latest(struct gateway_mount *m, const char *name, struct cached **out)
{
    struct ringkeep_named *named = NULL;
    TRY(new_key(out));
    TRY(named_get_latest(&(struct record_store){ m->client, m->keyring_id }, name, &named));
    return take_named(m, named, (struct transit_key *)*out);
}

/* -- describing a key ------------------------------------------------------------------- */

enum public_format { PUBLIC_RAW, PUBLIC_PEM, PUBLIC_DER };

static enum err write_public(struct writer *w,
                             const struct keyfile_public *key,
                             enum public_format format)
{
    BUF_SCOPED pem = { 0 };
    if (format != PUBLIC_RAW) {
        TRY(x509_keyfile_public_pem(key, &pem));
    }
    if (format == PUBLIC_PEM) {
        writer_json(w, json_stringn((const char *)pem.data, pem.size));
        return ERR_OK;
    }
    writer_text(w, "\"");
    if (format == PUBLIC_RAW) {
        writer_base64(w, buf_bytes(&key->point), false);
    }
    for (size_t start = 0, at = 0; at < pem.size; at++) { /* DER in base64 is PEM's inner lines */
        if (pem.data[at] == '\n') {
            writer_bytes(w, bytes_of(pem.data + start, pem.data[start] == '-' ? 0 : at - start));
            start = at + 1;
        }
    }
    writer_text(w, "\"");
    return ERR_OK;
}

/* Gets the public key for the query's context. Without one, *out stays empty. */
static enum err derived_public(struct call *c,
                               const struct ringkeep_named *key,
                               uint32_t version,
                               struct keyfile_public *out)
{
    BUF_SCOPED context = { 0 };
    BUF_SCOPED blob = { 0 };
    char text[LIMIT_HTTP_HEAD];
    if (!transit_query(c, FIELD_CONTEXT, text, sizeof(text))) {
        return ERR_OK;
    }
    if (base64_to(text, strlen(text), &context, sizeof(text)) != ERR_OK) {
        return call_fail(c, 400, "context is not valid base64");
    }
    const struct named_derivation d = { .version = version,
                                        .context = buf_bytes(&context),
                                        .blob = &blob };
    return transit_derive(c->mount, key, d, out);
}

static enum err write_chain(struct call *c,
                            const struct ringkeep_named *key,
                            const struct version_chains *chains,
                            struct bytes attributes)
{
    BUF_SCOPED pem = { 0 };
    if (!key->derived && attributes.size > 0) {
        const enum err e = version_chain_get(chains, attributes, &pem);
        REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    }
    writer_json(&c->out, json_stringn(pem.size == 0 ? "" : (const char *)pem.data, pem.size));
    return ERR_OK;
}

static enum err write_pair(struct call *c,
                           const struct ringkeep_named *key,
                           const struct version_chains *chains,
                           const struct named_versions *versions,
                           const struct ringkeep_named_version *version)
{
    PUBLIC_PARTS_SCOPED parts = { 0 };
    BUF_SCOPED attributes = { 0 };
    char created[TIME_TEXT];
    enum err e;
    if (key->derived) {
        e = derived_public(c, key, version->version, &parts);
    } else {
        TRY(read_version(versions, version, &attributes));
        e = public_key_of(c->mount, version, buf_bytes(&attributes), &parts);
    }
    /* list the other versions if this one was destroyed, or is disabled and so cannot derive */
    if (e != ERR_NOTFOUND && e != ERR_KEY_DISABLED) {
        TRY(e);
    }
    const struct curve_row *curve = NULL;
    if (key->key_type == CKK_EC) {
        curve = curve_of_params(buf_bytes(&parts.params));
    }
    writer_format(&c->out, "{\"creation_time\":\"%s\",\"name\":\"%s\",\"public_key\":",
                  time_text(version->created_s, created), curve != NULL ? curve->name : key->type);
    const enum public_format format =
        parts.modulus.size > 0 || (curve != NULL && parts.point.size > 0) ? PUBLIC_PEM : PUBLIC_RAW;
    TRY(write_public(&c->out, &parts, format));
    writer_text(&c->out, ",\"certificate_chain\":");
    TRY(write_chain(c, key, chains, buf_bytes(&attributes)));
    writer_text(&c->out, "}");
    return ERR_OK;
}

static void write_flag(struct writer *w, const char *name, bool value)
{
    writer_format(w, "\"%s\":%s,", name, value ? "true" : "false");
}

static void write_traits(struct writer *w, const struct ringkeep_named *key)
{
    if (strcmp(key->type, "hmac") == 0) {
        writer_format(w, "\"key_size\":%u,", ((const struct named_key *)key)->key_size);
    }
    if (key->imported) {
        write_flag(w, "imported_key_allow_rotation", !named_has(key, KEY_NO_ROTATION));
    }
    if (named_context_since(key) != 0) {
        writer_format(w, "\"context_since_version\":%u,", named_context_since(key));
    }
    if (key->derived) {
        writer_format(w, "\"kdf\":\"%s\",",
                      named_has(key, KEY_COUNTER_KDF) ? "hmac-sha256-counter" : "hkdf_sha256");
        write_flag(w, "convergent_encryption", named_has(key, KEY_CONVERGENT));
    }
    if (named_has(key, KEY_CONVERGENT)) { /* -1 means that each version has its own scheme */
        writer_text(w, "\"convergent_encryption_version\":-1,");
    }
}

struct abilities {
    uint32_t newest; /* the newest permitted version that exists, or 0; PKCS#11 can destroy any */
    uint32_t flags;  /* its sealed state */
    bool decrypts;   /* some permitted version is not disabled */
};

static enum err find_abilities(struct call *c,
                               const struct ringkeep_named *key,
                               struct abilities *out)
{
    const struct record_store store = { c->mount->client, c->mount->keyring_id };
    for (uint32_t n = key->latest_version;
         n >= key->settings.min_decryption_version && !out->decrypts; n--) {
        struct restriction state;
        const struct ringkeep_named_version v = named_version((const struct named_key *)key, n);
        const enum err e = record_read_state(&store, v.key_id, &state);
        if (e == ERR_NOTFOUND) {
            continue;
        }
        TRY(e);
        if (out->newest == 0) {
            out->newest = n;
            out->flags = restriction_shown(state) | (state.flags & RESTRICTION_DEACTIVATED);
        }
        out->decrypts = (restriction_shown(state) & RESTRICTION_DISABLED) == 0;
    }
    return ERR_OK;
}

static void warn_of_limits(struct call *c,
                           const struct ringkeep_named *key,
                           const struct abilities *can)
{
    if (can->newest != key->latest_version) {
        call_warn(c,
                  "version %u of the key was destroyed: undelete or restore it, or delete the key",
                  key->latest_version);
    } else if ((can->flags & (RESTRICTION_DEACTIVATED | RESTRICTION_DISABLED)) ==
               RESTRICTION_DEACTIVATED) {
        call_warn(c,
                  "a KMIP client has deactivated version %u of the key, so it only decrypts and "
                  "verifies: use another key, or rotate this one",
                  key->latest_version);
    } else if ((can->flags & RESTRICTION_USE) != 0) {
        call_warn(c,
                  "version %u of the key is %s: the KRCO can change that with 'ringkeep key "
                  "config' and --state, and soft-delete-restore undoes a soft deletion",
                  key->latest_version, restriction_use_name(can->flags));
    }
    if (key->settings.deletion_allowed && (can->flags & RESTRICTION_PROTECTED) != 0) {
        call_warn(c, "deletion_allowed has no effect while the key is protected: the KRCO can lift "
                     "that with 'ringkeep key config' and --deletion allow");
    }
}

static enum err describe(struct call *c, const struct ringkeep_named *key)
{
    const struct ringkeep_named_settings *s = &key->settings;
    const uint64_t type = key->key_type;
    const bool pair =
        type == CKK_RSA || type == CKK_EC || type == CKK_EC_EDWARDS || type == CKK_ML_DSA;
    struct writer *w = &c->out;
    struct abilities can = { 0 };
    VERSION_CHAINS_SCOPED chains = { .store = { c->mount->client, c->mount->keyring_id } };
    NAMED_VERSIONS_SCOPED versions = { .store = chains.store };
    TRY(find_abilities(c, key, &can));
    if (pair && !key->derived) {
        TRY(version_chains_prepare(&chains, key->latest_version - s->min_decryption_version + 1));
        named_versions_prepare(&versions, key, s->min_decryption_version, can.newest);
    }
    const bool produces = can.newest == key->latest_version && (can.flags & RESTRICTION_USE) == 0;
    warn_of_limits(c, key, &can);
    call_begin_data(c);
    writer_format(w, "{\"name\":\"%s\",\"type\":\"%s\",\"latest_version\":%u,", c->argument[0],
                  key->type, key->latest_version);
    writer_format(w, "\"min_decryption_version\":%u,\"min_encryption_version\":%u,",
                  s->min_decryption_version, s->min_encryption_version);
    writer_format(w, "\"min_available_version\":%u,\"auto_rotate_period\":%llu,",
                  s->min_available_version, (unsigned long long)s->rotate_period_s);
    write_flag(w, "derived", key->derived);
    write_flag(w, "soft_deleted", (can.flags & RESTRICTION_DISABLED) != 0 && !can.decrypts);
    write_flag(w, "exportable", false);
    write_flag(w, "allow_plaintext_backup", false);
    write_flag(w, "deletion_allowed", s->deletion_allowed);
    write_flag(w, "imported_key", key->imported);
    write_flag(w, "supports_encryption", key->encrypts && produces);
    write_flag(w, "supports_decryption", key->encrypts && can.decrypts);
    write_flag(w, "supports_signing", key->signs && pair && produces);
    write_flag(w, "supports_derivation",
               type == CKK_AES || type == CKK_CHACHA20 || type == CKK_EC_EDWARDS);
    write_traits(w, key);
    writer_text(w, "\"keys\":{");
    for (uint32_t number = s->min_decryption_version; number <= can.newest; number++) {
        struct ringkeep_named_version version;
        TRY((enum err)ringkeep_named_select(key, number, RINGKEEP_DECRYPT, &version));
        if (number == 1 && version.created_s == 0) { /* no record has an adopted key's date */
            version.created_s =
                client_uses_created(c->mount->client, c->mount->keyring_id, version.key_id);
        }
        writer_format(w, "%s\"%u\":", number == s->min_decryption_version ? "" : ",", number);
        if (!pair) {
            writer_number(w, version.created_s);
            continue;
        }
        TRY(write_pair(c, key, &chains, &versions, &version));
    }
    writer_text(w, "}}");
    call_end_data(c);
    return ERR_OK;
}

/* -- routes ----------------------------------------------------------------------------- */

enum err transit_key_missing(struct call *c)
{
    const unsigned use = c->route->variant;
    return call_fail(c, 400, "%s key not found: %s",
                     use == USE_SIGN || use == USE_VERIFY ? "signing" : "encryption",
                     c->argument[0]);
}

enum err transit_key_found(struct call *c, int e)
{
    if (e == ERR_NOTFOUND) {
        return call_fail(c, 400, "key not found: %s", c->argument[0]);
    }
    return (enum err)e;
}

enum err transit_refuse(struct call *c)
{
    return call_fail(c, 400,
                     "%s is not supported, because keys never pass through the gateway: use "
                     "'ringkeep key import', 'ringkeep key wrap' or the cluster's backups",
                     c->route->operation);
}

static bool collect_key(void *names, const struct ringkeep_record *record)
{
    return bytes_start_with(bytes_of_text(record->name), NAMED_WRAPPING_KEY) ||
           call_collect_name(names, record);
}

enum err transit_key_list(struct call *c)
{
    json_auto_t *names = json_array();
    TRY((enum err)ringkeep_named_list(c->mount->client, c->mount->keyring_id, RINGKEEP_NAMED_LABELS,
                                      collect_key, names));
    return call_list(c, names);
}

enum err transit_key_read(struct call *c)
{
    NAMED_SCOPED *key = NULL;
    const int e = ringkeep_named_get(c->mount->client, c->mount->keyring_id, c->argument[0],
                                     RECORD_CONFIRM, &key);
    if (e == ERR_NOTFOUND) {
        TRY(call_not_found(c));
    } else {
        TRY((enum err)e);
    }
    return describe(c, key);
}

enum err transit_key_ensure(struct call *c, bool derived)
{
    struct fields *f = &c->fields;
    const struct record_store store = { c->mount->client, c->mount->keyring_id };
    const unsigned traits = fields_flag(f, FIELD_CONVERGENT) ? KEY_CONVERGENT : 0;
    char type[FIELD_WORD];
    (void)fields_word(f, FIELD_TYPE, type);
    const struct ringkeep_named_params params = {
        .type = type,
        .key_size = strcmp(type, "hmac") == 0 ? fields_number(f, FIELD_KEY_SIZE) : 0,
        .derived = derived,
        .rotate_period_s = fields_duration(f, FIELD_ROTATE_PERIOD),
    };
    if (strcmp(type, "hmac") != 0 && fields_has(f, FIELD_KEY_SIZE) &&
        !bytes_equal(f->value[FIELD_KEY_SIZE], bytes_of_text("0"))) {
        call_warn(c, "key_size was ignored, because it applies only to the type hmac");
    }
    TRY(call_check_fields(c));
    const enum err e = named_create(&store, c->argument[0], &params, traits);
    if (e == ERR_EXISTS) {
        call_warn(c, "key %s already existed", c->argument[0]);
        return ERR_OK;
    }
    return e;
}

enum err transit_key_create(struct call *c)
{
    TRY(transit_key_ensure(c, fields_flag(&c->fields, FIELD_DERIVED)));
    return transit_key_read(c);
}

static bool is_protected(const struct call *c)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    const struct record_store store = { c->mount->client, c->mount->keyring_id };
    struct restriction state = { 0 };
    return named_load(&store, c->argument[0], 0, &k) == ERR_OK &&
           named_restriction(&store, &k.shown, 0, &state) == ERR_OK &&
           (state.flags & RESTRICTION_PROTECTED) != 0;
}

enum err transit_key_delete(struct call *c)
{
    const int e = ringkeep_named_delete(c->mount->client, c->mount->keyring_id, c->argument[0]);
    if (e == ERR_PROHIBITED && is_protected(c)) {
        return call_fail(c, 400,
                         "deletion is not allowed for this key, which is protected: the KRCO can "
                         "lift that with 'ringkeep key config' and --deletion allow");
    }
    if (e == ERR_PROHIBITED) {
        return call_fail(
            c, 400, "deletion is not allowed for this key: set deletion_allowed at keys/%s/config",
            c->argument[0]);
    }
    return transit_key_found(c, e);
}

enum err transit_key_rotate(struct call *c)
{
    NAMED_SCOPED *key = NULL;
    TRY(transit_key_found(
        c, ringkeep_named_rotate(c->mount->client, c->mount->keyring_id, c->argument[0], 0, &key)));
    return describe(c, key);
}

struct warned {
    struct call *call;
    const char *own_client;
};

/* Gateways have always obeyed the minimum versions, so only the other clients can be surprised. */
static void warn_of_client(void *arg,
                           const struct named_stop *stop,
                           const char *client,
                           uint64_t last_s)
{
    const struct warned *w = arg;
    char date[TIME_TEXT];
    if (client == NULL) {
        call_warn(w->call, "version %u is now %s, and " NAMED_STOPPED_MORE, stop->version,
                  restriction_use_name(stop->use), USE_CLIENTS, time_text(last_s, date));
    } else if (strcmp(client, w->own_client) != 0 &&
               !bytes_start_with(bytes_of_text(client), GATEWAY_CLIENT_PREFIX)) {
        call_warn(w->call, "version %u is now %s, and the Ringkeep client '%s' used it at %s",
                  stop->version, restriction_use_name(stop->use), client, time_text(last_s, date));
    }
}

static enum err configure(struct call *c,
                          unsigned which,
                          const struct ringkeep_named_settings *settings)
{
    NAMED_SCOPED *key = NULL;
    BUF_SCOPED stops = { 0 };
    CLIENT_USES_SCOPED uses = { 0 };
    const struct record_store store = { c->mount->client, c->mount->keyring_id };
    struct named_configuration q = { which, settings, .stops = &stops };
    TRY(call_check_fields(c));
    TRY(transit_key_found(c, named_configure(&store, c->argument[0], &q, &key)));
    TRY(named_stopped_read(&store, buf_bytes(&stops), &uses));
    named_stopped_each(&uses, buf_bytes(&stops), warn_of_client,
                       &(struct warned){ c, uses.caller });
    return describe(c, key);
}

static enum err bind_context(struct call *c, bool alone)
{
    NAMED_SCOPED *key = NULL;
    const struct record_store store = { c->mount->client, c->mount->keyring_id };
    if (!alone) {
        fields_refuse(&c->fields, FIELD_BIND_CONTEXT,
                      "adds a version: send it without other settings");
    }
    TRY(call_check_fields(c));
    TRY(transit_key_found(c, named_bind_context(&store, c->argument[0], &key)));
    return describe(c, key);
}

enum err transit_key_configure(struct call *c)
{
    struct fields *f = &c->fields;
    const uint32_t oldest = fields_number(f, FIELD_MIN_DECRYPTION);
    const struct ringkeep_named_settings settings = {
        .min_decryption_version = oldest == 0 ? 1 : oldest,
        .min_encryption_version = fields_number(f, FIELD_MIN_ENCRYPTION),
        .rotate_period_s = fields_duration(f, FIELD_ROTATE_PERIOD),
        .deletion_allowed = fields_flag(f, FIELD_DELETION_ALLOWED),
    };
    const unsigned which =
        (fields_has(f, FIELD_MIN_DECRYPTION) ? RINGKEEP_SET_MIN_DECRYPTION : 0) |
        (fields_has(f, FIELD_MIN_ENCRYPTION) ? RINGKEEP_SET_MIN_ENCRYPTION : 0) |
        (fields_has(f, FIELD_ROTATE_PERIOD) ? RINGKEEP_SET_ROTATE_PERIOD : 0) |
        (fields_has(f, FIELD_DELETION_ALLOWED) ? RINGKEEP_SET_DELETION_ALLOWED : 0);
    if (transit_asks_to_bind(c)) {
        return bind_context(c, which == 0);
    }
    if (oldest == 0 && fields_has(f, FIELD_MIN_DECRYPTION)) {
        call_warn(c, "min_decryption_version was set to 1, the first version");
    }
    return configure(c, which, &settings);
}

enum err transit_key_trim(struct call *c)
{
    const uint32_t oldest = fields_number(&c->fields, FIELD_MIN_AVAILABLE);
    if (oldest == 0) {
        fields_refuse(&c->fields, FIELD_MIN_AVAILABLE, "must be at least 1");
    }
    return configure(c, RINGKEEP_SET_MIN_AVAILABLE,
                     &(struct ringkeep_named_settings){ .min_available_version = oldest });
}

/* -- public keys ------------------------------------------------------------------------ */

static enum err read_format(struct call *c, uint64_t type, enum public_format *out)
{
    char word[FIELD_WORD];
    const bool has_raw = type != CKK_RSA && type != CKK_EC;
    const bool given = transit_query(c, FIELD_FORMAT, word, sizeof(word));
    const char *name = word;
    if (!given) {
        if (has_raw) {
            name = "raw";
        } else {
            name = "pem";
        }
    }
    if (strcmp(name, "pem") == 0) {
        *out = PUBLIC_PEM;
    } else if (strcmp(name, "der") == 0) {
        *out = PUBLIC_DER;
    } else {
        *out = PUBLIC_RAW;
    }
    if (*out != PUBLIC_RAW || (has_raw && strcmp(name, "raw") == 0)) {
        return ERR_OK;
    }
    return call_fail(c, 400, "format must be pem, der or, for Ed25519 and ML-DSA, raw");
}

static enum err export_version(struct call *c,
                               const struct ringkeep_named *key,
                               const struct version_chains *chains,
                               const struct named_versions *versions,
                               uint32_t number,
                               enum public_format format)
{
    PUBLIC_PARTS_SCOPED parts = { 0 };
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_named_version version;
    TRY((enum err)ringkeep_named_select(key, number, RINGKEEP_VERIFY, &version));
    writer_format(&c->out, "\"%u\":", number);
    TRY(read_version(versions, &version, &attributes));
    if (c->route->variant == EXPORT_CHAIN) {
        return write_chain(c, key, chains, buf_bytes(&attributes));
    }
    TRY(public_key_of(c->mount, &version, buf_bytes(&attributes), &parts));
    return write_public(&c->out, &parts, format);
}

enum err transit_export_public(struct call *c)
{
    NAMED_SCOPED *key = NULL;
    enum public_format format = PUBLIC_RAW;
    const char *wanted = c->argument[1];
    const int e = ringkeep_named_get(c->mount->client, c->mount->keyring_id, c->argument[0],
                                     RECORD_CONFIRM, &key);
    if (e == ERR_NOTFOUND) {
        TRY(call_not_found(c));
    } else {
        TRY((enum err)e);
    }
    if (!((const struct named_key *)key)->pair) {
        return call_fail(c, 400, "key %s has no public key%s", key->name,
                         key->signs ? " of its own: read the key with a context" : "");
    }
    uint32_t last = key->latest_version;
    if (wanted[0] != '\0' && strcmp(wanted, "latest") != 0 &&
        (!number_parse(wanted + (wanted[0] == 'v'), &last) || last == 0)) {
        return call_fail(c, 400, "invalid key version: use a number or 'latest'");
    }
    const uint32_t first = wanted[0] != '\0' ? last : key->settings.min_decryption_version;
    VERSION_CHAINS_SCOPED chains = { .store = { c->mount->client, c->mount->keyring_id } };
    NAMED_VERSIONS_SCOPED versions = { .store = chains.store };
    if (c->route->variant == EXPORT_PUBLIC_KEY) {
        TRY(read_format(c, key->key_type, &format));
    } else {
        /* Another client may just have stored it. Without a majority, one member's state serves. */
        (void)!client_catch_up(c->mount->client, c->mount->keyring_id, LIMIT_GATEWAY_CHAIN_WAIT_MS);
        TRY(version_chains_prepare(&chains, last - first + 1));
    }
    named_versions_prepare(&versions, key, first, last);
    call_begin_data(c);
    writer_format(&c->out, "{\"name\":\"%s\",\"type\":\"%s\",\"keys\":{", key->name, key->type);
    for (uint32_t n = first; n <= last; n++) {
        TRY(export_version(c, key, &chains, &versions, n, format));
        writer_text(&c->out, n < last ? "," : "}}");
    }
    call_end_data(c);
    return ERR_OK;
}
