/* SPDX-License-Identifier: Apache-2.0 */
/* Repeats one kind of opening and closing, and fails unless the process's heap, mappings,
 * descriptors and thread keys are level afterwards. The keyring must be the client's first, and
 * hold one P-256 key pair.
 *
 *   open_cycles KIND CYCLES LIBRARY PIN_FILE
 *   open_cycles                                lists the kinds */
#include <dirent.h>
#include <dlfcn.h>
#include <limits.h>
#include <malloc.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <p11-kit/pkcs11.h>

#include "client/base/limits.h"
#include "client/include/ringkeep.h"

#define SPARE_ATTEMPTS 5000u
#define WARM_UP 20u /* cycles that fill the caches of OpenSSL and the allocator */
/* A connection keeps the buffer of its largest reply, here a batch of session keys. The smallest
 * allocation, lost in each of 10,000 cycles, would be more than twice this. */
#define HEAP_SLACK ((long)LIMIT_FRAME_CLIENT)
#define MAPPED_SLACK 1048576L /* the allocator keeps free pages */

#define MUST(condition) must((condition), #condition)
#define CK(function, ...) MUST(p11->function(__VA_ARGS__) == CKR_OK)
#define API(function) ((__typeof__(&(function)))dlsym(library, #function))

static const char *path;
static char pin[256];
static void *library;
static unsigned cycle;
static uint8_t digest[32] = { 1 };

static void must(bool holds, const char *what)
{
    if (!holds) {
        (void)printf("cycle %u: not %s\n", cycle, what);
        exit(1);
    }
}

static void load(void)
{
    library = dlopen(path, RTLD_NOW);
    MUST(library != NULL);
}

static void unload(void)
{
    MUST(dlclose(library) == 0);
}

/* -- the PKCS#11 module -- */

static CK_FUNCTION_LIST *p11;
static CK_SESSION_HANDLE session;

static void module_load(void)
{
    load();
    MUST(API(C_GetFunctionList)(&p11) == CKR_OK);
}

static void initialize(void)
{
    CK(C_Initialize, NULL);
}

static void finalize(void)
{
    CK(C_Finalize, NULL);
}

static CK_SESSION_HANDLE new_session(void)
{
    CK_SLOT_ID slot = 0;
    CK_ULONG count = 1;
    CK_SESSION_HANDLE s = 0;
    CK(C_GetSlotList, CK_TRUE, &slot, &count);
    CK(C_OpenSession, slot, CKF_SERIAL_SESSION, NULL, NULL, &s);
    return s;
}

static void open_session(void)
{
    session = new_session();
}

static void module_login(void)
{
    CK(C_Login, session, CKU_USER, (CK_BYTE *)pin, strlen(pin));
}

static void module_logout(void)
{
    CK(C_Logout, session);
}

/* Leaves a search and a signature unfinished, for the end of the session to free. */
static void sign_in(CK_SESSION_HANDLE s)
{
    CK_OBJECT_CLASS class = CKO_PRIVATE_KEY;
    CK_ATTRIBUTE wanted = { CKA_CLASS, &class, sizeof class };
    CK_MECHANISM m = { CKM_ECDSA, NULL, 0 };
    CK_OBJECT_HANDLE key = 0;
    CK_BYTE signature[64];
    CK_ULONG count = 0, size = sizeof signature;
    CK(C_FindObjectsInit, s, &wanted, 1);
    CK(C_FindObjects, s, &key, 1, &count);
    CK(C_SignInit, s, &m, key);
    CK(C_Sign, s, digest, sizeof digest, signature, &size);
    CK(C_SignInit, s, &m, key);
}

static long count_descriptors(void)
{
    long count = 0;
    DIR *all = opendir("/proc/self/fd");
    MUST(all != NULL);
    while (readdir(all) != NULL) {
        count++;
    }
    (void)closedir(all);
    return count;
}

static void generate_in(CK_SESSION_HANDLE s)
{
    CK_MECHANISM m = { CKM_AES_KEY_GEN, NULL, 0 };
    CK_ULONG size = 32;
    CK_ATTRIBUTE length = { CKA_VALUE_LEN, &size, sizeof size };
    CK_OBJECT_HANDLE session_key = 0;
    CK(C_GenerateKey, s, &m, &length, 1, &session_key);
}

