/* SPDX-License-Identifier: Apache-2.0 */
/* The worker's thread for generating and validating RSA keys. It receives only sizes and the new
 * key's numbers; it sees no request, template or stored key. */
#include "hsm-sim/core/worker/generator.h"

#include <assert.h>
#include <openssl/err.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "base/syserr.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/mechanism/mechanism.h"

#define STACK ((size_t)512 * 1024)

enum step { IDLE, WANTED, DONE };

struct worker_generator {
    const struct clock *clock;
    pthread_t thread;
    bool started, began, claimed; /* only the worker's thread uses these */
    pthread_mutex_t lock;
    pthread_cond_t wake;
    enum step step; /* `lock` protects this field and the job's fields below */
    unsigned bits;
    size_t imported; /* the size of the key to validate; 0: generate one */
    uint64_t e, until_ms, allowed_ms;
    enum err error;
    atomic_bool stop;
    int event;
    struct secret key; /* key material; the generator thread owns it while WANTED */
};

static bool is_in_time(void *arg)
{
    struct worker_generator *m = arg;
    return !atomic_load(&m->stop) && clock_mono_ms(m->clock) < m->until_ms;
}

static void report(const struct worker_generator *m)
{
    const uint64_t one = 1;
    const ssize_t n = write(m->event, &one, sizeof one);
    assert(n == (ssize_t)sizeof one);
}

static void *run(void *arg)
{
    struct worker_generator *m = arg;
    const struct fastkey_progress progress = { is_in_time, m };
    pthread_mutex_lock(&m->lock);
    while (!atomic_load(&m->stop)) {
        if (m->step != WANTED) {
            pthread_cond_wait(&m->wake, &m->lock);
            continue;
        }
        pthread_mutex_unlock(&m->lock);
        enum err e;
        if (m->imported > 0) {
            e = mech_rsa_validate(m->bits, m->key.data, m->imported, &progress);
        } else {
            e = fastkey_rsa_generate(m->bits, m->e, &progress, m->key.data);
        }
        ERR_clear_error();
        pthread_mutex_lock(&m->lock);
        m->error = e;
        m->step = DONE;
        report(m);
    }
    pthread_mutex_unlock(&m->lock);
    return NULL;
}

/* -- the worker's side ---------------------------------------------------------------- */

static enum err start_or_collect(
    struct worker_generator *m, unsigned bits, uint64_t e, uint8_t *key, size_t imported)
{
    enum err error = ERR_BUSY;
    pthread_mutex_lock(&m->lock);
    if (m->step == DONE && m->claimed && m->bits == bits && m->e == e && m->imported == imported) {
        error = m->error;
        if (error == ERR_OK) {
            memcpy(key, m->key.data, imported > 0 ? imported : m->key.size);
        }
    } else if (m->step == IDLE) {
        m->bits = bits;
        m->e = e;
        m->imported = imported;
        memcpy(m->key.data, key, imported);
        m->until_ms = clock_mono_ms(m->clock) + m->allowed_ms;
        m->step = WANTED;
        m->began = true;
        pthread_cond_signal(&m->wake);
    }
    pthread_mutex_unlock(&m->lock);
    return error;
}

enum err worker_generator_rsa(struct worker_generator *m, unsigned bits, uint64_t e, uint8_t *out)
{
    return start_or_collect(m, bits, e, out, 0);
}

enum err worker_generator_validate(struct worker_generator *m,
                                   unsigned bits,
                                   uint8_t *material,
                                   size_t size)
{
    assert(size > 0 && size <= m->key.size);
    return start_or_collect(m, bits, 0, material, size);
}

struct bytes worker_generator_resumed(const struct worker_generator *m)
{
    if (m != NULL && m->claimed) {
        return bytes_of(m->key.data, m->imported);
    }
    return bytes_of(NULL, 0);
}

bool worker_generator_began(struct worker_generator *m)
{
    const bool began = m->began;
    m->began = false;
    return began;
}

bool worker_generator_done(struct worker_generator *m)
{
    pthread_mutex_lock(&m->lock);
    const bool done = m->step == DONE;
    pthread_mutex_unlock(&m->lock);
    return done;
}

void worker_generator_claim(struct worker_generator *m)
{
    m->claimed = true;
}

void worker_generator_forget(struct worker_generator *m)
{
    uint64_t count = 0;
    m->claimed = false;
    pthread_mutex_lock(&m->lock);
    assert(m->step == DONE);
    bytes_wipe(m->key.data, m->key.size);
    m->step = IDLE;
    pthread_mutex_unlock(&m->lock);
    const ssize_t n = read(m->event, &count, sizeof count);
    assert(n == (ssize_t)sizeof count);
}

int worker_generator_fd(const struct worker_generator *m)
{
    return m->event;
}

/* -- opening and closing -- */

/* The thread takes no signals: they belong to the worker's loop. */
static enum err start(struct worker_generator *m)
{
    pthread_attr_t attributes;
    sigset_t all, before;
    if (pthread_attr_init(&attributes) != 0) {
        return ERR_NOMEM;
    }
    (void)pthread_attr_setstacksize(&attributes, STACK);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    const int rc = pthread_create(&m->thread, &attributes, run, m);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attributes);
    m->started = rc == 0;
    REQUIRE(m->started, ERR_NOMEM);
    return ERR_OK;
}

static enum err open_parts(struct worker_generator *m)
{
    m->event = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (m->event < 0) {
        return syserr("create an event descriptor");
    }
    TRY(secret_alloc(&m->key, FASTKEY_RSA_MATERIAL));
    return start(m);
}

enum err worker_generator_open(const struct clock *clock, struct worker_generator **out)
{
    struct worker_generator *m = calloc(1, sizeof *m);
    if (m == NULL) {
        return ERR_NOMEM;
    }
    m->clock = clock;
    m->allowed_ms = LIMIT_KEYGEN_MS;
    m->event = -1;
    pthread_mutex_init(&m->lock, NULL);
    pthread_cond_init(&m->wake, NULL);
    const enum err e = open_parts(m);
    if (e != ERR_OK) {
        worker_generator_close(m);
        return e;
    }
    *out = m;
    return ERR_OK;
}

void worker_generator_close(struct worker_generator *m)
{
    if (m == NULL) {
        return;
    }
    if (m->started) {
        pthread_mutex_lock(&m->lock);
        atomic_store(&m->stop, true);
        pthread_cond_signal(&m->wake);
        pthread_mutex_unlock(&m->lock);
        pthread_join(m->thread, NULL);
    }
    if (m->event >= 0) {
        close(m->event);
    }
    secret_drop(&m->key);
    pthread_cond_destroy(&m->wake);
    pthread_mutex_destroy(&m->lock);
    free(m);
}
