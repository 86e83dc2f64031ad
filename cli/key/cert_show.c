/* SPDX-License-Identifier: Apache-2.0 */
/* `cert show`, `cert export` and `cert delete`, which take a key or a certificate. */
#include "cli/key/cert_show.h"

#include "base/clock.h"
#include "base/crypt/digest.h"
#include "base/crypt/x509_chain.h"
#include "client/base/key_id.h"
#include "cli/key/refusal.h"
#include "cli/key/show.h"
#include "cli/key/signs.h"
#include "client/entry/entry.h"
#include "proto/key/pkcs11_numbers.h"

static const char *state_of(const struct x509_facts *f, int64_t now_s)
{
    if (f->ends_s < now_s) {
        return "expired";
    }
    if (f->starts_s > now_s) {
        return "future";
    }
    return f->ends_s - now_s < LIMIT_EXPIRING_DAYS * DAY_S ? "expiring" : "valid";
}

enum err cert_describe(struct bytes der, json_t *row)
{
    X509_FACTS_SCOPED f = { 0 };
    uint8_t hash[DIGEST_SIZE];
    char hex[2 * DIGEST_SIZE + 1];
    const int64_t now_s = (int64_t)clock_wall_s(clock_system());
    const enum err e = x509_facts_read(der, &f);
    (void)json_object_del(row, "type");
    (void)json_object_del(row, "type_title");
    (void)json_object_del(row, "bits");
    if (e == ERR_DATA_INVALID) {
        REQUIRE(json_object_set_new(row, "state", json_string("unreadable")) == 0, ERR_NOMEM);
        return ERR_OK;
    }
    TRY(e);
    digest_sha256(&der, 1, hash);
    const json_int_t days_left = (f.ends_s - now_s) / DAY_S - (f.ends_s < now_s);
    json_t *fields =
        json_pack("{ss ss ss ss sb ss ss sI ss ss}", "subject", f.subject, "names", f.names,
                  "issuer", f.issuer, "serial", f.serial, "ca", f.is_ca, "starts", f.starts, "ends",
                  f.ends, "days_left", days_left, "state", state_of(&f, now_s), "sha256",
                  hex_from(bytes_of(hash, sizeof hash), hex));
    REQUIRE(json_object_update_new(row, fields) == 0, ERR_NOMEM);
    return ERR_OK;
}

static uint64_t class_of(const struct key_match *m)
{
    uint64_t class = CKO_DATA;
    (void)!template_get_u64(buf_bytes(&m->attributes), CKA_CLASS, &class);
    return class;
}

static enum err get_chain(struct cli *s,
                          const struct record_store *store,
                          const struct key_match *m,
                          bool leaf_only,
                          struct entry_chain *out)
{
    const struct entry_store entries = { .client = store->client, .keyring_id = store->keyring_id };
    if (class_of(m) == CKO_SECRET_KEY || class_of(m) == CKO_DATA) {
        return ERR_OK;
    }
    return cli_checked(s, entry_chain_get(&entries, buf_bytes(&m->attributes), leaf_only, out));
}

enum err cert_describe_key(struct cli *s,
                           const struct record_store *store,
                           const struct key_match *key,
                           json_t *to)
{
    static const char *const shown[] = { "subject", "names", "issuer", "serial", "ends", "state" };
    ENTRY_CHAIN_SCOPED chain = { 0 };
    json_auto_t *row = json_object();
    TRY(get_chain(s, store, key, true, &chain));
    if (chain.count == 0) {
        return ERR_OK;
    }
    TRY(cert_describe(buf_bytes(&chain.link[0].der), row));
    for (size_t i = 0; i < sizeof shown / sizeof shown[0]; i++) {
        char field[32];
        (void)snprintf(field, sizeof field, "certificate_%s", shown[i]);
        (void)json_object_set(to, field, json_object_get(row, shown[i]));
    }
    return ERR_OK;
}

/* -- the commands -- */

struct target {
    struct record_store store;
    uint8_t keyring_id[ID_SIZE];
    struct key_match match;
    struct entry_chain chain;
    size_t leaves; /* how many certificates the named key has */
};

static void target_drop(struct target *t)
{
    entry_chain_drop(&t->chain);
    key_match_drop(&t->match);
    client_use_close(&t->store.client);
}
#define TARGET_SCOPED __attribute__((cleanup(target_drop))) struct target

static enum err find_target(struct cli *s, struct target *t)
{
    t->match =
        (struct key_match){ .class = { CKO_PRIVATE_KEY, CKO_PRIVATE_KEY }, .or_certificate = true };
    t->store.keyring_id = t->keyring_id;
    TRY(key_use_keyring(s, &t->store.client, t->keyring_id));
    return key_match_one(s, t->store.client, t->keyring_id, &t->match);
}