static void module_use(void)
{
    const CK_SESSION_HANDLE s = new_session();
    generate_in(s);
    sign_in(s);
    CK(C_CloseSession, s);
}

/* The module opens one queue, and keeps it, when session keys first follow each other quickly. On
 * a busy machine, the cycles may reach that pace only after their warm-up. */
static void open_spare_queue(void)
{
    const CK_SESSION_HANDLE s = new_session();
    generate_in(s);
    const long before = count_descriptors();
    for (unsigned i = 0; count_descriptors() == before; i++) {
        MUST(i < SPARE_ATTEMPTS);
        generate_in(s);
    }
    CK(C_CloseSession, s);
}

static void module_sign(void)
{
    sign_in(session);
}

static void fail_to_initialize(void)
{
    MUST(setenv("RINGKEEP_CONF", "/dev/null/absent", 1) == 0);
    MUST(p11->C_Initialize(NULL) == CKR_DEVICE_ERROR);
}

/* -- the C library -- */

static struct ringkeep_client *client;
static struct ringkeep_slot slot;
static uint8_t key_id[16];

static void client_open(void)
{
    const char *text = NULL;
    size_t count = 0;
    MUST(API(ringkeep_open)(NULL, &client, &text) == RINGKEEP_OK);
    MUST(API(ringkeep_slots)(client, &slot, 1, &count) == RINGKEEP_OK);
}

static void client_close(void)
{
    API(ringkeep_close)(client);
}

static void client_login(void)
{
    MUST(API(ringkeep_login)(client, slot.keyring_id, RINGKEEP_ROLE_KRCO, pin, strlen(pin)) ==
         RINGKEEP_OK);
}

static void client_logout(void)
{
    MUST(API(ringkeep_logout)(client, slot.keyring_id) == RINGKEEP_OK);
}

static bool take_private_key(void *arg, const struct ringkeep_object *object)
{
    if (object->is_private) {
        memcpy(arg, object->object_id, sizeof key_id);
    }
    return true;
}

static const struct ringkeep_use signing = { .operation = RINGKEEP_SIGN,
                                             .key.object_id = key_id,
                                             .mechanism = CKM_ECDSA,
                                             .data = digest,
                                             .data_size = sizeof digest };

static void client_sign(void)
{
    uint8_t signature[64];
    size_t size = sizeof signature;
    MUST(API(ringkeep_find)(client, slot.keyring_id, take_private_key, key_id) == RINGKEEP_OK);
    MUST(API(ringkeep_operate_with)(client, slot.keyring_id, &signing, signature, &size) ==
         RINGKEEP_OK);
}

static void on_signed(void *arg, const struct ringkeep_result *result)
{
    *(int *)arg = result->error;
}

static void client_queue(void)
{
    struct ringkeep_queue *q = NULL;
    int error = -1;
    MUST(API(ringkeep_queue_open)(client, slot.keyring_id, 8, 0, &q) == RINGKEEP_OK);
    MUST(API(ringkeep_queue_operate)(q, &signing, on_signed, &error) == RINGKEEP_OK);
    while (API(ringkeep_queue_pending)(q) > 0) {
        (void)API(ringkeep_queue_poll)(q, 1000);
    }
    MUST(error == RINGKEEP_OK);
    API(ringkeep_queue_close)(q);
}

/* -- the kinds -- */

