/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the mandatory test cases of PKCS#11 Profiles 3.1 (BL-M-1-31, EXT-M-1-31, AUTH-M-1-31,
 * CERT-M-1-31) call by call as published. Each case runs from C_Initialize to C_Finalize on a token
 * that holds the objects it expects. The strings and sizes in the published cases are only
 * examples, so the steps check what must hold for this module. */
#include <stdio.h>
#include <string.h>

#include "tests/conformance/conformance.h"

/* A self-signed certificate for a P-256 key. */
static CK_BYTE certificate[] = {
    0x30, 0x82, 0x01, 0x83, 0x30, 0x82, 0x01, 0x29, 0xa0, 0x03, 0x02, 0x01, 0x02, 0x02, 0x14, 0x70,
    0xa3, 0x50, 0x33, 0x60, 0xc4, 0x4c, 0xe6, 0x14, 0x15, 0xb0, 0xcc, 0xb6, 0x83, 0xf3, 0xaa, 0x06,
    0x6f, 0xb5, 0xe4, 0x30, 0x0a, 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x03, 0x02, 0x30,
    0x16, 0x31, 0x14, 0x30, 0x12, 0x06, 0x03, 0x55, 0x04, 0x03, 0x0c, 0x0b, 0x43, 0x6f, 0x6e, 0x66,
    0x6f, 0x72, 0x6d, 0x61, 0x6e, 0x63, 0x65, 0x30, 0x20, 0x17, 0x0d, 0x32, 0x36, 0x31, 0x32, 0x31,
    0x38, 0x31, 0x35, 0x32, 0x38, 0x32, 0x35, 0x5a, 0x18, 0x0f, 0x32, 0x31, 0x32, 0x36, 0x31, 0x31,
    0x32, 0x34, 0x31, 0x35, 0x32, 0x38, 0x32, 0x35, 0x5a, 0x30, 0x16, 0x31, 0x14, 0x30, 0x12, 0x06,
    0x03, 0x55, 0x04, 0x03, 0x0c, 0x0b, 0x43, 0x6f, 0x6e, 0x66, 0x6f, 0x72, 0x6d, 0x61, 0x6e, 0x63,
    0x65, 0x30, 0x59, 0x30, 0x13, 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01, 0x06, 0x08,
    0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07, 0x03, 0x42, 0x00, 0x04, 0xaa, 0x6f, 0x0b, 0x55,
    0xd5, 0xbe, 0x12, 0x34, 0x61, 0x7d, 0x02, 0xa5, 0x05, 0xfa, 0x12, 0x96, 0x5e, 0x32, 0x17, 0xe5,
    0xab, 0x0c, 0x1d, 0xea, 0xbd, 0xca, 0xb5, 0x78, 0x00, 0x38, 0x1f, 0xdc, 0xe1, 0xc0, 0xbe, 0x17,
    0x1c, 0x17, 0x24, 0x47, 0x90, 0xad, 0xba, 0x52, 0xad, 0x35, 0x95, 0x82, 0x18, 0x1c, 0xe8, 0x11,
    0x16, 0xb4, 0xbf, 0xcc, 0x9f, 0x32, 0xcd, 0xbd, 0x34, 0x9e, 0xbe, 0x71, 0xa3, 0x53, 0x30, 0x51,
    0x30, 0x1d, 0x06, 0x03, 0x55, 0x1d, 0x0e, 0x04, 0x16, 0x04, 0x14, 0x7e, 0xaa, 0xb1, 0x07, 0x12,
    0x53, 0xaa, 0x79, 0xa2, 0xa5, 0x91, 0x64, 0x25, 0x48, 0x5f, 0x09, 0xb8, 0x7a, 0xcc, 0xcd, 0x30,
    0x1f, 0x06, 0x03, 0x55, 0x1d, 0x23, 0x04, 0x18, 0x30, 0x16, 0x80, 0x14, 0x7e, 0xaa, 0xb1, 0x07,
    0x12, 0x53, 0xaa, 0x79, 0xa2, 0xa5, 0x91, 0x64, 0x25, 0x48, 0x5f, 0x09, 0xb8, 0x7a, 0xcc, 0xcd,
    0x30, 0x0f, 0x06, 0x03, 0x55, 0x1d, 0x13, 0x01, 0x01, 0xff, 0x04, 0x05, 0x30, 0x03, 0x01, 0x01,
    0xff, 0x30, 0x0a, 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x04, 0x03, 0x02, 0x03, 0x48, 0x00,
    0x30, 0x45, 0x02, 0x20, 0x34, 0x67, 0xa6, 0x86, 0x02, 0x18, 0x9f, 0x4a, 0xfc, 0x93, 0x2c, 0xe9,
    0xde, 0xd9, 0x74, 0x40, 0x12, 0x36, 0x3e, 0x90, 0x16, 0x52, 0x8c, 0x27, 0xf6, 0xaf, 0x0e, 0xd9,
    0x1b, 0xbe, 0xb7, 0x41, 0x02, 0x21, 0x00, 0xc6, 0x45, 0xbf, 0x50, 0x2c, 0x8c, 0xc2, 0x4a, 0xfc,
    0xf2, 0x55, 0x7b, 0xdb, 0xfb, 0x7c, 0x5d, 0x1f, 0x5c, 0x1f, 0x55, 0x9a, 0x6b, 0x28, 0xd0, 0xb5,
    0x61, 0xad, 0xdf, 0xe4, 0x2b, 0xef, 0x47
};

