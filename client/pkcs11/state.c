/* SPDX-License-Identifier: Apache-2.0 */
/* The module's global state: the client and its slots. One mutex guards it and is never held during
 * network I/O. */
#include "client/pkcs11/refusal.h"

#include <assert.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/crypt/crypt.h"
#include "base/os/libc.h"
#include "base/os/os.h"
#include "base/process.h"
#include "client/link/state.h"
#include "client/open.h"
#include "client/pkcs11/deferred.h"
#include "client/route.h"

static struct {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    _Atomic uint32_t endings; /* counts the calls of C_Finalize */
    _Atomic pid_t owner;      /* process that called C_Initialize, or 0 */
    _Atomic bool stopping;    /* C_Finalize waits for the calls under way */
    unsigned calls;
    unsigned waiting;
    struct ringkeep_client *client;
    struct p11_slot *slots[P11_SLOTS];
    size_t slot_count;
    bool slots_known, listed;
    bool shared;  /* see p11_start */
    bool exiting; /* exit handlers may have cleaned up OpenSSL */
} state = { .lock = LIBC_SPINNING_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER };

/* Runs before OpenSSL's own cleanup, since it is registered after it. */
static void note_exit(void)
{
    state.exiting = true;
}

void p11_lock(void)
{
    const int failed = pthread_mutex_lock(&state.lock);
    assert(failed == 0);
}

void p11_unlock(void)
{
    const int failed = pthread_mutex_unlock(&state.lock);
    assert(failed == 0);
}

void p11_wait(void)
{
    state.waiting++;
    const int failed = pthread_cond_wait(&state.changed, &state.lock);
    assert(failed == 0);
    state.waiting--;
}

bool p11_wait_for_end(unsigned seconds)
{
    const uint64_t until_ms = client_now_ms() + (uint64_t)seconds * 1000;
    while (p11_running() && client_now_ms() < until_ms) {
        const uint32_t seen = state.endings;
        p11_unlock();
        os_word_wait(&state.endings, seen, until_ms);
        if (state.endings != seen) {
            os_word_wake(&state.endings); /* each thread wakes the next */
        }
        p11_lock();
    }
    return !p11_running();
}

void p11_wake(void)
{
    if (state.waiting > 0) {
        const int failed = pthread_cond_broadcast(&state.changed);
        assert(failed == 0);
    }
}

void p11_busy(void)
{
    state.calls++;
}

void p11_idle(void)
{
    state.calls--;
    p11_wake();
}

static bool is_owner(void)
{
    return state.owner != 0 && state.owner == process_id();
}

bool p11_is_shared(void)
{
    return state.shared;
}

bool p11_running(void)
{
    return is_owner() && !state.stopping;
}

struct ringkeep_client *p11_client(void)
{
    if (!is_owner()) {
        return NULL;
    }
    return state.client;
}

static void drop_slots(void)
{
    for (size_t i = 0; i < state.slot_count; i++) {
        p11_objects_free(state.slots[i]);
        free(state.slots[i]);
        state.slots[i] = NULL;
    }
    state.slot_count = 0;
    state.slots_known = state.listed = false;
}

static void drop_everything(void)
{
    p11_sessions_drop();
    drop_slots();
}

/* Resets the lock and counters. The state is consistent because the lock was held across fork. */
static void after_fork_in_child(void)
{
    p11_deferred_forked();
    static const pthread_mutex_t fresh = LIBC_SPINNING_MUTEX_INITIALIZER;
    static const pthread_cond_t fresh_cond = PTHREAD_COND_INITIALIZER;
    memcpy(&state.lock, &fresh, sizeof(fresh));
    memcpy(&state.changed, &fresh_cond, sizeof(fresh_cond));
    state.waiting = 0;
    state.calls = 0;
    state.stopping = false;
}

/* A relative RINGKEEP_CONF keeps naming the file that it named first: daemons change directory
 * between one C_Initialize and the next. A forked child that cannot use the files, as after chroot
 * or setuid, works with what its parent has read, unless it names another configuration. */
static int open_client(struct ringkeep_client *parent,
                       struct ringkeep_client **out,
                       const char **text)
{
    static char name[CLIENT_PATH], file[CLIENT_PATH];
    const char *given = secure_getenv("RINGKEEP_CONF");
    const bool known = given != NULL && strcmp(given, name) == 0 && access(file, R_OK) == 0;
    const int error = ringkeep_open(known ? file : NULL, out, text);
    if (error == 0 && given != NULL && !known) {
        (void)snprintf(name, sizeof(name), "%s", given);
        (void)snprintf(file, sizeof(file), "%s", (*out)->config.path);
    }
    if (error != 0 && parent != NULL && (given == NULL || strcmp(given, name) == 0)) {
        return (int)client_open_inherited(parent, out);
    }
    return error;
}

static CK_RV start(bool shared)
{
    static bool registered;
    const char *text = NULL;
    if (is_owner()) { /* also while C_Finalize waits for calls */
        return CKR_CRYPTOKI_ALREADY_INITIALIZED;
    }
    struct ringkeep_client *parent = state.client, *client = NULL;
    if (open_client(parent, &client, &text) != 0) {
        p11_complain(text);
        return CKR_DEVICE_ERROR;
    }
    if (parent != NULL) { /* nothing is written to the parent's sockets */
        drop_everything();
        client_inherit(client, parent);
        ringkeep_forked(parent);
    }
    state.client = client;
    state.shared = shared;
    text = client_config_ignored();
    if (text != NULL) {
        p11_complain(text);
    }
    if (!registered) {
        registered = atexit(note_exit) == 0 &&
                     pthread_atfork(p11_lock, p11_unlock, after_fork_in_child) == 0;
    }
    state.stopping = false;
    state.owner = process_id();
    return CKR_OK;
}