/* The attributes of a private certificate lack its value, by which the chain is found. */
static enum err add_value(struct cli *s, struct target *t)
{
    CERT_SET_SCOPED found = { .count = 0 };
    struct buf *attributes = &t->match.attributes;
    struct bytes value;
    if (class_of(&t->match) != CKO_CERTIFICATE ||
        template_get(buf_bytes(attributes), CKA_VALUE, &value) == ERR_OK) {
        return ERR_OK;
    }
    TRY(cert_set_fetch(s, &t->store, client_key_id(buf_bytes(attributes)), &found));
    for (size_t i = 0; i < found.count; i++) {
        if (id_equal(cert_set_at(&found, i)->object_id, t->match.found[0])) {
            return template_put(attributes, CKA_VALUE, buf_bytes(&cert_set_at(&found, i)->der));
        }
    }
    return ERR_OK;
}

static enum err find_chain(struct cli *s, struct target *t, bool leaf_only)
{
    CERT_SET_SCOPED others = { .count = 0 };
    TRY(add_value(s, t));
    TRY(get_chain(s, &t->store, &t->match, leaf_only, &t->chain));
    if (t->chain.count == 0) {
        return cli_error(s, ERR_NOTFOUND,
                         "%s: '%s' has no readable certificate; see 'ringkeep cert list'",
                         s->command->name, t->match.name);
    }
    if (class_of(&t->match) == CKO_CERTIFICATE) {
        memcpy(t->chain.link[0].object_id, t->match.found[0], ID_SIZE);
        return ERR_OK;
    }
    TRY(cert_set_fetch(s, &t->store, client_key_id(buf_bytes(&t->match.attributes)), &others));
    for (size_t i = 0; i < others.count; i++) {
        t->leaves += x509_cert_same_key(buf_bytes(&cert_set_at(&others, i)->der),
                                        buf_bytes(&t->chain.link[0].der));
    }
    return ERR_OK;
}

static enum err read_chain(struct cli *s, struct target *t)
{
    TRY(find_target(s, t));
    TRY(find_chain(s, t, false));
    if (t->leaves > 1) {
        cli_warning(s,
                    "the key has %zu certificates, and programs may use an older one than this; "
                    "see 'ringkeep cert list'",
                    t->leaves);
    }
    return ERR_OK;
}

static enum err print_chain(struct cli *s, json_t *result)
{
    const json_t *rows = json_object_get(result, "rows");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        (void)fputs(i == 0 ? "" : "\n", s->out);
        key_show_fields(s, json_array_get(rows, i));
    }
    return ERR_OK;
}

enum err cli_cert_show(struct cli *s)
{
    TARGET_SCOPED t = { .leaves = 0 };
    json_auto_t *rows = json_array();
    char hex[2 * ID_SIZE + 1];
    TRY(read_chain(s, &t));
    for (size_t i = 0; i < t.chain.count; i++) {
        json_t *row = json_pack("{ss}", "object",
                                hex_from(bytes_of(t.chain.link[i].object_id, ID_SIZE), hex));
        REQUIRE(json_array_append_new(rows, row) == 0, ERR_NOMEM);
        TRY(cert_describe(buf_bytes(&t.chain.link[i].der), row));
    }
    return output_layout(s, json_pack("{sO}", "rows", rows), print_chain);
}

enum err cli_cert_export(struct cli *s)
{
    TARGET_SCOPED t = { .leaves = 0 };
    BUF_SCOPED pem = { 0 };
    TRY(read_chain(s, &t));
    for (size_t i = 0; i < t.chain.count; i++) {
        TRY(x509_append_pem(X509_KIND_CERTIFICATE, buf_bytes(&t.chain.link[i].der), &pem));
    }
    return cert_output(s, "chain", buf_bytes(&pem));
}

enum err cli_cert_delete(struct cli *s)
{
    TARGET_SCOPED t = { .leaves = 0 };
    char hex[2 * ID_SIZE + 1];
    TRY(find_target(s, &t));
    const uint8_t *id = t.match.found[0];
    if (class_of(&t.match) != CKO_CERTIFICATE) {
        TRY(find_chain(s, &t, true));
        id = t.chain.link[0].object_id;
    }
    if (t.leaves > 1) {
        return cli_error(s, ERR_USAGE,
                         "cert delete: '%s' has several certificates, so nothing was deleted; give "
                         "an object id from 'ringkeep cert list'",
                         t.match.name);
    }
    (void)hex_from(bytes_of(id, ID_SIZE), hex);
    struct loss loss = key_signs_begin(s, 1, NULL);
    enum err e = ERR_OK;
    if (class_of(&t.match) != CKO_CERTIFICATE) {
        key_uses_add_sign(&loss, &t.store, bytes_of(t.match.found[0], ID_SIZE));
        key_signs_add_grace(&loss, &t.store);
    }
    if (s->options.dry_run || loss.signs[0] != '\0') {
        TRY(cli_checked_as(s, key_refusal_of_destruction(&t.store, id), "cert delete"));
    }
    if (!loss_proceeds(s, &loss, &e, "delete certificate %s", hex)) {
        return e;
    }
    TRY(cli_checked_as(s, ringkeep_destroy(t.store.client, t.keyring_id, id), "cert delete"));
    cli_remark(s, "deleted certificate %s", hex);
    return output_ok(s);
}
