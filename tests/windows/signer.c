/* SPDX-License-Identifier: Apache-2.0 */
/* signer MODULE TOKEN PIN_FILE MODE: signs with the token's only key pair, on Windows or Linux. It
 * uses only p11-kit's declarations, and exits with 1 at the first failed call. The modes are:
 *
 * - threads: 16 threads sign and verify until the input ends. Each line of input is answered with
 * "signing" once every thread has made more signatures.
 * - reload: loads, uses and unloads the module repeatedly.
 * - rate: prints how many signatures one thread makes in a second. */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <p11-kit/pkcs11.h>

#include "tests/conformance/system.h"

#define THREADS 16
#define MORE_SIGNATURES 50
#define RELOADS 300 /* enough to exhaust Windows' thread-local slots if each leaked four */
#define CALL(function, ...) must(f->function(__VA_ARGS__), #function)

static const char *module_path, *token;
static char pin[256];
static void *module;
static CK_FUNCTION_LIST_PTR f;
static CK_SLOT_ID slot;
static CK_OBJECT_HANDLE private_key, public_key;
static atomic_bool stop;

static void must(CK_RV rv, const char *what)
{
    if (rv != CKR_OK) {
        (void)fprintf(stderr, "%s failed: 0x%lx\n", what, rv);
        exit(1);
    }
}

static void require(bool good, const char *what)
{
    if (!good) {
        (void)fprintf(stderr, "cannot %s\n", what);
        exit(1);
    }
}

static CK_SESSION_HANDLE open_session(void)
{
    CK_SESSION_HANDLE s = 0;
    CALL(C_OpenSession, slot, CKF_SERIAL_SESSION, NULL, NULL, &s);
    return s;
}

static CK_OBJECT_HANDLE find_key(CK_SESSION_HANDLE s, CK_OBJECT_CLASS class)
{
    CK_ATTRIBUTE wanted = { CKA_CLASS, &class, sizeof(class) };
    CK_OBJECT_HANDLE found[2];
    CK_ULONG count = 0;
    CALL(C_FindObjectsInit, s, &wanted, 1);
    CALL(C_FindObjects, s, found, 2, &count);
    CALL(C_FindObjectsFinal, s);
    require(count == 1, "find exactly one key pair");
    return found[0];
}

static bool find_slot(void)
{
    CK_SLOT_ID all[16];
    CK_ULONG count = 16;
    CK_TOKEN_INFO info;
    char label[sizeof(info.label) + 1];
    (void)snprintf(label, sizeof(label), "%-32.32s", token);
    CALL(C_GetSlotList, CK_TRUE, all, &count);
    for (CK_ULONG i = 0; i < count; i++) {
        slot = all[i];
        CALL(C_GetTokenInfo, slot, &info);
        if (memcmp(info.label, label, sizeof(info.label)) == 0) {
            return true;
        }
    }
    return false;
}

static void load(void)
{
    CK_C_INITIALIZE_ARGS locking = { .flags = CKF_OS_LOCKING_OK };
    module = system_load(module_path);
    require(module != NULL, "load the module");
    CK_C_GetFunctionList list = system_symbol(module, "C_GetFunctionList");
    require(list != NULL && list(&f) == CKR_OK, "get the function list");
    CALL(C_Initialize, &locking);
    require(find_slot(), "find the token");
    const CK_SESSION_HANDLE s = open_session();
    CALL(C_Login, s, CKU_USER, (CK_BYTE *)pin, (CK_ULONG)strcspn(pin, "\n"));
    private_key = find_key(s, CKO_PRIVATE_KEY);
    public_key = find_key(s, CKO_PUBLIC_KEY);
}

static void unload(void)
{
    CALL(C_Finalize, NULL);
    require(system_unload(module), "unload the module");
}

/* Every digest differs, so that another thread's signature would not verify. */
static void sign(CK_SESSION_HANDLE s, bool verify)
{
    static atomic_uint serial;
    unsigned digest[8] = { ++serial };
    CK_MECHANISM ecdsa = { CKM_ECDSA, NULL, 0 };
    CK_BYTE signature[64];
    CK_ULONG size = sizeof(signature);
    CALL(C_SignInit, s, &ecdsa, private_key);
    CALL(C_Sign, s, (CK_BYTE *)digest, sizeof(digest), signature, &size);
    if (verify) {
        CALL(C_VerifyInit, s, &ecdsa, public_key);
        CALL(C_Verify, s, (CK_BYTE *)digest, sizeof(digest), signature, size);
    }
}

static void *keep_signing(void *count)
{
    const CK_SESSION_HANDLE s = open_session();
    while (!stop) {
        sign(s, true);
        ++*(atomic_uint *)count;
    }
    return NULL;
}

static void run_threads(void)
{
    static atomic_uint counts[THREADS];
    pthread_t threads[THREADS];
    char line[16];
    load();
    for (int i = 0; i < THREADS; i++) {
        require(pthread_create(&threads[i], NULL, keep_signing, &counts[i]) == 0, "start a thread");
    }
    while (fgets(line, sizeof(line), stdin) != NULL) {
        for (int i = 0; i < THREADS; i++) {
            counts[i] = 0;
        }
        for (int i = 0; i < THREADS; i++) {
            while (counts[i] < MORE_SIGNATURES) {
                (void)usleep(10000);
            }
        }
        puts("signing");
        (void)fflush(stdout);
    }
    stop = true;
    for (int i = 0; i < THREADS; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    unload();
}

/* The thread outlives the module, so it would crash in any destructor that the module left behind.
 */
static void *sign_and_unload(void *unused)
{
    sign(open_session(), true);
    unload();
    return unused;
}

static void run_reload(void)
{
    for (int i = 0; i < RELOADS; i++) {
        pthread_t thread;
        load();
        require(pthread_create(&thread, NULL, sign_and_unload, NULL) == 0, "start a thread");
        (void)pthread_join(thread, NULL);
    }
    puts("reloaded");
}

static double seconds(void)
{
    struct timespec now;
    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static void run_rate(void)
{
    unsigned count = 0;
    load();
    const CK_SESSION_HANDLE s = open_session();
    for (int i = 0; i < MORE_SIGNATURES; i++) {
        sign(s, true);
    }
    for (const double end = seconds() + 1; seconds() < end; count++) {
        sign(s, false);
    }
    unload();
    printf("%u\n", count);
}

int main(int argc, char **argv)
{
    static const struct {
        const char *name;
        void (*run)(void);
    } modes[] = { { "threads", run_threads }, { "reload", run_reload }, { "rate", run_rate } };
    for (size_t i = 0; argc == 5 && i < sizeof(modes) / sizeof(modes[0]); i++) {
        if (strcmp(argv[4], modes[i].name) == 0) {
            FILE *file = fopen(argv[3], "r");
            require(file != NULL && fgets(pin, sizeof(pin), file) != NULL, "read the password");
            (void)fclose(file);
            module_path = argv[1];
            token = argv[2];
            modes[i].run();
            return 0;
        }
    }
    (void)fprintf(stderr, "usage: signer MODULE TOKEN PIN_FILE threads|reload|rate\n");
    return 2;
}
