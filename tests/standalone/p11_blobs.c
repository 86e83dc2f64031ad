/* SPDX-License-Identifier: Apache-2.0 */
/* p11_blobs MODULE PIN_FILE: tests the CA_ functions for tests/e2e/sks/sks_blobs.sh, whose second
 * and third keyrings share a domain. */
#include <dlfcn.h>
#include <p11-kit/pkcs11.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/include/ringkeep_pkcs11.h"

#define CA(name) ((__typeof__(CA_##name) *)dlsym(module, "CA_" #name))
#define MESSAGES 300u

struct blob {
    CK_ULONG size;
    CK_BYTE data[65536];
};
static void *module;
static CK_FUNCTION_LIST *p;
static CK_SESSION_HANDLE session, read_only, target;
static CK_OBJECT_HANDLE objects[3]; /* a stored pair, public key first, and a session secret */
static CK_MECHANISM ecdsa = { CKM_ECDSA, NULL, 0 };
static CK_BYTE words[3][9] = { "first-pw", "secondpw", "third-pw" };
static CK_BYTE *secrets[] = { words[0], words[1], words[2] };
static CK_ULONG sizes[] = { 8, 8, 8 };
static struct blob plain, other;

static void is(const char *what, CK_ULONG got, CK_ULONG wanted)
{
    if (got != wanted) {
        printf("not ok %s: 0x%lx, not 0x%lx\n", what, got, wanted);
        exit(1);
    }
    printf("ok %s\n", what);
}

static CK_RV extract(CK_ULONG count, CK_BBOOL destroy, struct blob *b)
{
    b->size = sizeof b->data;
    return CA(SIMExtract)(session, count, objects, 0, 0, 0, NULL, NULL, destroy, &b->size, b->data);
}

static CK_RV insert(CK_SESSION_HANDLE s, struct blob *b, CK_ULONG count)
{
    return CA(SIMInsert)(s, 0, 0, NULL, NULL, b->size, b->data, &count, objects);
}

static CK_ULONG stored(void)
{
    CK_BBOOL yes = CK_TRUE;
    CK_ATTRIBUTE list[] = { { CKA_TOKEN, &yes, 1 }, { CKA_LOCAL, &yes, 1 } };
    CK_OBJECT_HANDLE found[8];
    CK_ULONG count = 99;
    (void)p->C_FindObjectsInit(session, list, 2);
    (void)p->C_FindObjects(session, found, 8, &count);
    (void)p->C_FindObjectsFinal(session);
    return count;
}

/* A checksum of every standard attribute. */
static CK_ULONG attributes(CK_SESSION_HANDLE s, CK_OBJECT_HANDLE object)
{
    CK_ULONG sum = 0;
    for (CK_ATTRIBUTE_TYPE type = 0; type < 0x220; type++) {
        CK_BYTE value[512];
        CK_ATTRIBUTE a = { type, value, sizeof value };
        const CK_RV rv = p->C_GetAttributeValue(s, object, &a, 1);
        for (CK_ULONG i = 0; rv == CKR_OK && i < a.ulValueLen; i++) {
            sum = sum * 1000003 + type + value[i];
        }
    }
    return sum;
}

/* Signs different messages, and verifies some with the stored public key. */
static CK_RV sign(struct blob *b, CK_ULONG m, CK_ULONG count, CK_ULONG capacity)
{
    static CK_BYTE digest[MESSAGES][32], signature[MESSAGES][80];
    CK_BYTE *in[MESSAGES], *out[MESSAGES];
    CK_ULONG in_size[MESSAGES], out_size[MESSAGES];
    for (CK_ULONG i = 0; i < MESSAGES; i++) {
        memcpy(digest[i], &i, sizeof i);
        digest[i][31] = 1;
        in[i] = digest[i];
        in_size[i] = 32;
        out[i] = memset(signature[i], 0, sizeof signature[i]);
        out_size[i] = capacity;
    }
    CK_RV rv = CA(SIMMultiSign)(read_only, &ecdsa, m, m > 0, sizes, secrets + 1, b->size, b->data,
                                count, in_size, in, out_size, out);
    for (CK_ULONG i = 0; rv == CKR_OK && i < count; i += 23) {
        rv = p->C_VerifyInit(session, &ecdsa, objects[0]);
        rv = rv == CKR_OK ? p->C_Verify(session, in[i], 32, out[i], out_size[i]) : rv;
    }
    return rv;
}

