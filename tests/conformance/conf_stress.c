/* SPDX-License-Identifier: Apache-2.0 */
/* Tests many threads on one login, with separate sessions and with a shared one, and a fork. */
#include <dirent.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/conformance/conformance.h"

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

static unsigned count_threads(void)
{
    unsigned count = 0;
    DIR *tasks = opendir("/proc/self/task");
    for (struct dirent *e = tasks == NULL ? NULL : readdir(tasks); e != NULL; e = readdir(tasks)) {
        count += e->d_name[0] != '.';
    }
    if (tasks != NULL) {
        (void)closedir(tasks);
    }
    return count;
}

void conf_stress(void)
{
    CK_SESSION_HANDLE s = 0;
#ifndef __SANITIZE_THREAD__ /* ThreadSanitizer starts a thread of its own */
    check(count_threads() == 1, "the module started no thread");
#else
    (void)count_threads;
#endif
    make_shared();
    together(own_session, NULL, "sixteen threads with sessions of their own");
    want(CKR_OK, conf_open(0, &s), "a session for all");
    drop_shared();
    together(shared_session, &s, "sixteen threads on one session");
    want(CKR_OK, f->C_CloseSession(s), "the shared session closes");
}

/* -- fork --------------------------------------------------------------------------------- */

static int bits(CK_RV rv, CK_RV wanted, int bit)
{
    return rv == wanted ? 0 : bit;
}

/* Runs in the child, where the module must be uninitialized and then work after C_Initialize.
 * Returns one bit for each failed step. */
static int child(void)
{
    CK_SESSION_HANDLE s = 0;
    CK_SESSION_INFO info;
    CK_OBJECT_HANDLE o = 0;
    CK_BYTE data[32];
    int bad = bits(f->C_GetSessionInfo(session, &info), CKR_CRYPTOKI_NOT_INITIALIZED, 1);
    bad |= bits(f->C_Initialize(NULL), CKR_OK, 2);
    bad |= bits(f->C_GetSessionInfo(session, &info), CKR_SESSION_HANDLE_INVALID, 4);
    bad |= bits(conf_open(CKF_RW_SESSION, &s), CKR_OK, 8);
    bad |= bits(f->C_GenerateRandom(s, data, 32), CKR_OK, 16);
    bad |= bits(conf_login(s), CKR_OK, 32);
    session = s;
    bad |= bits(conf_aes(&o), CKR_OK, 64);
    bad |= bits(f->C_Finalize(NULL), CKR_OK, 128);
    return bad;
}

/* Forks while other threads are inside module calls. */
static void fork_among_threads(void)
{
    pthread_t threads[4];
    unsigned started = 0, bad = 0;
    failures = 0;
    while (started < 4 && pthread_create(&threads[started], NULL, own_session, NULL) == 0) {
        started++;
    }
    for (int i = 0; i < 5; i++) {
        int status = 0;
        const pid_t pid = fork();
        if (pid == 0) {
            (void)alarm(60); /* turns a hang into a failure */
            _exit(child());
        }
        bad += pid < 0 || waitpid(pid, &status, 0) != pid || status != 0;
        if (status != 0) {
            printf("# child %d ended with status 0x%x\n", i, (unsigned)status);
        }
    }
    for (unsigned i = 0; i < started; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    check(bad == 0, "children of a program with busy threads start clean");
    check(failures == 0, "its threads notice nothing");
}

void conf_fork(void)
{
    int status = 0;
    CK_SESSION_INFO info;
    CK_BYTE text[16] = { 0 };
    CK_ULONG size = 16;
    CK_MECHANISM m = { CKM_AES_ECB, NULL, 0 };
    want(CKR_OK, f->C_EncryptInit(session, &m, keys.aes), "the parent starts an encryption");
    const pid_t pid = fork();
    if (pid == 0) {
        _exit(child());
    }
    check(pid > 0 && waitpid(pid, &status, 0) == pid && WIFEXITED(status), "the child exits");
    check(WEXITSTATUS(status) == 0, "the child starts clean, initializes and works");
    want(CKR_OK, f->C_GetSessionInfo(session, &info), "the parent's session is untouched");
    want(CKR_OK, f->C_Encrypt(session, text, 16, text, &size),
         "the parent finishes its encryption");
    make_shared();
    fork_among_threads();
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