/* State that a test case carries from one step to the next. */
static CK_SLOT_ID slots[64];
static CK_ULONG slot_count, mechanism_count;
static CK_MECHANISM_TYPE mechanism_list[256];
static CK_SESSION_HANDLE s;
static CK_OBJECT_HANDLE found[64];
static CK_ULONG found_count;
static CK_OBJECT_CLASS public_class = CKO_PUBLIC_KEY, private_class = CKO_PRIVATE_KEY,
                       certificate_class = CKO_CERTIFICATE;
static CK_BYTE modulus[1024], exponent[1024], text[] = "to be signed", signature[256], value[2048];
static CK_ULONG signature_size, value_size;

static CK_RV initialize(void)
{
    return f->C_Initialize(NULL);
}

static CK_RV get_info(void)
{
    CK_INFO info;
    return f->C_GetInfo(&info);
}

static CK_RV count_slots(void)
{
    return f->C_GetSlotList(CK_TRUE, NULL, &slot_count);
}

static CK_RV list_slots(void)
{
    const CK_RV rv = f->C_GetSlotList(CK_TRUE, slots, &slot_count);
    for (CK_ULONG i = 0; rv == CKR_OK && i < slot_count; i++) {
        if (slots[i] == slot) {
            return CKR_OK;
        }
    }
    return rv == CKR_OK ? CKR_SLOT_ID_INVALID : rv;
}

static CK_RV get_slot_info(void)
{
    CK_SLOT_INFO info;
    const CK_RV rv = f->C_GetSlotInfo(slot, &info);
    return rv == CKR_OK && (info.flags & CKF_TOKEN_PRESENT) == 0 ? CKR_TOKEN_NOT_PRESENT : rv;
}

static CK_RV get_token_info(void)
{
    CK_TOKEN_INFO info;
    const CK_FLAGS flags =
        CKF_RNG | CKF_LOGIN_REQUIRED | CKF_USER_PIN_INITIALIZED | CKF_TOKEN_INITIALIZED;
    const CK_RV rv = f->C_GetTokenInfo(slot, &info);
    return rv == CKR_OK && (info.flags & flags) != flags ? CKR_TOKEN_NOT_RECOGNIZED : rv;
}

static CK_RV count_mechanisms(void)
{
    return f->C_GetMechanismList(slot, NULL, &mechanism_count);
}

