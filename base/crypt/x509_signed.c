/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes signed structures by their outline. Decoding them would also load each public key,
 * which is slow, and encoding them again could change the bytes that were signed. */
#include "base/crypt/x509_signed.h"

#include <limits.h>

#include <openssl/asn1.h>

#include "base/crypt/crypt.h"
#include "base/crypt/ossl.h"

#define DEPTH_MAX 8u
#define SEQUENCE (V_ASN1_CONSTRUCTED | V_ASN1_SEQUENCE)
#define EXPLICIT(number) (V_ASN1_CONTEXT_SPECIFIC | V_ASN1_CONSTRUCTED | (number))
#define INVALID_OR_INDEFINITE 0x81 /* in the result of ASN1_get_object */

struct value {
    uint8_t tag; /* 0 if there is no complete value */
    struct bytes encoded, content;
};

static struct value next(struct bytes *rest)
{
    const uint8_t *start = rest->data, *at = start;
    long size = 0;
    int tag = 0, class = 0;
    if (rest->size == 0 || (ASN1_get_object(&at, &size, &tag, &class, (long)rest->size) &
                            INVALID_OR_INDEFINITE) != 0) {
        return (struct value){ 0 };
    }
    const size_t total = (size_t)(at - start) + (size_t)size;
    *rest = bytes_of(start + total, rest->size - total);
    return (struct value){ start[0], bytes_of(start, total), bytes_of(at, (size_t)size) };
}

static bool is_time(struct value v)
{
    return v.tag == V_ASN1_UTCTIME || v.tag == V_ASN1_GENERALIZEDTIME;
}

/* Tells the kinds apart by the first fields of the body. Returns NULL for another structure. */
static const char *kind_of(struct bytes fields, struct bytes *serial)
{
    struct value first = next(&fields);
    if (first.tag == EXPLICIT(0)) { /* the version */
        first = next(&fields);
    }
    const struct value second = next(&fields), third = next(&fields), fourth = next(&fields);
    if (is_time(second)) {
        return "OCSP response";
    }
    if (is_time(third) || is_time(fourth)) {
        return "revocation list";
    }
    if (first.tag != V_ASN1_INTEGER || third.tag != SEQUENCE) {
        return NULL;
    }
    if (fourth.tag != SEQUENCE) {
        return "request";
    }
    *serial = first.content;
    if (serial->size > 1 && serial->data[0] == 0) {
        *serial = bytes_of(serial->data + 1, serial->size - 1);
    }
    return "certificate";
}

static bool read_signed(struct bytes fields, struct x509_signed *out)
{
    const struct value body = next(&fields), algorithm = next(&fields), bits = next(&fields);
    if (body.tag != SEQUENCE || algorithm.tag != SEQUENCE || bits.tag != V_ASN1_BIT_STRING ||
        bits.content.size == 0) {
        return false;
    }
    out->body = body.encoded;
    out->signature = bytes_of(bits.content.data + 1, bits.content.size - 1);
    out->kind = kind_of(body.content, &out->serial);
    return out->kind != NULL;
}

static enum err search(struct bytes der, x509_signed_cb cb, void *arg)
{
    struct bytes rest[DEPTH_MAX] = { der };
    for (size_t depth = 1; depth > 0;) {
        struct x509_signed found = { 0 };
        const struct value v = next(&rest[depth - 1]);
        const bool contains = (v.tag & V_ASN1_CONSTRUCTED) != 0 || v.tag == V_ASN1_OCTET_STRING;
        if (v.tag == 0) {
            depth--;
        } else if (v.tag == SEQUENCE && read_signed(v.content, &found)) {
            TRY(cb(arg, &found));
        } else if (contains && depth < DEPTH_MAX) {
            rest[depth++] = v.content;
        }
    }
    return ERR_OK;
}

enum err x509_signed_each(struct bytes der, x509_signed_cb cb, void *arg)
{
    REQUIRE(der.size < INT_MAX, ERR_TOO_LARGE);
    TRY(crypt_init());
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    while (der.size > 0) {
        const struct value v = next(&der);
        REQUIRE(v.tag == SEQUENCE, ERR_MALFORMED);
        TRY(search(v.encoded, cb, arg));
    }
    return ERR_OK;
}
