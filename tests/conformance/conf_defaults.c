/* SPDX-License-Identifier: Apache-2.0 */
/* Checks each attribute's default when the template omits it (docs/reference/pkcs11.md), and which
 * attributes can be changed later. */
#include <stdio.h>
#include <string.h>

#include "tests/conformance/conformance.h"

enum kind { FLAG, NUMBER, EMPTY, SOME };
enum who { RSA_PUBLIC, RSA_PRIVATE, EC_PUBLIC, EC_PRIVATE, AES, GENERIC, DATA, CERTIFICATE, WHO };

static CK_OBJECT_HANDLE made[WHO];
static const char *const names[WHO] = {
    "RSA public", "RSA private",    "EC public", "EC private",
    "AES",        "generic secret", "data",      "certificate"
};
#define NOTHING CK_UNAVAILABLE_INFORMATION

static const struct row {
    enum who who;
    CK_ATTRIBUTE_TYPE type;
    const char *name;
    enum kind kind;
    CK_ULONG value;
} rows[] = {
#define ROW(who, type, kind, value) { who, CKA_##type, #type, kind, value },
#include "tests/conformance/defaults.def"
#undef ROW
};

static CK_RV pair(CK_MECHANISM_TYPE type, CK_ATTRIBUTE parameter, enum who who)
{
    CK_MECHANISM m = { type, NULL, 0 };
    return f->C_GenerateKeyPair(session, &m, &parameter, 1, NULL, 0, &made[who], &made[who + 1]);
}

static CK_RV secret(CK_MECHANISM_TYPE type, enum who who)
{
    CK_ULONG size = 32;
    CK_MECHANISM m = { type, NULL, 0 };
    CK_ATTRIBUTE list = { CKA_VALUE_LEN, &size, sizeof(size) };
    return f->C_GenerateKey(session, &m, &list, 1, &made[who]);
}

static void make_all(void)
{
    static CK_BYTE p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
    static CK_BYTE der[] = { 0x30, 0x00 };
    CK_ULONG size = 2048;
    CK_OBJECT_CLASS data = CKO_DATA, certificate = CKO_CERTIFICATE;
    CK_CERTIFICATE_TYPE x509 = CKC_X_509;
    CK_ATTRIBUTE bare_data = { CKA_CLASS, &data, sizeof(data) };
    CK_ATTRIBUTE bare_certificate[] = { { CKA_CLASS, &certificate, sizeof(certificate) },
                                        { CKA_CERTIFICATE_TYPE, &x509, sizeof(x509) },
                                        { CKA_SUBJECT, der, sizeof(der) },
                                        { CKA_VALUE, der, sizeof(der) } };
    want(CKR_OK,
         pair(CKM_RSA_PKCS_KEY_PAIR_GEN, (CK_ATTRIBUTE){ CKA_MODULUS_BITS, &size, sizeof(size) },
              RSA_PUBLIC),
         "a bare RSA pair");
    want(CKR_OK,
         pair(CKM_EC_KEY_PAIR_GEN, (CK_ATTRIBUTE){ CKA_EC_PARAMS, p256, sizeof(p256) }, EC_PUBLIC),
         "a bare EC pair");
    want(CKR_OK, secret(CKM_AES_KEY_GEN, AES), "a bare AES key");
    want(CKR_OK, secret(CKM_GENERIC_SECRET_KEY_GEN, GENERIC), "a bare secret");
    want(CKR_OK, f->C_CreateObject(session, &bare_data, 1, &made[DATA]), "bare data");
    want(CKR_OK, f->C_CreateObject(session, bare_certificate, 4, &made[CERTIFICATE]),
         "a bare certificate");
}

static bool fits(const struct row *r, CK_RV rv, const CK_ATTRIBUTE *a, const void *value)
{
    CK_ULONG number = 0;
    if (rv != CKR_OK) {
        return false;
    }
    switch (r->kind) {
        case FLAG: return a->ulValueLen == 1 && *(const CK_BBOOL *)value == (CK_BBOOL)r->value;
        case NUMBER:
            memcpy(&number, value, sizeof(number));
            return a->ulValueLen == sizeof(number) && number == r->value;
        case EMPTY: return a->ulValueLen == 0;
        case SOME:
        default: return a->ulValueLen > 0 && a->ulValueLen != CK_UNAVAILABLE_INFORMATION;
    }
}

static void check_default(const struct row *r)
{
    CK_BYTE value[2048] = { 0 };
    char line[96];
    CK_ATTRIBUTE a = { r->type, value, sizeof(value) };
    const CK_RV rv = f->C_GetAttributeValue(session, made[r->who], &a, 1);
    (void)snprintf(line, sizeof(line), "%s: CKA_%s (0x%lx, %ld bytes, first %u)", names[r->who],
                   r->name, rv, (long)a.ulValueLen, value[0]);
    check(fits(r, rv, &a, value), line);
}

/* -- what may be changed ------------------------------------------------------------------ */

#define D (1u << CKO_DATA)
#define C (1u << CKO_CERTIFICATE)
#define P (1u << CKO_PUBLIC_KEY)
#define S (1u << CKO_PRIVATE_KEY)
#define K (1u << CKO_SECRET_KEY)
#define ALL (D | C | P | S | K)
#define KEYS (P | S | K)
enum change { FIXED, FREE, ONLY_DOWN, ONLY_UP };

/* Every attribute, from the table that the core and the module also use. */
static const struct attribute {
    CK_ATTRIBUTE_TYPE type;
    const char *name;
    enum change change;
    unsigned classes;
} attributes[] = {
#define ATTRIBUTE(type, form, take, change, classes, flag, limit)                                  \
    { CKA_##type, #type, change, classes },
#include "proto/table/attribute.def"
#undef ATTRIBUTE
};
#define ATTRIBUTES (sizeof(attributes) / sizeof(attributes[0]))
static const unsigned classes[WHO] = { P, S, P, S, K, K, D, C };

static void set(enum who who, const struct attribute *a, CK_BBOOL to, CK_ULONG size, CK_RV wanted)
{
    CK_BYTE value[16] = { to, 2, 3 };
    char line[96];
    CK_ATTRIBUTE one = { a->type, value, size };
    (void)snprintf(line, sizeof(line), "%s: CKA_%s to %d", names[who], a->name, to);
    want(wanted, f->C_SetAttributeValue(session, made[who], &one, 1), line);
}

static void change(enum who who, const struct attribute *a)
{
    /* An RSA private key has no CKA_VALUE attribute. */
    const bool secret = a->type == CKA_VALUE && (classes[who] & (S | K)) != 0 && who != RSA_PRIVATE;
    if ((a->classes & classes[who]) == 0 && !secret) {
        set(who, a, 1, 8, CKR_ATTRIBUTE_TYPE_INVALID);
    } else if (a->change == FIXED || secret) {
        set(who, a, 1, 8, CKR_ATTRIBUTE_READ_ONLY);
    } else if (a->change == FREE) {
        set(who, a, 'x', 8, CKR_OK);
    } else {
        const CK_BBOOL way = a->change == ONLY_UP;
        set(who, a, way, 1, CKR_OK);
        set(who, a, !way, 1, CKR_ATTRIBUTE_READ_ONLY);
    }
}

void conf_defaults(void)
{
    make_all();
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        check_default(&rows[i]);
    }
}

void conf_changes(void)
{
    make_all();
    for (size_t i = 0; i < WHO * ATTRIBUTES; i++) {
        change((enum who)(i / ATTRIBUTES), &attributes[i % ATTRIBUTES]);
    }
}
