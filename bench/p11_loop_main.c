/* SPDX-License-Identifier: Apache-2.0 */
/* Benchmarks any PKCS#11 module with one of the workloads in `works`, by default P-256 signatures
 * (CKM_ECDSA, 32 bytes) with one key of the token. Prints cycles per second, and the median and
 * 99th percentile latency in microseconds. With `once`, it only logs in and signs with the existing
 * key labeled "bench". With `together`, it is one of the processes of bench/processes.py.
 *
 *   ringkeep-bench-p11 MODULE LABEL PIN_FILE THREADS SECONDS [WORK]
 *   ringkeep-bench-p11 MODULE LABEL PIN_FILE (once | together) */
#include <dlfcn.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

#include <p11-kit/pkcs11.h>

#include "base/clock.h"

#define MAX_COUNT 64 /* limit on threads and on slots */
#define PIN 256
#define LATENCIES 100000u /* number of most recent latencies kept per thread */
#define WARM_UP 100       /* signatures before a shared interval */

static CK_FUNCTION_LIST_PTR f;
static CK_SLOT_ID slot;
static CK_OBJECT_HANDLE public_key, private_key;
static CK_BBOOL yes = CK_TRUE;
static char pin[PIN], key_label[] = "bench";
static atomic_bool stopping;
static atomic_ulong done, failed;

struct looper {
    pthread_t thread;
    uint32_t *us;
    size_t count;
};

static uint64_t now_us(void)
{
    return clock_system()->mono_ns(clock_system()->impl) / 1000;
}

static bool open_session(CK_SESSION_HANDLE *s)
{
    return f->C_OpenSession(slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, s) == CKR_OK;
}

static bool login(CK_SESSION_HANDLE s)
{
    return f->C_Login(s, CKU_USER, (CK_BYTE *)pin, strcspn(pin, "\n")) == CKR_OK;
}

static bool finds(CK_SESSION_HANDLE s, char *label, CK_ULONG expected, CK_OBJECT_HANDLE *key)
{
    CK_OBJECT_CLASS class = CKO_PRIVATE_KEY;
    CK_ATTRIBUTE list[] = { { CKA_CLASS, &class, sizeof(class) },
                            { CKA_LABEL, label, strlen(label) } };
    CK_ULONG count = 0;
    return f->C_FindObjectsInit(s, list, 2) == CKR_OK &&
           f->C_FindObjects(s, key, 1, &count) == CKR_OK && f->C_FindObjectsFinal(s) == CKR_OK &&
           count == expected;
}

static bool find_key(CK_SESSION_HANDLE s, CK_OBJECT_HANDLE *key)
{
    return finds(s, key_label, 1, key);
}

static bool sign_with(CK_SESSION_HANDLE s, CK_OBJECT_HANDLE key)
{
    CK_BYTE digest[32] = { 1 }, signature[64];
    CK_MECHANISM m = { CKM_ECDSA, NULL, 0 };
    CK_ULONG size = sizeof(signature);
    return f->C_SignInit(s, &m, key) == CKR_OK &&
           f->C_Sign(s, digest, sizeof(digest), signature, &size) == CKR_OK;
}

/* -- workloads; each gets its thread's session, or replaces it with one of its own -- */

static bool sign(CK_SESSION_HANDLE s)
{
    return sign_with(s, private_key);
}

static bool find_sign(CK_SESSION_HANDLE s)
{
    CK_OBJECT_HANDLE key = 0;
    return open_session(&s) && find_key(s, &key) && sign_with(s, key) &&
           f->C_CloseSession(s) == CKR_OK;
}

static bool find_nothing(CK_SESSION_HANDLE s)
{
    static char label[] = "absent";
    CK_OBJECT_HANDLE key = 0;
    return finds(s, label, 0, &key);
}

static bool login_cycle(CK_SESSION_HANDLE s)
{
    CK_OBJECT_HANDLE key = 0;
    return open_session(&s) && login(s) && find_key(s, &key) && sign_with(s, key) &&
           f->C_Logout(s) == CKR_OK && f->C_CloseSession(s) == CKR_OK;
}

/* Generates an AES-256 session key, encrypts 1 KiB with it, and destroys it. */
static bool session_key(CK_SESSION_HANDLE s)
{
    CK_BYTE iv[16] = { 0 }, plain[1024] = { 0 }, encrypted[sizeof(plain) + sizeof(iv)];
    CK_ULONG key_size = 32, size = sizeof(encrypted);
    CK_MECHANISM generate = { CKM_AES_KEY_GEN, NULL, 0 }, m = { CKM_AES_CBC_PAD, iv, sizeof(iv) };
    CK_ATTRIBUTE list[] = { { CKA_VALUE_LEN, &key_size, sizeof(key_size) },
                            { CKA_ENCRYPT, &yes, 1 } };
    CK_OBJECT_HANDLE key = 0;
    return f->C_GenerateKey(s, &generate, list, 2, &key) == CKR_OK &&
           f->C_EncryptInit(s, &m, key) == CKR_OK &&
           f->C_Encrypt(s, plain, sizeof(plain), encrypted, &size) == CKR_OK &&
           size == sizeof(encrypted) && f->C_DestroyObject(s, key) == CKR_OK;
}

