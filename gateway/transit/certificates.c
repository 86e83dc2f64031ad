/* SPDX-License-Identifier: Apache-2.0 */
/* The routes keys/NAME/csr and keys/NAME/set-certificate. Everything here blocks. */
#include "base/crypt/x509_request.h"
#include "client/certificate/signer.h"
#include "client/certificate/version_chain.h"
#include "gateway/transit/transit.h"

struct subject {
    struct ringkeep_named *key;
    struct ringkeep_named_version version;
    json_t *text; /* the request's PEM field, or NULL */
    struct bytes pem;
};

static void subject_drop(struct subject *x)
{
    ringkeep_named_free(x->key);
    json_decref(x->text);
}
#define SUBJECT_SCOPED __attribute__((cleanup(subject_drop))) struct subject

static enum err read_call(struct call *c,
                          enum field pem,
                          enum ringkeep_operation use,
                          struct subject *x)
{
    const uint32_t number = fields_number(&c->fields, FIELD_VERSION);
    if (fields_has(&c->fields, pem)) {
        const struct bytes json = c->fields.value[pem];
        x->text = json_loadb((const char *)json.data, json.size, JSON_DECODE_ANY, NULL);
        x->pem = bytes_of(json_string_value(x->text), json_string_length(x->text));
        if (!json_is_string(x->text)) {
            fields_refuse(&c->fields, pem, "must be a string in PEM");
        }
    }
    TRY(call_check_fields(c));
    const struct record_store store = { c->mount->client, c->mount->keyring_id };
    const unsigned flags = number == 0 ? RECORD_CONFIRM : 0; /* 0 means the latest version */
    const enum err e = named_get_with_version(&store, c->argument[0], number, flags, &x->key);
    REQUIRE(e != ERR_NOTFOUND, call_fail(c, 400, "key not found: %s", c->argument[0]));
    TRY(e);
    if (!x->key->signs || x->key->derived || !((const struct named_key *)x->key)->pair) {
        return call_fail(c, 400, "only a signing key that is not derived can have a certificate");
    }
    return (enum err)ringkeep_named_select(x->key, number, use, &x->version);
}

static enum err take_template(void *arg, struct bytes der)
{
    struct x509_names *names = arg;
    REQUIRE(names->subject.size == 0 && x509_kind_of(der) == X509_KIND_REQUEST, ERR_DATA_INVALID);
    return x509_names_copy(der, names);
}

enum err transit_csr(struct call *c)
{
    SUBJECT_SCOPED x = { .key = NULL };
    SIGNER_SCOPED g = { .store = { c->mount->client, c->mount->keyring_id },
                        .key = { .object_id = x.version.key_id },
                        .public_id = x.version.public_id };
    X509_NAMES_SCOPED names = { 0 };
    PUBLIC_PARTS_SCOPED parts = { 0 };
    BUF_SCOPED attributes = { 0 };
    BUF_SCOPED der = { 0 };
    BUF_SCOPED pem = { 0 };
    struct ringkeep_object o;
    TRY(read_call(c, FIELD_CSR, RINGKEEP_SIGN, &x));
    if (x.pem.size > 0 &&
        (x509_each_block(x.pem, take_template, &names) != ERR_OK || names.subject.size == 0)) {
        return call_fail(c, 400, "csr must be one certificate request in PEM");
    }
    TRY(record_find(&g.store, x.version.key_id, 0, &attributes, &o));
    TRY(signer_choose(&g, buf_bytes(&attributes)));
    TRY(transit_public_key(c->mount, &x.version, &parts));
    TRY(signer_set_public(&g, &parts));
    TRY(x509_request_draft(&g.draft, &names));
    TRY(signer_sign(&g, &der));
    TRY(x509_append_pem(X509_KIND_REQUEST, buf_bytes(&der), &pem));
    return call_data(c, json_pack("{ss ss ss%}", "name", x.key->name, "type", x.key->type, "csr",
                                  (const char *)pem.data, pem.size));
}

enum err transit_set_certificate(struct call *c)
{
    SUBJECT_SCOPED x = { .key = NULL };
    const struct record_store store = { c->mount->client, c->mount->keyring_id };
    TRY(read_call(c, FIELD_CERTIFICATE_CHAIN, RINGKEEP_VERIFY, &x));
    REQUIRE(x.pem.size > 0, call_fail(c, 400, "certificate_chain is required"));
    TRY(version_chain_set(&store, &x.version, x.pem));
    /* OpenBao and Vault spell the field differently. */
    return call_data(c, json_pack("{ss ss sO sO}", "name", x.key->name, "type", x.key->type,
                                  "certificate_chain", x.text, "certificate-chain", x.text));
}
