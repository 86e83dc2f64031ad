/* SPDX-License-Identifier: Apache-2.0 */
/* Finds what a CA may sign, but linters such as zlint or common verifiers reject. */
#include <ctype.h>
#include <strings.h>
#include <sys/param.h>

#include "base/crypt/x509_algorithm.h"
#include "base/crypt/x509_build.h"
#include "base/crypt/x509_review.h"

#define LABEL_MAX 63u
#define HOST_MAX 253u
#define SHOWN_MAX 300u
#define CODE_POINT_MAX 0x10ffffu

/* -- Punycode (RFC 3492) -- */

enum { RADIX = 36, THRESHOLD_MAX = 26, SKEW = 38, FIRST_DAMPING = 700, FIRST_BIAS = 72 };

static bool read_delta(const char **at, int bias, uint64_t *delta)
{
    uint64_t weight = 1;
    *delta = 0;
    for (int k = RADIX; isalnum((uint8_t) * *at) && *delta <= INT32_MAX; k += RADIX) {
        const int c = tolower((uint8_t) * (*at)++);
        const int digit = c >= 'a' ? c - 'a' : c - '0' + 26;
        const int threshold = MAX(1, MIN(k - bias, THRESHOLD_MAX));
        *delta += weight * (uint64_t)digit;
        if (digit < threshold) {
            return true;
        }
        weight *= (uint64_t)(RADIX - threshold);
    }
    return false;
}

static int next_bias(uint64_t damped, size_t length)
{
    uint64_t rest = damped + damped / length;
    int bias = 0;
    for (; rest > (RADIX - 1) * THRESHOLD_MAX / 2; rest /= RADIX - 1) {
        bias += RADIX;
    }
    return bias + (int)(RADIX * rest / (rest + SKEW));
}

/* Checks the characters that the text would insert, without building the result. */
static bool is_punycode(const char *text)
{
    const char *hyphen = strrchr(text, '-');
    size_t length = hyphen == NULL ? 0 : (size_t)(hyphen - text);
    const char *at = length == 0 ? text : hyphen + 1;
    uint64_t point = 0x80, position = 0, delta = 0, damping = FIRST_DAMPING;
    int bias = FIRST_BIAS;
    do {
        if (!read_delta(&at, bias, &delta)) {
            return false;
        }
        bias = next_bias(delta / damping, ++length);
        damping = 2;
        point += (position + delta) / length;
        position = (position + delta) % length + 1;
        if (point <= 0xa0 || point > CODE_POINT_MAX || (point >= 0xd800 && point <= 0xdfff)) {
            return false;
        }
    } while (*at != '\0');
    return true;
}

/* -- names; a flaw is the end of a sentence, or NULL -- */

static const char *label_flaw(struct bytes label)
{
    char text[LABEL_MAX + 1] = "";
    if (label.size == 0) {
        return "has an empty label or ends with a dot";
    }
    if (label.size > LABEL_MAX) {
        return "has a label of more than 63 characters";
    }
    bytes_copy(text, label);
    for (size_t i = 0; i < label.size; i++) {
        if (text[i] == '*') {
            return "has a wildcard that is not the whole first label of a domain";
        }
        if (!isalnum(label.data[i]) && text[i] != '-') {
            return "has a character other than letters, digits, hyphens and dots";
        }
    }
    if (strncasecmp(text, "xn--", 4) == 0 && !is_punycode(text + 4)) {
        return "has invalid Punycode";
    }
    if (text[0] == '-' || text[label.size - 1] == '-') {
        return "has a label that begins or ends with a hyphen";
    }
    return NULL;
}

static const char *host_flaw(struct bytes host)
{
    const char *flaw = host.size > HOST_MAX ? "has more than 253 characters" : NULL;
    size_t start = bytes_start_with(host, "*.") ? 2 : 0;
    for (size_t i = start; flaw == NULL && i <= host.size; i++) {
        if (i == host.size || host.data[i] == '.') {
            flaw = label_flaw(bytes_of(host.data + start, i - start));
            start = i + 1;
        }
    }
    return flaw;
}

