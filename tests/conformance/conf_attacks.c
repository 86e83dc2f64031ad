/* SPDX-License-Identifier: Apache-2.0 */
/* Attack catalog rows that target the module: guessed or stale handles (54), and exceeding every
 * limit (76). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/conformance/conformance.h"

#define GUESSES 1000000
#define OBJECTS 300
#define TOO_MANY 70000

/* Returns the next handle of a fixed sequence (splitmix64), so that failures are reproducible. */
static CK_ULONG guess(unsigned long long *state)
{
    unsigned long long z = (*state += 0x9e3779b97f4a7c15ull);
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ull;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebull;
    return (CK_ULONG)(z ^ (z >> 31)) | (CK_ULONG)1 << (4 * sizeof(CK_ULONG) + 8);
}

static void guessed(void)
{
    unsigned long long state = 1;
    unsigned long wrong = 0;
    CK_SESSION_INFO info;
    CK_ULONG size = 0;
    for (int i = 0; i < GUESSES; i++) {
        wrong += f->C_GetSessionInfo(guess(&state), &info) != CKR_SESSION_HANDLE_INVALID;
    }
    check(wrong == 0, "row 54: a million guessed session handles are invalid");
    for (int i = 0; i < OBJECTS; i++) {
        wrong += f->C_GetObjectSize(session, guess(&state), &size) != CKR_OBJECT_HANDLE_INVALID;
    }
    check(wrong == 0, "row 54: guessed object handles are invalid");
}

static void stale(void)
{
    CK_SESSION_HANDLE s = 0;
    CK_OBJECT_HANDLE o = 0;
    CK_ULONG size = 0;
    const CK_SESSION_HANDLE first = session;
    want(CKR_OK, conf_open(CKF_RW_SESSION, &s), "row 54: a session opens");
    session = s;
    want(CKR_OK, conf_data("stale", &no, &o), "row 54: a session object is created");
    session = first;
    want(CKR_OK, f->C_CloseSession(s), "row 54: the session closes");
    want(CKR_SESSION_HANDLE_INVALID, f->C_GetObjectSize(s, o, &size), "row 54: a stale session");
    want(CKR_OBJECT_HANDLE_INVALID, f->C_GetObjectSize(session, o, &size),
         "row 54: a stale object");
    want(CKR_OK, conf_open(CKF_RW_SESSION, &s), "row 54: the next session");
    want(CKR_SESSION_HANDLE_INVALID, f->C_CloseSession(s - 1),
         "row 54: a stale handle is not reused");
    want(CKR_OK, f->C_CloseSession(s), "row 54: the next session closes");
}

static void many_sessions(void)
{
    CK_SESSION_HANDLE *s = calloc(TOO_MANY, sizeof(*s));
    CK_ULONG open = 0;
    CK_RV rv = s == NULL ? CKR_HOST_MEMORY : CKR_OK;
    while (rv == CKR_OK && open < TOO_MANY) {
        rv = conf_open(0, &s[open]);
        open += rv == CKR_OK;
    }
    want(CKR_SESSION_COUNT, rv, "row 76: the number of sessions is limited");
    for (CK_ULONG i = 0; i < open; i++) {
        (void)f->C_CloseSession(s[i]);
    }
    free(s);
    want(CKR_OK, f->C_GetSessionInfo(session, &(CK_SESSION_INFO){ 0 }),
         "row 76: the first session still works");
}

static void many_attributes(void)
{
    const CK_ULONG count = GUESSES;
    CK_OBJECT_HANDLE o = 0;
    CK_OBJECT_CLASS class_data = CKO_DATA;
    CK_ATTRIBUTE *list = calloc(count, sizeof(*list));
    if (list == NULL) {
        check(false, "row 76: no memory");
        return;
    }
    for (CK_ULONG i = 0; i < count; i++) {
        list[i] = (CK_ATTRIBUTE){ CKA_CLASS, &class_data, sizeof(class_data) };
    }
    want(CKR_TEMPLATE_INCONSISTENT, f->C_CreateObject(session, list, count, &o),
         "row 76: a million attributes");
    const CK_RV rv = f->C_FindObjectsInit(session, list, count);
    want(CKR_OK, rv, "row 76: a search with a million attributes");
    want(CKR_OK, f->C_FindObjectsFinal(session), "row 76: the large search ends");
    free(list);
}

static void much_data(void)
{
    const CK_ULONG size = 1ul << 26;
    CK_BYTE *data = calloc(1, size);
    CK_ULONG out_size = 64;
    CK_BYTE out[64];
    CK_AES_CTR_PARAMS counter = { 16, { 0 } }; /* wraps around after 1 MiB */
    CK_MECHANISM ctr = { CKM_AES_CTR, &counter, sizeof(counter) }, rsa = { CKM_RSA_PKCS, NULL, 0 };
    if (data == NULL) {
        check(false, "row 76: no memory");
        return;
    }
    (void)f->C_EncryptInit(session, &ctr, keys.aes);
    out_size = size;
    want(CKR_DATA_LEN_RANGE, f->C_Encrypt(session, data, size, data, &out_size),
         "row 76: 64 MiB to encrypt");
    (void)f->C_SignInit(session, &rsa, keys.rsa_private);
    out_size = sizeof(out);
    want(CKR_BUFFER_TOO_SMALL, f->C_Sign(session, data, size, out, &out_size),
         "row 76: 64 MiB to sign into a short buffer");
    CK_BYTE signature[256];
    out_size = sizeof(signature);
    want(CKR_DATA_LEN_RANGE, f->C_Sign(session, data, size, signature, &out_size),
         "row 76: 64 MiB to sign");
    free(data);
}

void conf_attacks(void)
{
    guessed();
    stale();
    many_sessions();
    many_attributes();
    much_data();
}
