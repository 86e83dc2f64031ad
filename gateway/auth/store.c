/* SPDX-License-Identifier: Apache-2.0 */
/* Stores JSON documents, including tokens and secret ids, in libringkeep's records. */
#include "base/clock.h"
#include "base/crypt/crypt.h"
#include "client/named/scan.h"
#include "client/named/transit_name.h"
#include "gateway/auth/tidy.h"
#include "gateway/limits.h"

#define PREFIX "rk."
#define FORMAT 3u /* documents of the formats 1 and 2 only lack some of its fields */
#define SECRET_SIZE 32u

/* The number of credentials per owner hash: the count at the last auth_tidy, plus those that this
 * process has issued since. */
static atomic_uint issued[OWNER_SLOTS];

enum err store_parse(struct bytes value, json_t **out)
{
    json_auto_t *stored = json_loadb((const char *)value.data, value.size, 0, NULL);
    /* A later release's document may have restrictions that this one would overlook. */
    if (number_of(stored, "format") < 1 || number_of(stored, "format") > FORMAT) {
        return ERR_VERSION;
    }
    (void)json_object_del(stored, "format");
    json_decref(*out);
    *out = json_incref(stored);
    return ERR_OK;
}

enum err store_read(struct gateway_mount *m,
                    struct ringkeep_record *r,
                    unsigned flags,
                    json_t **out)
{
    __attribute__((cleanup(ringkeep_data_free))) struct ringkeep_data value = { 0 };
    REQUIRE(gateway_is_path(r->name), ERR_NOTFOUND);
    TRY((enum err)ringkeep_record_get(m->client, m->keyring_id, r, flags, &value));
    return store_parse(bytes_of(value.data, value.size), out);
}

enum err store_write(struct gateway_mount *m, struct ringkeep_record *r, json_t *value)
{
    struct writer w = { 0 };
    /* The owner comes first, where the search index looks for it (proto/stored/owner.h). */
    json_auto_t *ordered = json_pack("{sO*}", "owner", json_object_get(value, "owner"));
    TRY(set_number(value, "format", FORMAT));
    REQUIRE(json_object_update(ordered, value) == 0, ERR_NOMEM);
    writer_json(&w, json_incref(ordered));
    int e = ERR_NOMEM;
    if (!w.failed) {
        e = ringkeep_record_put(m->client, m->keyring_id, r, w.text.data, w.text.size);
    }
    buf_drop(&w.text);
    return (enum err)e;
}

enum err store_delete(struct gateway_mount *m, const char *space, const char *name)
{
    struct ringkeep_record r = { space, name, 0 };
    /* A lagging member must not turn a revocation into "nothing to delete". */
    int e = ringkeep_record_get(m->client, m->keyring_id, &r, RINGKEEP_LINEARIZABLE, NULL);
    r.revision = 0;
    if (e == ERR_OK) {
        e = ringkeep_record_delete(m->client, m->keyring_id, &r);
    }
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    return (enum err)e;
}

struct listing {
    const char *prefix;
    json_t *names;
    bool failed;
};

static bool collect(void *arg, const struct ringkeep_record *record)
{
    struct listing *l = arg;
    const size_t size = strlen(l->prefix);
    if (strncmp(record->name, l->prefix, size) == 0 &&
        (size == 0 ? named_is_transit_name(record->name) : gateway_is_path(record->name))) {
        l->failed = json_array_append_new(l->names, json_string(record->name + size)) != 0;
    }
    return !l->failed;
}

enum err store_names_below(
    struct gateway_mount *m, const char *space, const char *prefix, unsigned flags, json_t *names)
{
    struct listing l = { prefix, names, false };
    TRY((enum err)ringkeep_record_list(m->client, m->keyring_id, space, flags, collect, &l));
    REQUIRE(!l.failed, ERR_NOMEM);
    return ERR_OK;
}

enum err store_names(struct gateway_mount *m, const char *space, json_t *names)
{
    return store_names_below(m, space, "", RINGKEEP_LINEARIZABLE, names);
}

enum err store_retry(struct call *c, enum err (*step)(struct call *c))
{
    enum err e = ERR_CONFLICT;
    for (unsigned i = 0; i < LIMIT_GATEWAY_ATTEMPTS && e == ERR_CONFLICT; i++) {
        e = step(c);
    }
    return e;
}

/* -- credentials ------------------------------------------------------------------------ */