/* As a request handler does, which has a session of its own. */
static bool session_cycle(CK_SESSION_HANDLE s)
{
    return open_session(&s) && session_key(s) && f->C_CloseSession(s) == CKR_OK;
}

static const struct work {
    const char *name;
    bool (*cycle)(CK_SESSION_HANDLE s);
    bool logs_in; /* needs a single thread, because all threads share the login */
} works[] = {
    { "sign", sign, false },
    { "find_sign", find_sign, false },
    { "find_nothing", find_nothing, false },
    { "session_key", session_key, false },
    { "session_cycle", session_cycle, false },
    { "login_cycle", login_cycle, true },
};
static const struct work *work;

static const struct work *find_work(const char *name)
{
    for (size_t i = 0; i < sizeof(works) / sizeof(works[0]); i++) {
        if (strcmp(works[i].name, name) == 0) {
            return &works[i];
        }
    }
    return NULL;
}

/* -- measuring -- */

static void *loop(void *arg)
{
    struct looper *l = arg;
    CK_SESSION_HANDLE s = 0;
    failed += !open_session(&s);
    while (!stopping && failed == 0) {
        const uint64_t before = now_us();
        const bool good = work->cycle(s);
        l->us[l->count++ % LATENCIES] = (uint32_t)(now_us() - before);
        done += good;
        failed += !good;
    }
    return NULL;
}

static bool load(const char *path)
{
    CK_RV (*list)(CK_FUNCTION_LIST_PTR_PTR) = NULL;
    void *module = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    if (module != NULL) {
        *(void **)&list = dlsym(module, "C_GetFunctionList");
    }
    CK_C_INITIALIZE_ARGS locking = { .flags = CKF_OS_LOCKING_OK };
    return list != NULL && list(&f) == CKR_OK && f->C_Initialize(&locking) == CKR_OK;
}

static bool find_slot(const char *label)
{
    CK_SLOT_ID all[MAX_COUNT];
    CK_ULONG count = MAX_COUNT;
    CK_TOKEN_INFO info;
    if (f->C_GetSlotList(CK_TRUE, all, &count) != CKR_OK) {
        return false;
    }
    for (CK_ULONG i = 0; i < count; i++) {
        if (f->C_GetTokenInfo(all[i], &info) == CKR_OK &&
            memcmp(info.label, label, strlen(label)) == 0) {
            slot = all[i];
            return true;
        }
    }
    return false;
}

static bool read_pin(const char *path)
{
    FILE *file = fopen(path, "r");
    const bool read = file != NULL && fgets(pin, sizeof(pin), file) != NULL;
    if (file != NULL) {
        (void)fclose(file);
    }
    return read;
}

static bool make_key(CK_SESSION_HANDLE s)
{
    static CK_BYTE p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
    CK_MECHANISM m = { CKM_EC_KEY_PAIR_GEN, NULL, 0 };
    CK_ATTRIBUTE public_list[] = { { CKA_TOKEN, &yes, 1 },
                                   { CKA_EC_PARAMS, p256, sizeof(p256) },
                                   { CKA_VERIFY, &yes, 1 } };
    CK_ATTRIBUTE private_list[] = { { CKA_TOKEN, &yes, 1 },
                                    { CKA_SIGN, &yes, 1 },
                                    { CKA_LABEL, key_label, strlen(key_label) } };
    return f->C_GenerateKeyPair(s, &m, public_list, 3, private_list, 3, &public_key,
                                &private_key) == CKR_OK;
}

static int by_size(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

static void print_times(struct looper *l, unsigned threads)
{
    size_t count = 0;
    uint32_t *all = calloc((size_t)threads * LATENCIES + 1, sizeof(*all));
    for (unsigned i = 0; i < threads && all != NULL; i++) {
        const size_t kept = l[i].count < LATENCIES ? l[i].count : LATENCIES;
        memcpy(&all[count], l[i].us, kept * sizeof(*all));
        count += kept;
    }
    if (all != NULL && count > 0) {
        qsort(all, count, sizeof(*all), by_size);
        printf(" %u %u\n", all[count / 2], all[count - 1 - count / 100]);
    }
    free(all);
}

static void measure(unsigned threads, unsigned seconds)
{
    static struct looper looper[MAX_COUNT];
    unsigned started = 0;
    const uint64_t from = clock_mono_ms(clock_system());
    while (started < threads &&
           (looper[started].us = calloc(LATENCIES, sizeof(uint32_t))) != NULL &&
           pthread_create(&looper[started].thread, NULL, loop, &looper[started]) == 0) {
        started++;
    }
    while (failed == 0 && clock_mono_ms(clock_system()) - from < 1000ull * seconds) {
        struct timespec pause = { 0, 20000000 };
        (void)nanosleep(&pause, NULL);
    }
    stopping = true;
    for (unsigned i = 0; i < started; i++) {
        (void)pthread_join(looper[i].thread, NULL);
    }
    failed += started < threads;
    printf("%.0f", (double)done * 1000.0 / (double)(clock_mono_ms(clock_system()) - from));
    print_times(looper, started);
    for (unsigned i = 0; i < threads; i++) {
        free(looper[i].us);
    }
}

/* -- measuring together with other processes -- */

static long cpu_us(const struct rusage *r)
{
    return (r->ru_utime.tv_sec + r->ru_stime.tv_sec) * 1000000L + r->ru_utime.tv_usec +
           r->ru_stime.tv_usec;
}

/* Reads "FROM UNTIL", in microseconds of the monotonic clock, and sleeps until FROM. */
static bool await_interval(uint64_t *until)
{
    char line[64], *rest = NULL;
    if (puts("ready") < 0 || fflush(stdout) != 0 || fgets(line, sizeof(line), stdin) == NULL) {
        return false;
    }
    const uint64_t from = strtoull(line, &rest, 10);
    const struct timespec at = { (time_t)(from / 1000000), (long)(from % 1000000) * 1000 };
    *until = strtoull(rest, NULL, 10);
    return clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &at, NULL) == 0;
}