#define STEPS 8u
typedef void (*step)(void);
static const struct kind {
    const char *name;
    step once[STEPS], each[STEPS];
    bool in_thread; /* each cycle has a thread of its own */
} kinds[] = {
    { "module-load", .each = { module_load, initialize, open_session, module_login, module_sign,
                               finalize, unload } },
    { "module-failed-load", .each = { module_load, fail_to_initialize, unload } },
    { "module-initialize", { module_load }, .each = { initialize, open_session, finalize } },
    { "module-session",
      { module_load, initialize, open_session, module_login, open_spare_queue },
      .each = { module_use } },
    { "module-login",
      { module_load, initialize, open_session },
      .each = { module_login, module_use, module_logout } },
    { "module-thread",
      { module_load, initialize, open_session, module_login, open_spare_queue },
      { module_use },
      true },
    { "library-load",
      .each = { load, client_open, client_login, client_sign, client_close, unload } },
    { "library-open-in-thread", { load }, { client_open, client_close }, true },
    { "library-login",
      { load, client_open },
      .each = { client_login, client_sign, client_logout } },
    { "library-queue", { load, client_open, client_login, client_sign }, .each = { client_queue } },
    { "library-thread", { load, client_open, client_login }, { client_sign }, true },
};
#define KINDS (sizeof kinds / sizeof kinds[0])

static void run_steps(const step steps[STEPS])
{
    for (unsigned i = 0; i < STEPS && steps[i] != NULL; i++) {
        steps[i]();
    }
}

static void *run_cycle(void *kind)
{
    run_steps(((const struct kind *)kind)->each);
    return NULL;
}

static void repeat(struct kind kind, unsigned long count)
{
    for (unsigned long i = 0; i < count; i++, cycle++) {
        pthread_t thread;
        if (kind.in_thread) {
            MUST(pthread_create(&thread, NULL, run_cycle, &kind) == 0);
            MUST(pthread_join(thread, NULL) == 0);
        } else {
            run_steps(kind.each);
        }
    }
}

/* -- measuring -- */

struct usage {
    long heap, mapped, descriptors, thread_keys;
};

static long thread_keys_in_use(void)
{
    pthread_key_t keys[PTHREAD_KEYS_MAX];
    long spare = 0;
    while (spare < PTHREAD_KEYS_MAX && pthread_key_create(&keys[spare], NULL) == 0) {
        spare++;
    }
    for (long i = 0; i < spare; i++) {
        (void)pthread_key_delete(keys[i]);
    }
    return PTHREAD_KEYS_MAX - spare;
}

static void read_line(const char *file, char *out, int size)
{
    FILE *f = fopen(file, "re");
    MUST(f != NULL);
    const int has_line = fgets(out, size, f) != NULL;
    (void)fclose(f);
    MUST(has_line);
    out[strcspn(out, "\n")] = '\0';
}

/* A cycle after a pause drops the module's batch of spare session keys, whose size varies. */
static struct usage measure(const struct kind *kind)
{
    char pages[128];
    (void)usleep(2 * LIMIT_SPARE_PAUSE_MS * 1000);
    repeat(*kind, 1);
    struct usage u = { .descriptors = count_descriptors(), .thread_keys = thread_keys_in_use() };
    read_line("/proc/self/statm", pages, sizeof pages);
    u.mapped = strtol(pages, NULL, 10) * sysconf(_SC_PAGESIZE);
    const struct mallinfo2 heap = mallinfo2();
    u.heap = (long)(heap.uordblks + heap.hblkhd);
    return u;
}

int main(int count, char **words)
{
    for (const struct kind *kind = kinds; kind < kinds + KINDS; kind++) {
        if (count == 1) {
            (void)puts(kind->name);
        } else if (count == 5 && strcmp(kind->name, words[1]) == 0) {
            path = words[3];
            read_line(words[4], pin, sizeof pin);
            run_steps(kind->once);
            repeat(*kind, WARM_UP);
            const struct usage before = measure(kind);
            repeat(*kind, strtoul(words[2], NULL, 10));
            const struct usage after = measure(kind);
            (void)printf("%s: heap %+ld bytes, mapped %+ld bytes, descriptors %+ld, thread keys "
                         "%+ld\n",
                         kind->name, after.heap - before.heap, after.mapped - before.mapped,
                         after.descriptors - before.descriptors,
                         after.thread_keys - before.thread_keys);
            return after.heap > before.heap + HEAP_SLACK ||
                   after.mapped > before.mapped + MAPPED_SLACK ||
                   after.descriptors > before.descriptors || after.thread_keys > before.thread_keys;
        }
    }
    return count == 1 ? 0 : 2;
}
