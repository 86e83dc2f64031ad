/* SPDX-License-Identifier: Apache-2.0 */
/* Throttles oracle attacks. Repeated errors reveal which bytes unwrap to a key or have valid
 * padding. Legitimate use rarely fails, so a login that fails often must wait, and this is noted in
 * the security log. The wait applies to valid data too, since answering only that would be an
 * oracle. The first waits are short, so that an application with some damaged data recovers; they
 * grow if the failures continue. */
#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/state/share.h"
#include "hsm-sim/core/worker/internal.h"

/* Returns the login's failure counter, or NULL if this worker has none for it. */
static struct guesses *find_guesses(struct worker *w, const uint8_t family[ID_SIZE])
{
    for (unsigned i = 0; i < WORKER_GUESSERS; i++) {
        struct guesses *g = &w->guesses[i];
        if (g->last_ms != 0 && id_equal(g->family, family)) {
            return g;
        }
    }
    return NULL;
}

/* Finds or adds the login's counter. A full table evicts from the keyring that has the most. */
static struct guesses *take_guesses(const struct key_use *u, uint64_t now)
{
    struct worker *w = u->worker;
    struct keymgr_share share[WORKER_GUESSERS];
    struct guesses *g = find_guesses(w, u->keys->session_info.family);
    if (g != NULL) {
        return g;
    }
    for (unsigned i = 0; i < WORKER_GUESSERS && g == NULL; i++) {
        struct guesses *x = &w->guesses[i];
        share[i] = (struct keymgr_share){ x->owner, x->last_ms };
        g = x->last_ms == 0 || now - x->last_ms > LIMIT_GUESS_FORGET_MS ? x : NULL;
    }
    if (g == NULL) {
        g = &w->guesses[keymgr_share_victim(share, WORKER_GUESSERS)];
    }
    memset(g, 0, sizeof *g);
    memcpy(g->family, u->keys->session_info.family, ID_SIZE);
    g->owner = get_u64(u->keys->session_info.keyring_id);
    return g;
}

static uint64_t wait_of(unsigned failures)
{
    const unsigned doubled = (failures - LIMIT_GUESSES) / 8u;
    if (doubled > 2) {
        return LIMIT_GUESS_WAIT_MS;
    }
    return (uint64_t)LIMIT_GUESS_FIRST_MS << doubled;
}

static unsigned decayed_count(const struct guesses *g, uint64_t now)
{
    const uint64_t elapsed = now - g->last_ms, forgotten = elapsed / LIMIT_GUESS_WAIT_MS;
    if (elapsed > LIMIT_GUESS_FORGET_MS || forgotten >= g->count) {
        return 0;
    }
    return g->count - (unsigned)forgotten;
}

enum err worker_guess_may(const struct key_use *u)
{
    const struct guesses *g = find_guesses(u->worker, u->keys->session_info.family);
    if (g != NULL && clock_mono_ms(u->worker->clock) < g->wait_until_ms) {
        return ERR_THROTTLED;
    }
    return ERR_OK;
}

enum err worker_guess_failed(const struct key_use *u, enum err e)
{
    const uint64_t now = clock_mono_ms(u->worker->clock);
    struct guesses *g = take_guesses(u, now);
    char hex[2 * ID_SIZE + 1];
    g->count = decayed_count(g, now);
    g->last_ms = now;
    if (++g->count >= LIMIT_GUESSES) {
        g->wait_until_ms = now + wait_of(g->count);
    }
    if (g->count >= LIMIT_GUESSES && g->count % LIMIT_GUESSES == 0) {
        worker_note(u->worker, "alarm",
                    hex_from(bytes_of(u->opened.header.object_id, ID_SIZE), hex),
                    "too many padding or unwrap failures with this key in one login, or wrong blob "
                    "passwords: CBC_PAD decryption, unwrapping and such blobs are blocked for some "
                    "seconds; the cause is damaged "
                    "data, a wrong key or an attack",
                    ERR_THROTTLED);
    }
    return e;
}
