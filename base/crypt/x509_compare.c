/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a draft with its source. It compares encodings and knows nothing of how the draft was
 * made, so it also reports a change that nobody intended. */
#include "base/crypt/digest.h"
#include "base/crypt/x509_build.h"
#include "base/crypt/x509_review.h"

#define EXTENSIONS_MAX 256 /* each is compared with all others */
#define FIELDS_MAX 10u
#define OID_TEXT 256
#define TAG_SEQUENCE 0x30

/* -- values as text -- */

typedef void (*printer)(BIO *out, struct bytes der);

static void print_hex(BIO *out, struct bytes der)
{
    for (size_t i = 0; i < der.size; i++) {
        (void)BIO_printf(out, "%02X", der.data[i]);
    }
}

/* Returns the name that OpenSSL's configuration uses, or else the number. */
static const char *name_of(const ASN1_OBJECT *type, char number[OID_TEXT])
{
    if (OBJ_obj2nid(type) != NID_undef) {
        return OBJ_nid2sn(OBJ_obj2nid(type));
    }
    (void)OBJ_obj2txt(number, OID_TEXT, type, 1);
    return number;
}

static void print_version(BIO *out, struct bytes der)
{
    (void)BIO_printf(out, "%d", der.data[der.size - 1] + 1);
}

static void print_serial(BIO *out, struct bytes der)
{
    STRING_SCOPED *number = X509_DECODE(ASN1_INTEGER, der);
    (void)i2a_ASN1_INTEGER(out, number);
}

static void print_algorithm(BIO *out, struct bytes der)
{
    ALGORITHM_SCOPED *id = X509_DECODE(X509_ALGOR, der);
    BIO_SCOPED *full = BIO_new(BIO_s_mem());
    char *text = NULL;
    if (id != NULL && full != NULL && X509_signature_print(full, id, NULL) > 0 &&
        BIO_write(full, "", 1) == 1 && BIO_get_mem_data(full, &text) > 0) {
        const char *heading_end = strchr(text, ':');
        (void)BIO_puts(out, heading_end == NULL ? text : heading_end + 1);
    }
}

static void print_name(BIO *out, struct bytes der)
{
    NAME_SCOPED *name = X509_DECODE(X509_NAME, der);
    (void)X509_NAME_print_ex(out, name, 0, XN_FLAG_RFC2253 & ~(unsigned long)ASN1_STRFLGS_ESC_MSB);
}

static void print_validity(BIO *out, struct bytes der)
{
    X509_VAL *period = X509_DECODE(X509_VAL, der);
    if (period != NULL) {
        (void)ASN1_TIME_print_ex(out, period->notBefore, ASN1_DTFLGS_ISO8601);
        (void)BIO_puts(out, " to ");
        (void)ASN1_TIME_print_ex(out, period->notAfter, ASN1_DTFLGS_ISO8601);
    }
    X509_VAL_free(period);
}

static void print_digest(BIO *out, struct bytes der)
{
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(&der, 1, hash);
    (void)BIO_puts(out, "SHA-256 ");
    print_hex(out, bytes_of(hash, sizeof hash));
}

static void print_key(BIO *out, struct bytes der)
{
    SPKI_SCOPED *key = X509_DECODE(X509_PUBKEY, der);
    ASN1_OBJECT *type = NULL;
    char number[OID_TEXT];
    if (key != NULL && X509_PUBKEY_get0_param(&type, NULL, NULL, NULL, key) == 1) {
        (void)BIO_printf(out, "%s with ", name_of(type, number));
    }
    print_digest(out, der);
}

static void print_extension(BIO *out, struct bytes der)
{
    X509_EXTENSION *e = X509_DECODE(X509_EXTENSION, der);
    if (X509_EXTENSION_get_critical(e) != 0) {
        (void)BIO_puts(out, "critical, ");
    }
    const size_t before = BIO_ctrl_pending(out);
    if (e != NULL &&
        (X509V3_EXT_print(out, e, X509V3_EXT_DEFAULT, 0) <= 0 || BIO_ctrl_pending(out) == before)) {
        (void)BIO_puts(out, "DER:");
        print_hex(out, x509_string(X509_EXTENSION_get_data(e)));
    }
    X509_EXTENSION_free(e);
}