static CK_RV list_mechanisms(void)
{
    return f->C_GetMechanismList(slot, mechanism_list, &mechanism_count);
}

/* Checks that the mechanism is listed and has these flags. */
static CK_RV mechanism_does(CK_MECHANISM_TYPE type, CK_FLAGS flags)
{
    CK_MECHANISM_INFO info;
    CK_ULONG i = 0;
    while (i < mechanism_count && mechanism_list[i] != type) {
        i++;
    }
    const CK_RV rv =
        i < mechanism_count ? f->C_GetMechanismInfo(slot, type, &info) : CKR_MECHANISM_INVALID;
    return rv == CKR_OK && (info.flags & flags) != flags ? CKR_FUNCTION_NOT_SUPPORTED : rv;
}

static CK_RV get_info_of_sha512(void)
{
    return mechanism_does(CKM_SHA512, CKF_DIGEST);
}

static CK_RV get_info_of_key_pair_gen(void)
{
    return mechanism_does(CKM_RSA_PKCS_KEY_PAIR_GEN, CKF_GENERATE_KEY_PAIR);
}

static CK_RV get_info_of_rsa(void)
{
    return mechanism_does(CKM_RSA_PKCS, CKF_ENCRYPT | CKF_DECRYPT | CKF_SIGN | CKF_VERIFY);
}

static CK_RV open_read_only(void)
{
    return conf_open(0, &s);
}

static CK_RV open_read_write(void)
{
    return conf_open(CKF_RW_SESSION, &s);
}

static CK_RV login(void)
{
    return conf_login(s);
}

static CK_RV logout(void)
{
    return f->C_Logout(s);
}

static CK_RV find_init_token(void)
{
    CK_ATTRIBUTE list[] = { { CKA_TOKEN, &yes, 1 } };
    return f->C_FindObjectsInit(s, list, 1);
}

static CK_RV find_init_public(void)
{
    CK_ATTRIBUTE list[] = { { CKA_TOKEN, &yes, 1 },
                            CONF_LABEL("testrsa-pub"),
                            { CKA_CLASS, &public_class, sizeof(public_class) } };
    return f->C_FindObjectsInit(s, list, 3);
}

static CK_RV find_init_private(void)
{
    CK_ATTRIBUTE list[] = { { CKA_TOKEN, &yes, 1 },
                            CONF_LABEL("testrsa-pri"),
                            { CKA_CLASS, &private_class, sizeof(private_class) } };
    return f->C_FindObjectsInit(s, list, 3);
}

static CK_RV find_one(void)
{
    const CK_RV rv = f->C_FindObjects(s, found, 1, &found_count);
    return rv == CKR_OK && found_count != 1 ? CKR_OBJECT_HANDLE_INVALID : rv;
}

static CK_RV find_all(void)
{
    return f->C_FindObjects(s, found, 64, &found_count);
}

static CK_RV find_final(void)
{
    return f->C_FindObjectsFinal(s);
}

static CK_RV get_modulus_and_exponent(void)
{
    CK_ATTRIBUTE list[] = { { CKA_MODULUS, modulus, sizeof(modulus) },
                            { CKA_PUBLIC_EXPONENT, exponent, sizeof(exponent) } };
    const CK_RV rv = f->C_GetAttributeValue(s, found[0], list, 2);
    return rv == CKR_OK && (list[0].ulValueLen != 256 || list[1].ulValueLen != 3)
               ? CKR_ATTRIBUTE_VALUE_INVALID
               : rv;
}

static CK_RV sign_init(void)
{
    CK_MECHANISM m = { CKM_SHA256_RSA_PKCS, NULL, 0 };
    return f->C_SignInit(s, &m, found[0]);
}

static CK_RV sign(void)
{
    signature_size = sizeof(signature);
    return f->C_Sign(s, text, sizeof(text), signature, &signature_size);
}