static void generate(void)
{
    CK_BYTE p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
    CK_BBOOL yes = CK_TRUE, no = CK_FALSE;
    CK_ULONG length = 32;
    CK_MECHANISM ec = { CKM_EC_KEY_PAIR_GEN, NULL, 0 }, aes = { CKM_AES_KEY_GEN, NULL, 0 };
    CK_ATTRIBUTE public[] = { { CKA_TOKEN, &yes, 1 }, { CKA_EC_PARAMS, p256, sizeof p256 } };
    CK_ATTRIBUTE private[] = { { CKA_TOKEN, &yes, 1 }, { CKA_EXTRACTABLE, &no, 1 } };
    CK_ATTRIBUTE secret = { CKA_VALUE_LEN, &length, sizeof length };
    is("a non-extractable key pair is generated",
       p->C_GenerateKeyPair(session, &ec, public, 2, private, 2, &objects[0], &objects[1]), CKR_OK);
    is("a session key is generated", p->C_GenerateKey(session, &aes, &secret, 1, &objects[2]),
       CKR_OK);
}

static void round_trip(void)
{
    CK_ULONG before[3], size = 0, small = 10, count = 0;
    for (unsigned i = 0; i < 3; i++) {
        before[i] = attributes(session, objects[i]);
    }
    is("CA_SIMExtract answers a size query for all objects",
       CA(SIMExtract)(session, 0, NULL, 0, 0, 0, NULL, NULL, CK_TRUE, &size, NULL), CKR_OK);
    is("CA_SIMExtract refuses a short buffer",
       CA(SIMExtract)(session, 3, objects, 0, 0, 0, NULL, NULL, CK_TRUE, &small, other.data),
       CKR_BUFFER_TOO_SMALL);
    is("a size query or a short buffer destroys no object", stored(), 2);
    is("CA_SIMExtract extracts three objects", extract(3, CK_TRUE, &other), CKR_OK);
    is("the blob has the size that the query returned", other.size, size);
    is("CA_SIMInsert answers a count query",
       CA(SIMInsert)(session, 0, 0, NULL, NULL, size, other.data, &count, NULL), CKR_OK);
    is("the count query reports three objects", count, 3);
    is("CA_SIMInsert refuses a short list", insert(session, &other, 2), CKR_BUFFER_TOO_SMALL);
    is("a read-only session cannot insert", insert(read_only, &other, 3), CKR_SESSION_READ_ONLY);
    is("a count query or a refused insert stores nothing", stored(), 0);
    is("CA_SIMInsert inserts three objects", insert(session, &other, 3), CKR_OK);
    is("CA_SIMInsert stores only the token objects", stored(), 2);
    for (unsigned i = 0; i < 3; i++) {
        CK_OBJECT_HANDLE copy = 0;
        is("an inserted object keeps its attributes", attributes(session, objects[i]), before[i]);
        is("CA_CloneObject succeeds", CA(CloneObject)(target, session, 0, objects[i], &copy),
           CKR_OK);
        is("a clone has the original's attributes", attributes(target, copy), before[i]);
    }
    is("a blob of two keys does not sign", sign(&other, 0, 1, 80), CKR_KEY_HANDLE_INVALID);
}

