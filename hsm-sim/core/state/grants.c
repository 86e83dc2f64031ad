/* SPDX-License-Identifier: Apache-2.0 */
/* The tables of per-key authorizations and failed attempts. An authorization's id encodes its table
 * position and its core, so a lookup takes constant time. */
#include "hsm-sim/core/state/grants.h"

#include <stdlib.h>
#include <string.h>

#include "base/crypt/crypt.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/state/repeats.h"
#include "hsm-sim/core/state/share.h"
#include "proto/core.h"
#include "proto/role.h"

#define CORE_PREFIX_AT 2u
#define CORE_PREFIX 6u   /* bytes of the core's id within an authorization id */
#define RANDOMNESS_AT 8u /* an id is u16 slot, core id prefix, 8 random bytes */
#define GRANT_MS (UINT64_C(1000) * LIMIT_GRANT_S)
#define GRANT_ONCE_MS (UINT64_C(1000) * LIMIT_GRANT_ONCE_S)

_Static_assert(LIMIT_GRANTS <= UINT16_MAX, "a place is two bytes");

_Static_assert(LIMIT_GRANTS <= KEYMGR_SHARE_MAX && LIMIT_KEY_ATTEMPTS <= KEYMGR_SHARE_MAX,
               "shares");
_Static_assert(LIMIT_KEY_ATTEMPTS > LIMIT_ASSIGNMENTS_PER_CLIENT,
               "one client cannot exhaust the table");

struct grant {
    uint8_t id[KEYMGR_GRANT_ID];
    uint8_t keyring_id[ID_SIZE], family[ID_SIZE], object_id[ID_SIZE];
    unsigned kind;           /* 0 if the slot is free */
    uint64_t until_ms, made; /* `made` is the creation order */
};
/* Failed attempts on one key, or on all of the keyring's keys that have no row (object_id zero). */
struct attempts {
    uint8_t keyring_id[ID_SIZE], object_id[ID_SIZE];
    uint64_t count, last_ms;
};
struct keymgr_grants {
    uint64_t made;
    struct grant grant[LIMIT_GRANTS];
    struct attempts attempts[LIMIT_KEY_ATTEMPTS];
    struct keymgr_repeats repeats[LIMIT_REPEAT_WINDOWS];
};

enum err keymgr_grants_open(struct keymgr_grants **out)
{
    *out = calloc(1, sizeof **out);
    REQUIRE(*out != NULL, ERR_NOMEM);
    return ERR_OK;
}

void keymgr_grants_clear(struct keymgr_grants *g)
{
    bytes_wipe(g->grant, sizeof g->grant);
    bytes_wipe(g->attempts, sizeof g->attempts);
}

void keymgr_grants_close(struct keymgr_grants *g)
{
    if (g != NULL) {
        bytes_wipe(g, sizeof *g);
        free(g);
    }
}

/* Keyring ids are random, so their first 8 bytes identify the owner. */
static uint64_t owner_of(const uint8_t keyring_id[ID_SIZE])
{
    return get_u64(keyring_id);
}

/* -- authorizations ------------------------------------------------------------------ */

/* Returns a free or expired slot, or else the oldest slot of the keyring that has the most. */
static unsigned choose_slot(const struct keymgr_grants *g, uint64_t now_ms)
{
    struct keymgr_share share[LIMIT_GRANTS];
    for (unsigned i = 0; i < LIMIT_GRANTS; i++) {
        const struct grant *x = &g->grant[i];
        if (x->kind == 0 || now_ms >= x->until_ms) {
            return i;
        }
        share[i] = (struct keymgr_share){ owner_of(x->keyring_id), x->made };
    }
    return keymgr_share_victim(share, LIMIT_GRANTS);
}

enum err keymgr_grants_make(struct keymgr_grants *g,
                            const struct keymgr_grant_of *of,
                            uint64_t now_ms,
                            uint8_t id[KEYMGR_GRANT_ID])
{
    const unsigned slot = choose_slot(g, now_ms);
    struct grant *x = &g->grant[slot];
    bytes_wipe(x, sizeof *x);
    put_u16(x->id, (uint16_t)slot);
    memcpy(x->id + CORE_PREFIX_AT, of->core_id, CORE_PREFIX);
    TRY(crypt_random(x->id + RANDOMNESS_AT, KEYMGR_GRANT_ID - RANDOMNESS_AT));
    memcpy(x->keyring_id, of->keyring_id, ID_SIZE);
    memcpy(x->family, of->family, ID_SIZE);
    memcpy(x->object_id, of->object_id, ID_SIZE);
    x->kind = of->kind;
    x->until_ms = now_ms + (of->kind == KEYMGR_GRANT_KEY ? GRANT_MS : GRANT_ONCE_MS);
    x->made = ++g->made;
    memcpy(id, x->id, KEYMGR_GRANT_ID);
    return ERR_OK;
}