static bool has_email(const GENERAL_NAMES *names, struct bytes address)
{
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type == GEN_EMAIL && bytes_equal(x509_string(name->d.ia5), address)) {
            return true;
        }
    }
    return false;
}

static const char *attribute_flaw(int nid, struct bytes text, const GENERAL_NAMES *names)
{
    if (text.size == 0 || text.data[0] == ' ' || text.data[text.size - 1] == ' ') {
        return "is empty, or begins or ends with a space";
    }
    if (nid == NID_countryName &&
        (text.size != 2 || !isupper(text.data[0]) || !isupper(text.data[1]))) {
        return "is not a country code of two capital letters";
    }
    if (nid == NID_pkcs9_emailAddress && !has_email(names, text)) {
        return "is an email address in the subject, but not an alternative name";
    }
    return NULL;
}

static enum err report(struct x509_draft *d, const char *kind, struct bytes name, const char *flaw)
{
    if (flaw == NULL) {
        return ERR_OK;
    }
    return x509_warn(d, "%s=%.*s %s; linters such as zlint reject that", kind,
                     (int)MIN(name.size, SHOWN_MAX), name.size == 0 ? "" : (const char *)name.data,
                     flaw);
}

static enum err review_names(struct x509_draft *d, struct bytes der)
{
    X509_CLAIMS_SCOPED c = { 0 };
    TRY(x509_claims_read(der, &c));
    ALT_NAMES_SCOPED *names = X509V3_get_d2i(c.extensions, NID_subject_alt_name, NULL, NULL);
    for (int i = 0; i < X509_NAME_entry_count(c.subject); i++) {
        const X509_NAME_ENTRY *entry = X509_NAME_get_entry(c.subject, i);
        const int nid = OBJ_obj2nid(X509_NAME_ENTRY_get_object(entry));
        DER_SCOPED *utf8 = NULL;
        const int size = ASN1_STRING_to_UTF8(&utf8, X509_NAME_ENTRY_get_data(entry));
        if (size >= 0) {
            const struct bytes text = bytes_of(utf8, (size_t)size);
            TRY(report(d, OBJ_nid2sn(nid), text, attribute_flaw(nid, text, names)));
        }
    }
    for (int i = 0; i < sk_GENERAL_NAME_num(names); i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);
        if (name->type == GEN_DNS) {
            TRY(report(d, "DNS", x509_string(name->d.ia5), host_flaw(x509_string(name->d.ia5))));
        } else if ((name->type == GEN_EMAIL || name->type == GEN_URI) &&
                   !x509_alt_name_is_valid(name)) {
            TRY(report(d, SN_subject_alt_name, x509_string(name->d.ia5), "is malformed"));
        }
    }
    return ERR_OK;
}

enum err x509_review_flaws(struct x509_draft *d)
{
    CRYPT_ERRORS_SCOPED *mark = crypt_ossl_mark();
    BUF_SCOPED der = { 0 };
    BUF_SCOPED identifier = { 0 };
    TRY(x509_sign_blank(d, &der));
    const struct x509_algorithm a = x509_algorithm_of(buf_bytes(&der), &identifier);
    if (a.scheme != X509_SCHEME_OTHER && a.hash != DIGEST_SHA256 && a.hash != DIGEST_SHA384 &&
        a.hash != DIGEST_SHA512) {
        TRY(x509_warn(
            d, "many verifiers accept only SHA-256, SHA-384 and SHA-512; choose one with --hash"));
    } else if (a.scheme == X509_SCHEME_PSS &&
               (a.mgf != a.hash || a.salt_size != digest_kind_size(a.hash))) {
        TRY(x509_warn(d,
                      "Go accepts PSS only if the salt's length and MGF1 follow the hash; --hash "
                      "sets both, unless the key's certificate restricts them"));
    }
    if (d->kind == X509_KIND_CRL) {
        return ERR_OK;
    }
    return review_names(d, buf_bytes(&der));
}