/* -- one difference -- */

struct field {
    const char *name;
    printer print;
    uint8_t tag;
};

static struct bytes text_of(BIO *bio)
{
    char *text = NULL;
    const long size = BIO_get_mem_data(bio, &text);
    return bytes_of(text, (size_t)size);
}

static enum err note_value(struct x509_draft *d,
                           const char *verb,
                           const struct field *f,
                           struct bytes value)
{
    BIO_SCOPED *line = BIO_new(BIO_s_mem());
    REQUIRE(line != NULL && BIO_printf(line, "%s %s", verb, f->name) > 0, ERR_NOMEM);
    if (f->print != NULL) {
        (void)BIO_puts(line, ": ");
        f->print(line, value);
    }
    return x509_note(d, text_of(line));
}

static enum err compare_values(struct x509_draft *d,
                               const struct field *f,
                               struct bytes was,
                               struct bytes is)
{
    if (bytes_equal(was, is)) {
        return ERR_OK;
    }
    if (was.size == 0 && f->print == print_version) {
        was = bytes_of("", 1); /* version 1 is not encoded */
    }
    if (was.size == 0) {
        return note_value(d, "added", f, is);
    }
    if (is.size == 0) {
        return note_value(d, "removed", f, was);
    }
    BIO_SCOPED *line = BIO_new(BIO_s_mem());
    BIO_SCOPED *after = BIO_new(BIO_s_mem());
    REQUIRE(line != NULL && after != NULL && BIO_printf(line, "changed %s: ", f->name) > 0,
            ERR_NOMEM);
    const size_t start = text_of(line).size;
    f->print(line, was);
    f->print(after, is);
    const struct bytes before = bytes_of(text_of(line).data + start, text_of(line).size - start);
    if (bytes_equal(before, text_of(after))) {
        (void)BIO_puts(line, ", encoded as ");
        print_hex(line, was);
        (void)BIO_puts(after, ", encoded as ");
        print_hex(after, is);
    }
    (void)BIO_puts(line, " -> ");
    (void)BIO_write(line, text_of(after).data, (int)text_of(after).size);
    return x509_note(d, text_of(line));
}

/* -- extensions -- */

static enum err check_count(struct x509_draft *d, const X509_EXTENSIONS *list)
{
    REQUIRE(sk_X509_EXTENSION_num(list) <= EXTENSIONS_MAX,
            x509_refuse(d, "the file has more than 256 extensions; remove some"));
    return ERR_OK;
}

/* One of the two may be NULL. */
static enum err compare_extension(struct x509_draft *d, X509_EXTENSION *old, X509_EXTENSION *fresh)
{
    BUF_SCOPED was = { 0 };
    BUF_SCOPED is = { 0 };
    char number[OID_TEXT];
    const ASN1_OBJECT *type = X509_EXTENSION_get_object(old != NULL ? old : fresh);
    const struct field f = { .name = name_of(type, number), .print = print_extension };
    if (old != NULL) {
        TRY(X509_ENCODE(X509_EXTENSION, old, &was));
    }
    if (fresh != NULL) {
        TRY(X509_ENCODE(X509_EXTENSION, fresh, &is));
    }
    return compare_values(d, &f, buf_bytes(&was), buf_bytes(&is));
}

/* Decodes the list inside an explicit tag, which it overwrites. */
static X509_EXTENSIONS *untag(struct buf *tagged)
{
    if (tagged->size == 0) {
        return sk_X509_EXTENSION_new_null();
    }
    tagged->data[0] = TAG_SEQUENCE;
    SEQUENCE_SCOPED *outer = X509_DECODE(ASN1_SEQUENCE_ANY, buf_bytes(tagged));
    return ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(X509_EXTENSIONS), sk_ASN1_TYPE_value(outer, 0));
}