/* Returns the authorization, or NULL if it does not exist or belongs to another login. */
static struct grant *find(struct keymgr_grants *g,
                          const struct keymgr_grant_of *of,
                          const uint8_t id[KEYMGR_GRANT_ID])
{
    const unsigned slot = get_u16(id);
    struct grant *x = slot < LIMIT_GRANTS ? &g->grant[slot] : NULL;
    if (x == NULL || x->kind == 0 ||
        !secret_equal(bytes_of(x->id, KEYMGR_GRANT_ID), bytes_of(id, KEYMGR_GRANT_ID)) ||
        !id_equal(x->family, of->family) || !id_equal(x->keyring_id, of->keyring_id)) {
        return NULL;
    }
    return x;
}

enum err keymgr_grants_use(struct keymgr_grants *g,
                           const struct keymgr_grant_of *of,
                           const uint8_t id[KEYMGR_GRANT_ID],
                           uint64_t now_ms)
{
    struct grant *x;
    if (!memory_equal(id + CORE_PREFIX_AT, of->core_id, CORE_PREFIX)) {
        return ERR_KEY_AUTH_ELSEWHERE;
    }
    x = find(g, of, id);
    if (x == NULL || x->kind != of->kind || !id_equal(x->object_id, of->object_id) ||
        now_ms >= x->until_ms) {
        return ERR_KEY_AUTH;
    }
    if (x->kind != KEYMGR_GRANT_KEY) {
        bytes_wipe(x, sizeof *x);
    }
    return ERR_OK;
}

enum err keymgr_grants_end(struct keymgr_grants *g,
                           const struct keymgr_grant_of *of,
                           const uint8_t id[KEYMGR_GRANT_ID])
{
    struct grant *x;
    if (!memory_equal(id + CORE_PREFIX_AT, of->core_id, CORE_PREFIX)) {
        return ERR_KEY_AUTH_ELSEWHERE;
    }
    x = find(g, of, id);
    if (x != NULL) {
        bytes_wipe(x, sizeof *x);
    }
    return ERR_OK;
}

/* -- attempts -- */

static const uint8_t all_others[ID_SIZE];

static bool is_free(const struct attempts *t, uint64_t now_ms)
{
    return t->count == 0 || now_ms - t->last_ms > GRANT_MS;
}

/* Returns the key's unexpired row of failed attempts, or NULL. */
static struct attempts *find_attempts(struct keymgr_grants *g,
                                      const uint8_t keyring_id[ID_SIZE],
                                      const uint8_t object_id[ID_SIZE],
                                      uint64_t now_ms)
{
    for (unsigned i = 0; i < LIMIT_KEY_ATTEMPTS; i++) {
        struct attempts *t = &g->attempts[i];
        if (!is_free(t, now_ms) && id_equal(t->object_id, object_id) &&
            id_equal(t->keyring_id, keyring_id)) {
            return t;
        }
    }
    return NULL;
}

/* Returns the oldest row of the keyring with the most rows. Its shared row is chosen last. */
static struct attempts *eviction_candidate(struct keymgr_grants *g)
{
    struct keymgr_share share[LIMIT_KEY_ATTEMPTS];
    for (unsigned i = 0; i < LIMIT_KEY_ATTEMPTS; i++) {
        const struct attempts *t = &g->attempts[i];
        const bool others = id_equal(t->object_id, all_others);
        share[i] =
            (struct keymgr_share){ owner_of(t->keyring_id), others ? UINT64_MAX : t->last_ms };
    }
    return &g->attempts[keymgr_share_victim(share, LIMIT_KEY_ATTEMPTS)];
}

/* Frees a row without losing its count: the keyring's shared row takes the higher of the two.
 * Returns NULL if no keyring has two rows. */