/* Moves the first certificate among the search results to found[0], for the following steps. */
static CK_RV get_class(void)
{
    for (CK_ULONG i = 0; i < found_count; i++) {
        CK_OBJECT_CLASS is = 0;
        CK_ATTRIBUTE a = { CKA_CLASS, &is, sizeof(is) };
        if (f->C_GetAttributeValue(s, found[i], &a, 1) == CKR_OK && is == CKO_CERTIFICATE) {
            found[0] = found[i];
            return CKR_OK;
        }
    }
    return CKR_OBJECT_HANDLE_INVALID;
}

static CK_RV get_label(void)
{
    CK_BYTE label[64];
    CK_ATTRIBUTE a = { CKA_LABEL, NULL, 0 };
    const CK_RV rv = f->C_GetAttributeValue(s, found[0], &a, 1);
    a.pValue = label;
    return rv == CKR_OK && a.ulValueLen <= sizeof(label)
               ? f->C_GetAttributeValue(s, found[0], &a, 1)
               : rv;
}

static CK_RV get_length(void)
{
    CK_ATTRIBUTE a = { CKA_VALUE, NULL, 0 };
    const CK_RV rv = f->C_GetAttributeValue(s, found[0], &a, 1);
    value_size = a.ulValueLen;
    return rv == CKR_OK && value_size != sizeof(certificate) ? CKR_ATTRIBUTE_VALUE_INVALID : rv;
}

static CK_RV get_value(void)
{
    CK_ATTRIBUTE a = { CKA_VALUE, value, value_size };
    const CK_RV rv = f->C_GetAttributeValue(s, found[0], &a, 1);
    return rv == CKR_OK && memcmp(value, certificate, sizeof(certificate)) != 0
               ? CKR_ATTRIBUTE_VALUE_INVALID
               : rv;
}

static CK_RV close_session(void)
{
    return f->C_CloseSession(s);
}

static CK_RV close_all_sessions(void)
{
    return f->C_CloseAllSessions(slot);
}

static CK_RV finalize(void)
{
    return f->C_Finalize(NULL);
}

#define STEP(call)                                                                                 \
    {                                                                                              \
#call, call                                                                                \
    }
struct step {
    const char *name;
    CK_RV (*call)(void);
};
#define BEGIN STEP(initialize), STEP(get_info), STEP(count_slots), STEP(list_slots)
#define END STEP(close_session), STEP(close_all_sessions), STEP(finalize)
static const struct step baseline[] = { BEGIN,
                                        STEP(get_slot_info),
                                        STEP(get_token_info),
                                        STEP(open_read_only),
                                        STEP(find_init_token),
                                        STEP(find_one),
                                        STEP(find_final),
                                        END };
static const struct step extended[] = { BEGIN,
                                        STEP(get_slot_info),
                                        STEP(get_token_info),
                                        STEP(count_mechanisms),
                                        STEP(list_mechanisms),
                                        STEP(get_info_of_sha512),
                                        STEP(get_info_of_key_pair_gen),
                                        STEP(get_info_of_rsa),
                                        STEP(open_read_write),
                                        STEP(login),
                                        STEP(find_init_token),
                                        STEP(find_one),
                                        STEP(find_final),
                                        STEP(logout),
                                        END };
static const struct step authentication[] = { BEGIN,
                                              STEP(open_read_write),
                                              STEP(login),
                                              STEP(find_init_public),
                                              STEP(find_one),
                                              STEP(find_final),
                                              STEP(get_modulus_and_exponent),
                                              STEP(find_init_private),
                                              STEP(find_one),
                                              STEP(find_final),
                                              STEP(sign_init),
                                              STEP(sign),
                                              STEP(logout),
                                              END };
static const struct step certificates[] = {
    BEGIN,           STEP(open_read_only), STEP(find_init_token), STEP(find_all),   STEP(get_class),
    STEP(get_label), STEP(get_length),     STEP(get_value),       STEP(find_final), END
};