static void signing(void)
{
    is("a pair is extracted", extract(2, CK_FALSE, &plain), CKR_OK);
    is("CA_SIMMultiSign signs 300 messages", sign(&plain, 0, MESSAGES, 80), CKR_OK);
    is("short signature buffers are refused", sign(&plain, 0, 2, 63), CKR_BUFFER_TOO_SMALL);
    is("an unprotected blob refuses a password", sign(&plain, 1, 1, 80), CKR_PIN_INCORRECT);
    other.size = sizeof other.data;
    is("a blob that needs two of three passwords is extracted",
       CA(SIMExtract)(session, 2, objects, 3, 2, 1, sizes, secrets, CK_FALSE, &other.size,
                      other.data),
       CKR_OK);
    is("a 2-of-3 blob does not sign without passwords", sign(&other, 0, 1, 80), CKR_PIN_INCORRECT);
    is("a 2-of-3 blob does not sign with one password", sign(&other, 1, 1, 80), CKR_PIN_INCORRECT);
    is("a 2-of-3 blob signs with two passwords", sign(&other, 2, 3, 80), CKR_OK);
    is("CA_SMKRollover(1) starts a rollover", CA(SMKRollover)(session, 1), CKR_OK);
    is("an old blob still signs during a rollover", sign(&plain, 0, 8, 80), CKR_OK);
    is("a key pair is extracted during a rollover", extract(2, CK_FALSE, &other), CKR_OK);
    is("CA_SMKRollover(0) ends the rollover", CA(SMKRollover)(session, 0), CKR_OK);
    is("a finished rollover voids old blobs", sign(&plain, 0, 1, 80), CKR_WRAPPED_KEY_INVALID);
    is("a blob extracted during a rollover signs after it", sign(&other, 0, 1, 80), CKR_OK);
    is("a rollover cannot end twice", CA(SMKRollover)(session, 0), CKR_OPERATION_NOT_INITIALIZED);
}

/* The script has given the LCO and the CU the same password. */
static void roles(CK_BYTE *pin, CK_ULONG size)
{
    is("C_Logout succeeds", p->C_Logout(session), CKR_OK);
    is("a blob needs a login", sign(&other, 0, 1, 80), CKR_USER_NOT_LOGGED_IN);
    is("the CU logs in", p->C_Login(session, CKU_CRYPTO_USER, pin, size), CKR_OK);
    is("the CU signs with a blob", sign(&other, 0, 1, 80), CKR_OK);
    is("the CU cannot insert a blob", insert(session, &other, 2), CKR_USER_NOT_LOGGED_IN);
    is("the CU cannot extract keys", extract(2, CK_FALSE, &plain), CKR_USER_NOT_LOGGED_IN);
    is("C_Logout succeeds", p->C_Logout(session), CKR_OK);
    is("the LCO logs in", p->C_Login(session, CKU_LIMITED_CRYPTO_OFFICER, pin, size), CKR_OK);
    is("the LCO extracts keys", extract(2, CK_FALSE, &plain), CKR_OK);
    is("the LCO cannot start a rollover", CA(SMKRollover)(session, 1), CKR_USER_NOT_LOGGED_IN);
}

static int by_number(const void *a, const void *b)
{
    return *(const CK_SLOT_ID *)a < *(const CK_SLOT_ID *)b ? -1 : 1;
}

int main(int argc, char **argv)
{
    const CK_FLAGS rw = CKF_SERIAL_SESSION | CKF_RW_SESSION;
    CK_SLOT_ID slots[3];
    CK_ULONG count = 3;
    CK_BYTE pin[256];
    module = argc == 3 ? dlopen(argv[1], RTLD_NOW) : NULL;
    FILE *f = module != NULL ? fopen(argv[2], "r") : NULL;
    if (f == NULL) {
        return 2;
    }
    const CK_ULONG size = fread(pin, 1, sizeof pin, f);
    (void)fclose(f);
    is("CA_GetFunctionList is not exported", dlsym(module, "CA_GetFunctionList") == NULL, 1);
    is("the module loads", ((CK_C_GetFunctionList)dlsym(module, "C_GetFunctionList"))(&p), CKR_OK);
    is("C_Initialize succeeds", p->C_Initialize(NULL), CKR_OK);
    is("there are three slots", p->C_GetSlotList(CK_TRUE, slots, &count) == CKR_OK ? count : 0, 3);
    qsort(slots, 3, sizeof slots[0], by_number);
    is("sessions open",
       p->C_OpenSession(slots[1], rw, NULL, NULL, &session) |
           p->C_OpenSession(slots[1], CKF_SERIAL_SESSION, NULL, NULL, &read_only) |
           p->C_OpenSession(slots[2], rw, NULL, NULL, &target),
       CKR_OK);
    is("the user logs in to both keyrings",
       p->C_Login(session, CKU_USER, pin, size) | p->C_Login(target, CKU_USER, pin, size), CKR_OK);
    generate();
    round_trip();
    signing();
    roles(pin, size);
    return p->C_Finalize(NULL) == CKR_OK ? 0 : 1;
}