void credential_wipe(struct credential *c)
{
    bytes_wipe(c, sizeof(*c));
}

bool credential_has_form(const char *text)
{
    return strlen(text) == strlen(PREFIX) + (size_t)2 * SECRET_SIZE &&
           strncmp(text, PREFIX, strlen(PREFIX)) == 0;
}

void credential_hash(const char *text, uint8_t hash[DIGEST_SIZE], char accessor[ACCESSOR_TEXT])
{
    const struct bytes all = bytes_of_text(text);
    digest_sha256(&all, 1, hash);
    (void)hex_from(bytes_of(hash, ID_SIZE), accessor);
}

bool credential_matches(const json_t *record, const char *text)
{
    uint8_t given[DIGEST_SIZE], stored[DIGEST_SIZE];
    char accessor[ACCESSOR_TEXT];
    credential_hash(text, given, accessor);
    return hex_to(text_of(record, "hash"), stored, DIGEST_SIZE) == ERR_OK &&
           secret_equal(bytes_of(given, DIGEST_SIZE), bytes_of(stored, DIGEST_SIZE));
}

bool credential_has_expired(const json_t *record)
{
    const uint64_t expires = number_of(record, "expires");
    return expires != 0 && expires <= clock_wall_s(clock_system());
}

uint64_t credential_share(const char *owner)
{
    const struct bytes all = bytes_of_text(owner);
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(&all, 1, hash);
    return get_u64(hash) | 1ull << 63;
}

size_t credential_slot(const json_t *record)
{
    return credential_share(text_of(record, "owner")) % OWNER_SLOTS;
}

/* A large wrapped response counts as several credentials. */
unsigned credential_weight(const json_t *record)
{
    return 1 + (unsigned)(strlen(text_of(record, "response")) / LIMIT_WRAPPED_UNIT);
}

void credential_release(const json_t *record)
{
    atomic_uint *count = &issued[credential_slot(record)];
    const unsigned weight = credential_weight(record);
    unsigned known = *count;
    while (known >= weight && !atomic_compare_exchange_weak(count, &known, known - weight)) {
    }
}

static enum err identify(json_t *record, const char *text, char accessor[ACCESSOR_TEXT])
{
    uint8_t hash[DIGEST_SIZE];
    char hex[2 * DIGEST_SIZE + 1];
    credential_hash(text, hash, accessor);
    TRY(set_value(record, "hash", json_string(hex_from(bytes_of(hash, DIGEST_SIZE), hex))));
    if (text_of(record, "owner")[0] == '\0') {
        TRY(set_value(record, "owner", json_string(accessor)));
    }
    return ERR_OK;
}

enum err credential_generate(json_t *record, struct credential *out)
{
    SECRET_SCOPED secret = { 0 };
    TRY(secret_alloc(&secret, SECRET_SIZE));
    TRY(crypt_random(secret.data, secret.size));
    memcpy(out->text, PREFIX, sizeof(PREFIX));
    (void)hex_from(secret_bytes(&secret), out->text + strlen(PREFIX));
    return identify(record, out->text, out->accessor);
}

enum err credential_put(struct gateway_mount *m,
                        const char *space,
                        const char *name,
                        json_t *record)
{
    if (issued[credential_slot(record)] >= LIMIT_GATEWAY_CREDENTIALS) {
        (void)gateway_limit_reached(GATEWAY_CREDENTIALS, LIMIT_GATEWAY_CREDENTIALS);
        return ERR_FULL;
    }
    TRY(store_write(m, &(struct ringkeep_record){ space, name, 0 }, record));
    issued[credential_slot(record)] += credential_weight(record);
    return ERR_OK;
}

enum err credential_issue(struct gateway_mount *m,
                          const char *space,
                          json_t *record,
                          struct credential *out)
{
    TRY(credential_generate(record, out));
    return credential_put(m, space, out->accessor, record);
}

enum err credential_store(struct gateway_mount *m,
                          const char *space,
                          json_t *record,
                          const char *text,
                          char accessor[ACCESSOR_TEXT])
{
    TRY(identify(record, text, accessor));
    return credential_put(m, space, accessor, record);
}

enum err credential_spend(struct gateway_mount *m,
                          struct ringkeep_record *r,
                          json_t *record,
                          const char *field)
{
    const uint64_t uses = number_of(record, field);
    if (uses == 0) {
        return ERR_OK;
    }
    TRY(set_number(record, field, uses - 1));
    if (uses == 1) {
        return (enum err)ringkeep_record_delete(m->client, m->keyring_id, r);
    }
    return store_write(m, r, record);
}