/* Signs for the interval, then prints the signatures, the CPU microseconds, and the voluntary and
 * involuntary context switches. The latencies follow at the end of the input, so that neither they
 * nor the deletion of the key disturb a process that is still measuring. */
static bool sign_together(CK_SESSION_HANDLE s)
{
    static uint32_t us[LATENCIES];
    struct rusage before, after;
    uint64_t until = 0;
    size_t count = 0;
    for (unsigned i = 0; i < WARM_UP; i++) {
        if (!sign(s)) {
            return false;
        }
    }
    if (!await_interval(&until)) {
        return false;
    }
    (void)getrusage(RUSAGE_SELF, &before);
    for (uint64_t now = now_us(); now < until; count++) {
        const uint64_t began = now;
        if (!sign(s)) {
            return false;
        }
        now = now_us();
        us[count % LATENCIES] = (uint32_t)(now - began);
    }
    (void)getrusage(RUSAGE_SELF, &after);
    printf("%zu %ld %ld %ld\n", count, cpu_us(&after) - cpu_us(&before),
           after.ru_nvcsw - before.ru_nvcsw, after.ru_nivcsw - before.ru_nivcsw);
    if (fflush(stdout) != 0 || getchar() != EOF) {
        return false;
    }
    for (size_t i = 0; i < count && i < LATENCIES; i++) {
        printf("%u\n", us[i]);
    }
    return true;
}

static bool destroy_key(CK_SESSION_HANDLE s)
{
    return f->C_DestroyObject(s, private_key) == CKR_OK &&
           f->C_DestroyObject(s, public_key) == CKR_OK;
}

static bool run_together(CK_SESSION_HANDLE s)
{
    return make_key(s) && sign_together(s) && destroy_key(s);
}

static bool run(CK_SESSION_HANDLE s, unsigned threads, unsigned seconds)
{
    if (!make_key(s) || (work->logs_in && f->C_Logout(s) != CKR_OK)) {
        return false;
    }
    measure(threads, seconds);
    return (!work->logs_in || (login(s) && find_key(s, &private_key))) && destroy_key(s) &&
           failed == 0;
}

int main(int argc, char **argv)
{
    CK_SESSION_HANDLE s = 0;
    const bool once = argc == 5 && strcmp(argv[4], "once") == 0, loops = argc == 6 || argc == 7;
    const bool together = argc == 5 && strcmp(argv[4], "together") == 0;
    const unsigned threads = loops ? (unsigned)strtoul(argv[4], NULL, 10) : 1;
    const unsigned seconds = loops ? (unsigned)strtoul(argv[5], NULL, 10) : 1;
    work = find_work(argc == 7 ? argv[6] : "sign");
    if (!(once || together || loops) || work == NULL || threads == 0 ||
        threads > (work->logs_in ? 1 : MAX_COUNT) || seconds == 0 || seconds > 60) {
        (void)fprintf(stderr,
                      "usage: ringkeep-bench-p11 MODULE LABEL PIN_FILE "
                      "(once | together | THREADS SECONDS [sign|find_sign|find_nothing|session_key|"
                      "session_cycle|login_cycle])\n");
        return 2;
    }
    if (!load(argv[1]) || !find_slot(argv[2]) || !read_pin(argv[3]) || !open_session(&s) ||
        !login(s)) {
        (void)fprintf(stderr, "ringkeep-bench-p11: cannot log in to token %s of %s\n", argv[2],
                      argv[1]);
        return 1;
    }
    const bool good = once ? find_sign(s) : together ? run_together(s) : run(s, threads, seconds);
    if (!good) {
        (void)fprintf(stderr, "ringkeep-bench-p11: a call failed in token %s of %s\n", argv[2],
                      argv[1]);
    }
    (void)f->C_Finalize(NULL);
    return good ? 0 : 1;
}