static enum err compare_extensions(struct x509_draft *d, struct buf *was, struct buf *is)
{
    EXTENSIONS_SCOPED *old = untag(was);
    EXTENSIONS_SCOPED *unmatched = untag(is);
    REQUIRE(old != NULL && unmatched != NULL, ERR_DATA_INVALID);
    TRY(check_count(d, old));
    for (int i = 0; i < sk_X509_EXTENSION_num(old); i++) {
        X509_EXTENSION *e = sk_X509_EXTENSION_value(old, i);
        const int at = X509v3_get_ext_by_OBJ(unmatched, X509_EXTENSION_get_object(e), -1);
        TRY(compare_extension(d, e, sk_X509_EXTENSION_value(unmatched, at)));
        X509_EXTENSION_free(sk_X509_EXTENSION_delete(unmatched, at));
    }
    for (int i = 0; i < sk_X509_EXTENSION_num(unmatched); i++) {
        TRY(compare_extension(d, NULL, sk_X509_EXTENSION_value(unmatched, i)));
    }
    return ERR_OK;
}

enum err x509_compare_wanted(struct x509_draft *d,
                             const char *verb,
                             const X509_EXTENSIONS *wanted,
                             const X509_EXTENSIONS *got)
{
    BUF_SCOPED der = { 0 };
    char number[OID_TEXT];
    TRY(check_count(d, wanted));
    for (int i = 0; i < sk_X509_EXTENSION_num(wanted); i++) {
        X509_EXTENSION *e = sk_X509_EXTENSION_value(wanted, i);
        const ASN1_OBJECT *type = X509_EXTENSION_get_object(e);
        X509_EXTENSION *match = sk_X509_EXTENSION_value(got, X509v3_get_ext_by_OBJ(got, type, -1));
        if (match == NULL || X509_EXTENSION_get_critical(match) < X509_EXTENSION_get_critical(e) ||
            ASN1_STRING_cmp(X509_EXTENSION_get_data(match), X509_EXTENSION_get_data(e)) != 0) {
            const struct field f = { .name = name_of(type, number), .print = print_extension };
            TRY(X509_ENCODE(X509_EXTENSION, e, &der));
            TRY(note_value(d, verb, &f, buf_bytes(&der)));
        }
    }
    return ERR_OK;
}

/* -- two certificates or revocation lists -- */

/* The fields of each body, in their order (RFC 5280). The extensions are last, and have no name. */
static const struct field layouts[][FIELDS_MAX] = {
    [X509_KIND_CERTIFICATE] = { { "version", print_version, 0xa0 },
                                { "serial number", print_serial, V_ASN1_INTEGER },
                                { "signature algorithm", print_algorithm, TAG_SEQUENCE },
                                { "issuer", print_name, TAG_SEQUENCE },
                                { "validity", print_validity, TAG_SEQUENCE },
                                { "subject", print_name, TAG_SEQUENCE },
                                { "public key", print_key, TAG_SEQUENCE },
                                { "issuer unique id", print_hex, 0x81 },
                                { "subject unique id", print_hex, 0x82 },
                                { .tag = 0xa3 } },
    [X509_KIND_CRL] = { { "version", print_version, V_ASN1_INTEGER },
                        { "signature algorithm", print_algorithm, TAG_SEQUENCE },
                        { "issuer", print_name, TAG_SEQUENCE },
                        { "this update", print_hex, V_ASN1_UTCTIME },
                        { "next update", print_hex, V_ASN1_UTCTIME },
                        { "revoked certificates", print_digest, TAG_SEQUENCE },
                        { .tag = 0xa0 } },
};