enum err credential_select(struct call *c, const char *field, enum credential_naming by)
{
    const char *text;
    if (by == BY_SELF) {
        text = c->token_text;
    } else {
        text = text_of(c->body, field);
    }
    uint8_t hash[DIGEST_SIZE];
    if (by == BY_ACCESSOR ? hex_to(text, hash, ID_SIZE) != ERR_OK : !credential_has_form(text)) {
        return call_fail(c, 400, "%s is missing or invalid", field);
    }
    if (by == BY_ACCESSOR) {
        (void)hex_from(bytes_of(hash, ID_SIZE), c->subject);
    } else {
        credential_hash(text, hash, c->subject);
    }
    return ERR_OK;
}

/* Unlike store_names, this admits the nested names of wrapping tokens. */
bool credential_is_name(const char *space, const char *name)
{
    return named_is_transit_name(name) ||
           (strcmp(space, SPACE_SECRET_ID) == 0 &&
            bytes_start_with(bytes_of_text(name), WRAPPED_PREFIX) && gateway_is_path(name));
}

static bool collect_credential(void *arg, const struct ringkeep_record *record)
{
    struct listing *l = arg;
    l->failed = credential_is_name(record->space, record->name) &&
                json_array_append_new(l->names, json_string(record->name)) != 0;
    return !l->failed;
}

static enum err credential_names(struct gateway_mount *m, const char *space, json_t *names)
{
    struct listing l = { .names = names };
    TRY((enum err)ringkeep_record_list(m->client, m->keyring_id, space, RINGKEEP_LINEARIZABLE,
                                       collect_credential, &l));
    REQUIRE(!l.failed, ERR_NOMEM);
    return ERR_OK;
}

struct selection {
    credential_cb selects;
    const void *arg;
    json_t *names;
};

static enum err select_one(void *arg,
                           const struct ringkeep_record *r,
                           enum err e,
                           struct bytes value)
{
    const struct selection *x = arg;
    json_auto_t *record = NULL;
    if (e != ERR_OK || !named_is_transit_name(r->name)) {
        return ERR_OK;
    }
    TRY(store_parse(value, &record));
    REQUIRE(!x->selects(x->arg, record) ||
                json_array_append_new(x->names, json_string(r->name)) == 0,
            ERR_NOMEM);
    return ERR_OK;
}

enum err credential_find(struct gateway_mount *m,
                         const char *space,
                         const char *owner,
                         credential_cb selects,
                         const void *arg,
                         json_t *names)
{
    const struct record_scan scan = { .space = space,
                                      .owner = owner,
                                      .flags = RINGKEEP_LINEARIZABLE,
                                      .cb = select_one,
                                      .arg = &(struct selection){ selects, arg, names } };
    return record_scan(&(struct record_store){ m->client, m->keyring_id }, &scan);
}

static enum err revoke_space(struct gateway_mount *m, const char *space, size_t *count)
{
    json_auto_t *names = json_array();
    TRY(credential_names(m, space, names));
    for (size_t i = 0; i < json_array_size(names); i++) {
        TRY(store_delete(m, space, text_at(names, i)));
        (*count)++;
    }
    return ERR_OK;
}

/* A credential can issue others until it is deleted, so repeat until a round finds none. */
enum err auth_revoke_all(struct gateway_mount *m, size_t *count)
{
    for (unsigned round = 0; round < LIMIT_GATEWAY_ATTEMPTS; round++) {
        const size_t before = *count;
        TRY(revoke_space(m, SPACE_SECRET_ID, count));
        TRY(revoke_space(m, SPACE_TOKEN, count));
        if (*count == before) {
            return ERR_OK;
        }
    }
    return ERR_BUSY;
}

void credential_counts_get(struct credential_counts *out)
{
    for (size_t i = 0; i < OWNER_SLOTS; i++) {
        out->slot[i] = issued[i];
    }
}

void credential_counts_set(const struct credential_counts *before,
                           const struct credential_counts *found)
{
    for (size_t i = 0; i < OWNER_SLOTS; i++) {
        const unsigned now = issued[i]; /* `found` lacks what was issued during the count */
        issued[i] = found->slot[i] + (now > before->slot[i] ? now - before->slot[i] : 0);
    }
}