static void run(const char *name, const struct step *steps, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        want_of(CKR_OK, steps[i].call(), steps[i].name, name);
    }
}
#define RUN(name, steps) run(name, steps, sizeof(steps) / sizeof((steps)[0]))

/* -- token setup and cleanup -- */

static CK_RV fill(void)
{
    CK_OBJECT_HANDLE made[2];
    static CK_BYTE subject[] = { 0x30, 0x16, 0x31, 0x14, 0x30, 0x12, 0x06, 0x03,
                                 0x55, 0x04, 0x03, 0x0c, 0x0b, 'C',  'o',  'n',
                                 'f',  'o',  'r',  'm',  'a',  'n',  'c',  'e' };
    CK_ULONG bits = 2048;
    CK_CERTIFICATE_TYPE x509 = CKC_X_509;
    CK_MECHANISM m = { CKM_RSA_PKCS_KEY_PAIR_GEN, NULL, 0 };
    CK_ATTRIBUTE public_list[] = { { CKA_TOKEN, &yes, 1 },
                                   CONF_LABEL("testrsa-pub"),
                                   { CKA_MODULUS_BITS, &bits, sizeof(bits) },
                                   { CKA_PRIVATE, &no, 1 } };
    CK_ATTRIBUTE private_list[] = { { CKA_TOKEN, &yes, 1 }, CONF_LABEL("testrsa-pri") };
    CK_ATTRIBUTE list[] = { { CKA_CLASS, &certificate_class, sizeof(certificate_class) },
                            { CKA_CERTIFICATE_TYPE, &x509, sizeof(x509) },
                            { CKA_TOKEN, &yes, 1 },
                            { CKA_PRIVATE, &no, 1 },
                            { CKA_SUBJECT, subject, sizeof(subject) },
                            { CKA_VALUE, certificate, sizeof(certificate) } };
    CK_RV rv = conf_login(session);
    rv =
        rv == CKR_OK || rv == CKR_USER_ALREADY_LOGGED_IN
            ? f->C_GenerateKeyPair(session, &m, public_list, 4, private_list, 2, &made[0], &made[1])
            : rv;
    return rv == CKR_OK ? f->C_CreateObject(session, list, 6, made) : rv;
}

static CK_RV search(CK_RV (*init)(void), CK_RV (*find)(void))
{
    CK_RV rv = init();
    rv = rv == CKR_OK ? find() : rv;
    return rv == CKR_OK ? find_final() : rv;
}

static void clear(void)
{
    CK_MECHANISM m = { CKM_SHA256_RSA_PKCS, NULL, 0 };
    want(CKR_OK, f->C_Initialize(NULL), "C_Initialize");
    want(CKR_OK, conf_open(CKF_RW_SESSION, &session), "a session");
    want(CKR_OK, conf_login(session), "a login");
    s = session;
    want(CKR_OK, search(find_init_public, find_one), "the public key");
    (void)f->C_VerifyInit(session, &m, found[0]);
    want(CKR_OK, f->C_Verify(session, text, sizeof(text), signature, signature_size),
         "verifies what AUTH-M-1-31 signed");
    want(CKR_OK, f->C_DestroyObject(session, found[0]), "the public key is destroyed");
    want(CKR_OK, search(find_init_private, find_one), "the private key");
    want(CKR_OK, f->C_DestroyObject(session, found[0]), "a test object is destroyed");
    want(CKR_OK, search(find_init_token, find_all), "objects of the token");
    want(CKR_OK, get_class(), "the certificate");
    want(CKR_OK, f->C_DestroyObject(session, found[0]), "a test object is destroyed");
}

void conf_oasis(void)
{
    want(CKR_OK, fill(), "a token with a key pair and a certificate");
    want(CKR_OK, f->C_Finalize(NULL), "the module is finalized before the test cases");
    RUN("BL-M-1-31", baseline);
    RUN("EXT-M-1-31", extended);
    RUN("AUTH-M-1-31", authentication);
    RUN("CERT-M-1-31", certificates);
    clear();
}