/* Moves the first of `fields` to *out if it has this tag, and otherwise empties *out. */
static enum err take_field(ASN1_SEQUENCE_ANY *fields, uint8_t tag, struct buf *out)
{
    if (sk_ASN1_TYPE_num(fields) > 0) {
        TRY(X509_ENCODE(ASN1_ANY, sk_ASN1_TYPE_value(fields, 0), out));
        if (out->data[0] == tag ||
            (out->data[0] == V_ASN1_GENERALIZEDTIME && tag == V_ASN1_UTCTIME)) {
            ASN1_TYPE_free(sk_ASN1_TYPE_shift(fields));
            return ERR_OK;
        }
    }
    buf_clear(out);
    return ERR_OK;
}

static enum err compare_bodies(struct x509_draft *d, struct bytes source)
{
    SEQUENCE_SCOPED *parts = X509_DECODE(ASN1_SEQUENCE_ANY, source);
    SEQUENCE_SCOPED *old =
        ASN1_TYPE_unpack_sequence(ASN1_ITEM_rptr(ASN1_SEQUENCE_ANY), sk_ASN1_TYPE_value(parts, 0));
    SEQUENCE_SCOPED *fresh = X509_DECODE(ASN1_SEQUENCE_ANY, buf_bytes(&d->body));
    BUF_SCOPED was = { 0 };
    BUF_SCOPED is = { 0 };
    for (const struct field *f = layouts[d->kind];; f++) {
        TRY(take_field(old, f->tag, &was));
        TRY(take_field(fresh, f->tag, &is));
        if (f->name == NULL) {
            break;
        }
        TRY(compare_values(d, f, buf_bytes(&was), buf_bytes(&is)));
    }
    REQUIRE(sk_ASN1_TYPE_num(old) == 0 && sk_ASN1_TYPE_num(fresh) == 0,
            x509_refuse(d, "the result cannot be compared with its source; encode that in DER"));
    return compare_extensions(d, &was, &is);
}

/* -- with a request -- */

static enum err note_omissions(struct x509_draft *d, struct bytes source, const X509_REQ *request)
{
    static const struct field subject = { .name = "subject", .print = print_name };
    static const int issuers_own[] = { NID_subject_key_identifier, NID_authority_key_identifier,
                                       NID_ct_precert_scts };
    const char *verb = request != NULL ? "not taken from the request:" : "not requested:";
    X509_CLAIMS_SCOPED wanted = { 0 };
    X509_CLAIMS_SCOPED got = { 0 };
    BUF_SCOPED der = { 0 };
    char number[OID_TEXT];
    TRY(x509_sign_blank(d, &der));
    TRY(x509_claims_read(source, &wanted));
    TRY(x509_claims_read(buf_bytes(&der), &got));
    if (X509_NAME_entry_count(wanted.subject) > 0 &&
        X509_NAME_cmp(wanted.subject, got.subject) != 0) {
        TRY(X509_ENCODE(X509_NAME, wanted.subject, &der));
        TRY(note_value(d, verb, &subject, buf_bytes(&der)));
    }
    for (size_t i = 0; request == NULL && i < sizeof issuers_own / sizeof issuers_own[0]; i++) {
        X509_EXTENSION_free(X509v3_delete_ext(
            wanted.extensions, X509v3_get_ext_by_NID(wanted.extensions, issuers_own[i], -1)));
    }
    /* An attribute's value may be a password. */
    for (int i = 0; request != NULL && i < X509_REQ_get_attr_count(request); i++) {
        const ASN1_OBJECT *type = X509_ATTRIBUTE_get0_object(X509_REQ_get_attr(request, i));
        const struct field attribute = { .name = name_of(type, number) };
        if (OBJ_obj2nid(type) != NID_ext_req) {
            TRY(note_value(d, verb, &attribute, bytes_of(NULL, 0)));
        }
    }
    return x509_compare_wanted(d, verb, wanted.extensions, got.extensions);
}

enum err x509_review_changes(struct x509_draft *d, struct bytes source)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    CSR_SCOPED *request = X509_DECODE(X509_REQ, source);
    if (source.size == 0) {
        return ERR_OK;
    }
    if (request != NULL || d->kind == X509_KIND_REQUEST) {
        return note_omissions(d, source, request);
    }
    return compare_bodies(d, source);
}