static struct attempts *merge_attempts(struct keymgr_grants *g, uint64_t now_ms)
{
    struct attempts *t = eviction_candidate(g);
    const struct attempts before = *t;
    struct attempts *others = find_attempts(g, t->keyring_id, all_others, now_ms);
    if (others == NULL) {
        memset(t->object_id, 0, ID_SIZE);
        others = t;
        t = eviction_candidate(g);
    }
    if (t == others) {
        *t = before;
        return NULL;
    }
    if (t->count > others->count) {
        others->count = t->count;
    }
    if (t->last_ms > others->last_ms) {
        others->last_ms = t->last_ms;
    }
    return t;
}

static struct attempts *take_attempts(struct keymgr_grants *g,
                                      const struct keymgr_grant_of *of,
                                      uint64_t now_ms)
{
    struct attempts *t = NULL;
    for (unsigned i = 0; i < LIMIT_KEY_ATTEMPTS && t == NULL; i++) {
        t = is_free(&g->attempts[i], now_ms) ? &g->attempts[i] : NULL;
    }
    if (t == NULL) {
        t = merge_attempts(g, now_ms);
    }
    if (t == NULL) {
        return NULL;
    }
    memset(t, 0, sizeof *t);
    memcpy(t->keyring_id, of->keyring_id, ID_SIZE);
    memcpy(t->object_id, of->object_id, ID_SIZE);
    return t;
}

/* Returns the key's own row, or else the keyring's shared row, or NULL. */
static struct attempts *attempts_of(struct keymgr_grants *g,
                                    const struct keymgr_grant_of *of,
                                    uint64_t now_ms)
{
    struct attempts *t = find_attempts(g, of->keyring_id, of->object_id, now_ms);
    if (t != NULL) {
        return t;
    }
    return find_attempts(g, of->keyring_id, all_others, now_ms);
}

/* ERR_BUSY: no row is free. An attempt that cannot be counted is not made. */
static enum err attempts_for(struct keymgr_grants *g,
                             const struct keymgr_grant_of *of,
                             uint64_t now_ms,
                             struct attempts **out)
{
    *out = attempts_of(g, of, now_ms);
    if (*out == NULL) {
        *out = take_attempts(g, of, now_ms);
    }
    REQUIRE(*out != NULL, ERR_BUSY);
    return ERR_OK;
}

enum err keymgr_grants_try(struct keymgr_grants *g,
                           const struct keymgr_grant_of *of,
                           uint64_t limit,
                           uint64_t now_ms)
{
    struct attempts *t = NULL;
    TRY(attempts_for(g, of, now_ms, &t));
    REQUIRE(t->count < limit, ERR_PIN_LOCKED);
    t->count++;
    t->last_ms = now_ms;
    return ERR_OK;
}

enum err keymgr_grants_try_delayed(struct keymgr_grants *g,
                                   const struct keymgr_grant_of *of,
                                   uint64_t now_ms,
                                   uint64_t *wait_s)
{
    struct attempts *t = NULL;
    TRY(attempts_for(g, of, now_ms, &t));
    if (t->count >= LIMIT_MAX_FAIL) {
        const uint64_t until_ms = t->last_ms + 1000 * role_delay_s(t->count - LIMIT_MAX_FAIL);
        if (now_ms < until_ms) {
            *wait_s = (until_ms - now_ms + 999) / 1000;
            return ERR_PIN_WAIT;
        }
    }
    t->count++;
    t->last_ms = now_ms;
    return ERR_OK;
}

/* Keys may share a window, since a full one delays nothing but data that is known to be wrong. */
enum err keymgr_grants_repeat(struct keymgr_grants *g,
                              const struct keymgr_grant_of *of,
                              uint64_t now_ms,
                              uint64_t *wait_s)
{
    const uint64_t key = owner_of(of->keyring_id) ^ get_u64(of->object_id);
    return keymgr_repeats_admit(&g->repeats[key % LIMIT_REPEAT_WINDOWS], now_ms, wait_s);
}

void keymgr_grants_succeeded(struct keymgr_grants *g,
                             const struct keymgr_grant_of *of,
                             uint64_t now_ms)
{
    struct attempts *t = attempts_of(g, of, now_ms);
    if (t != NULL && id_equal(t->object_id, of->object_id)) {
        memset(t, 0, sizeof *t);
    } else if (t != NULL) {
        t->count--; /* a shared row: undo only this attempt */
    }
}
