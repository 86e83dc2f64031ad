/* SPDX-License-Identifier: Apache-2.0 */
/* Tests many threads on one login, with separate sessions and with a shared one. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "tests/conformance/conformance.h"
#include "tests/conformance/system.h"

#define THREADS 16
#define ROUNDS 40

static atomic_int failures;
static CK_OBJECT_HANDLE shared_key, its_public;

static void make_shared(void)
{
    want(CKR_OK, conf_token_pair("shared", &its_public, &shared_key), "a key pair of the token");
}

static void drop_shared(void)
{
    want(CKR_OK, f->C_DestroyObject(session, shared_key), "the shared private key is destroyed");
    want(CKR_OK, f->C_DestroyObject(session, its_public), "the shared public key is destroyed");
}

static void note(CK_RV rv)
{
    if (rv != CKR_OK) {
        failures++;
    }
}

/* Searches for the shared private key, and counts a failure if it is not found. */
static void find_key(CK_SESSION_HANDLE s)
{
    CK_OBJECT_CLASS class_private = CKO_PRIVATE_KEY;
    CK_ATTRIBUTE list[] = { { CKA_CLASS, &class_private, sizeof(class_private) },
                            { CKA_TOKEN, &yes, 1 },
                            CONF_LABEL("shared") };
    CK_OBJECT_HANDLE found = 0;
    CK_ULONG n = 0;
    note(f->C_FindObjectsInit(s, list, 3));
    note(f->C_FindObjects(s, &found, 1, &n));
    note(f->C_FindObjectsFinal(s));
    failures += n != 1 || found != shared_key;
}

/* Thread that repeatedly opens a session, signs, verifies, digests, searches and closes it. */
static void *own_session(void *ignored)
{
    CK_SESSION_HANDLE s = 0;
    CK_BYTE data[32] = { 0 }, out[256];
    CK_MECHANISM ec = { CKM_ECDSA, NULL, 0 }, sha = { CKM_SHA256, NULL, 0 };
    for (int i = 0; i < ROUNDS; i++) {
        CK_ULONG size = sizeof(out), n = 0;
        note(conf_open(0, &s));
        note(f->C_SignInit(s, &ec, keys.ec_private));
        note(f->C_Sign(s, data, 32, out, &size));
        note(f->C_VerifyInit(s, &ec, keys.ec_public));
        note(f->C_Verify(s, data, 32, out, size));
        note(f->C_DigestInit(s, &sha));
        note(f->C_Digest(s, out, size, data, &(CK_ULONG){ 32 }));
        find_key(s);
        note(f->C_GetSlotList(CK_TRUE, NULL, &n));
        note(f->C_GenerateRandom(s, data, 32));
        note(f->C_CloseSession(s));
    }
    return ignored;
}

/* Thread that shares one session with all others; the module must serialize their calls. */
static void *shared_session(void *at)
{
    CK_SESSION_INFO info;
    CK_BYTE label[32];
    const CK_SESSION_HANDLE s = *(CK_SESSION_HANDLE *)at;
    for (int i = 0; i < ROUNDS; i++) {
        CK_ATTRIBUTE a = { CKA_LABEL, label, sizeof(label) };
        note(f->C_GetAttributeValue(s, keys.data, &a, 1));
        note(f->C_GetSessionInfo(s, &info));
        note(f->C_GenerateRandom(s, label, sizeof(label)));
    }
    return NULL;
}

static void together(void *(*run)(void *), void *argument, const char *name)
{
    pthread_t threads[THREADS];
    unsigned started = 0;
    failures = 0;
    while (started < THREADS && pthread_create(&threads[started], NULL, run, argument) == 0) {
        started++;
    }
    for (unsigned i = 0; i < started; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    check(started == THREADS && failures == 0, name);
}

void conf_stress(void)
{
    CK_SESSION_HANDLE s = 0;
#ifndef __SANITIZE_THREAD__ /* ThreadSanitizer starts a thread of its own */
    check(system_thread_count() == 1, "the module started no thread");
#endif
    make_shared();
    together(own_session, NULL, "sixteen threads with sessions of their own");
    want(CKR_OK, conf_open(0, &s), "a session for all");
    drop_shared();
    together(shared_session, &s, "sixteen threads on one session");
    want(CKR_OK, f->C_CloseSession(s), "the shared session closes");
}

void conf_among_threads(void (*run)(void))
{
    pthread_t threads[4];
    unsigned started = 0;
    make_shared();
    failures = 0;
    while (started < 4 && pthread_create(&threads[started], NULL, own_session, NULL) == 0) {
        started++;
    }
    run();
    for (unsigned i = 0; i < started; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    check(failures == 0, "its threads notice nothing");
    drop_shared();
}

/* -- C_Finalize during other calls -- */

static void *until_the_end(void *ignored)
{
    CK_RV rv = CKR_OK;
    CK_BYTE data[32];
    while (rv == CKR_OK) {
        CK_SESSION_HANDLE s = 0;
        rv = conf_open(0, &s);
        rv = rv == CKR_OK ? f->C_GenerateRandom(s, data, 32) : rv;
        rv = rv == CKR_OK ? f->C_CloseSession(s) : rv;
    }
    if (rv != CKR_CRYPTOKI_NOT_INITIALIZED) {
        failures++;
    }
    return ignored;
}

void conf_end(void)
{
    pthread_t threads[8];
    unsigned started = 0;
    CK_SLOT_ID event = 0;
    failures = 0;
    while (started < 8 && pthread_create(&threads[started], NULL, until_the_end, NULL) == 0) {
        started++;
    }
    (void)usleep(200000);
    want(CKR_OK, f->C_Finalize(NULL), "C_Finalize among calls");
    for (unsigned i = 0; i < started; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    check(started == 8 && failures == 0,
          "concurrent calls succeed or report an uninitialized module");
    want(CKR_CRYPTOKI_NOT_INITIALIZED, f->C_WaitForSlotEvent(CKF_DONT_BLOCK, &event, NULL),
         "the module is uninitialized after C_Finalize");
    want(CKR_OK, f->C_Initialize(NULL), "C_Initialize once more");
    want(CKR_OK, conf_open(CKF_RW_SESSION, &session), "a session");
}