/* The application's OpenSSL configuration may load a provider that also initializes this module, so
 * the lock must be free at that point. */
CK_RV p11_start(bool shared)
{
    if (crypt_init_guest() != ERR_OK) {
        return CKR_HOST_MEMORY;
    }
    p11_lock();
    const CK_RV rv = start(shared);
    p11_unlock();
    return rv;
}

CK_RV p11_stop(void)
{
    p11_lock();
    if (!p11_running()) {
        p11_unlock();
        return CKR_CRYPTOKI_NOT_INITIALIZED;
    }
    struct ringkeep_client *client = state.client;
    state.stopping = true;
    state.endings++;
    os_word_wake(&state.endings);
    p11_wake();
    while (state.calls > 0) {
        p11_wait();
    }
    state.client = NULL;
    state.owner = 0;
    p11_deferred_drop();
    drop_everything();
    p11_unlock();
    if (!state.exiting) {
        ringkeep_close(client);
    }
    return CKR_OK;
}

/* -- slots ------------------------------------------------------------------ */

size_t p11_slot_count(void)
{
    return state.slot_count;
}

struct p11_slot *p11_slot_at(size_t index)
{
    assert(index < state.slot_count);
    return state.slots[index];
}

struct p11_slot *p11_slot_find(CK_SLOT_ID id)
{
    for (size_t i = 0; i < state.slot_count; i++) {
        if (state.slots[i]->info.slot == id) {
            return state.slots[i];
        }
    }
    return NULL;
}

/* Updates a known slot. Its number and keyring id are read without the lock, so leave them. */
static void update_slot(struct p11_slot *known, const struct ringkeep_slot *reported)
{
    known->changed = known->changed || strcmp(known->info.label, reported->label) != 0;
    memcpy(known->info.label, reported->label, sizeof(known->info.label));
    known->info.active = reported->active;
    known->info.strict = reported->strict;
    known->policies_known = false;
    known->changed = known->changed || known->gone;
    known->gone = false;
    known->reported = true;
}

/* Removes the token of a keyring that was unassigned from this client or deleted. */
static void remove_token(struct p11_slot *slot)
{
    slot->gone = true;
    slot->changed = true;
    slot->logged_in = false;
    p11_deferred_forget(slot);
    p11_objects_clear(slot, true);
    p11_sessions_end(slot);
}

/* Merges the cluster's list into the known slots, which keep their state. A slot whose keyring is
 * gone remains as an empty slot, so that its id stays valid. */
static CK_RV merge_slots(const struct ringkeep_slot *slots, size_t count)
{
    const bool first = !state.listed;
    state.listed = true;
    for (size_t i = 0; i < state.slot_count; i++) {
        state.slots[i]->reported = false;
    }
    for (size_t i = 0; i < count; i++) {
        struct p11_slot *known = p11_slot_find(p11_ulong(slots[i].slot));
        if (known != NULL) {
            update_slot(known, &slots[i]);
            continue;
        }
        if (state.slot_count == P11_SLOTS) {
            return CKR_DEVICE_MEMORY;
        }
        struct p11_slot *fresh = calloc(1, sizeof(*fresh));
        if (fresh == NULL) {
            return CKR_HOST_MEMORY;
        }
        fresh->info = slots[i];
        fresh->changed = !first;
        fresh->reported = true;
        state.slots[state.slot_count++] = fresh;
        P11_TRY(p11_profiles_add(fresh));
    }
    for (size_t i = 0; i < state.slot_count; i++) {
        if (!state.slots[i]->reported && !state.slots[i]->gone) {
            remove_token(state.slots[i]);
        }
    }
    state.slots_known = true;
    return CKR_OK;
}

void p11_forget_slots(void)
{
    state.slots_known = false;
}

CK_RV p11_refresh_slots(void)
{
    if (!p11_running()) {
        return CKR_CRYPTOKI_NOT_INITIALIZED;
    }
    if (state.slots_known) {
        return CKR_OK;
    }
    struct ringkeep_client *client = state.client;
    const enum client_listing how = state.shared ? LISTING_SHARED : LISTING_PROMPT;
    p11_busy();
    p11_unlock();
    struct ringkeep_slot *slots = calloc(P11_SLOTS, sizeof(*slots));
    size_t count = 0;
    int error;
    if (slots == NULL) {
        error = (int)ERR_NOMEM;
    } else {
        error = client_list_slots(client, how, slots, P11_SLOTS, &count);
    }
    p11_lock();
    p11_idle();
    CK_RV rv;
    if (error == 0) {
        rv = merge_slots(slots, count < P11_SLOTS ? count : P11_SLOTS);
    } else {
        rv = rv_from_err(error);
    }
    free(slots);
    if (error != 0 && state.slot_count > 0) {
        state.slots_known = true; /* use the cached slots; their numbers never change */
        return CKR_OK;
    }
    return rv;
}
