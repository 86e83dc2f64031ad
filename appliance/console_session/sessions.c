/* SPDX-License-Identifier: Apache-2.0 */
/* The table of console sessions. */
#include "appliance/console_session/sessions.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/crypt/crypt.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

struct console_sessions {
    pthread_mutex_t lock;
    struct console_session slot[LIMIT_CONSOLE_SESSIONS];
};

const char *console_method_name(enum console_method method)
{
    static const char *const names[] = { "unused link", "link", "certificate", "oidc" };
    return names[method];
}

enum err console_sessions_open(struct appliance *a)
{
    a->browsers = calloc(1, sizeof *a->browsers);
    REQUIRE(a->browsers != NULL && pthread_mutex_init(&a->browsers->lock, NULL) == 0, ERR_NOMEM);
    return ERR_OK;
}

void console_sessions_close(struct appliance *a)
{
    if (a->browsers != NULL) {
        (void)pthread_mutex_destroy(&a->browsers->lock);
        free(a->browsers);
        a->browsers = NULL;
    }
}

static uint64_t end_ms(const struct appliance *a, const struct console_session *s)
{
    if (s->method == CONSOLE_UNUSED_LINK) {
        return s->started_ms + UINT64_C(1000) * LIMIT_CONSOLE_LINK_S;
    }
    const uint64_t idle = s->used_ms + 1000 * a->settings->console.idle_s;
    const uint64_t latest = s->started_ms + 1000 * a->settings->console.session_s;
    return idle < latest ? idle : latest;
}

uint64_t console_session_expiry(const struct appliance *a, const struct console_session *s)
{
    return s->started_s + (end_ms(a, s) - s->started_ms) / 1000;
}

static bool is_current(const struct appliance *a, const struct console_session *s)
{
    return s->id[0] != '\0' && clock_boot_ms(a->clock) < end_ms(a, s);
}

/* Looks up the account's number. ERR_NOTFOUND if the account or credential is gone or expired. */
static enum err account_number(const struct appliance *a,
                               const struct admin_who *who,
                               unsigned *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__AccountRow *row = NULL;
    bool valid = !who->has_key;
    *out = 0;
    if (admin_is_root(who)) {
        return ERR_OK;
    }
    TRY(store_view_open(a->store, &view));
    TRY(query_account(view, who->account, &row));
    for (size_t i = 0; i < row->n_keys && !valid; i++) {
        const Ringkeep__AccountKey *key = row->keys[i];
        valid = bytes_equal(wire_bytes(key->id), bytes_of(who->key, sizeof who->key)) &&
                (!key->has_end_s || key->end_s > clock_wall_s(a->clock));
    }
    *out = row->number;
    REQUIRE(valid, ERR_NOTFOUND);
    return ERR_OK;
}

static bool has_account(const struct appliance *a, const struct console_session *s)
{
    unsigned number = 0;
    const enum err e = account_number(a, &s->who, &number);
    if (e == ERR_NOTFOUND) {
        console_session_end(a, s->id);
    }
    return e == ERR_OK && number == s->who.number;
}

/* An account displaces only its own sessions, unless it has none and the table is full. */
static struct console_session *choose_slot(const struct appliance *a, const char *account)
{
    struct console_session *vacant = NULL, *own = NULL, *oldest = a->browsers->slot;
    unsigned count = 0;
    for (size_t i = 0; i < LIMIT_CONSOLE_SESSIONS; i++) {
        struct console_session *s = &a->browsers->slot[i];
        if (s->used_ms < oldest->used_ms) {
            oldest = s;
        }
        if (!is_current(a, s)) {
            if (vacant == NULL) {
                vacant = s;
            }
        } else if (strcmp(s->who.account, account) == 0) {
            count++;
            if (own == NULL || s->used_ms < own->used_ms) {
                own = s;
            }
        }
    }
    if (vacant != NULL && count < LIMIT_CONSOLE_SESSIONS_OF_ONE) {
        return vacant;
    }
    return own != NULL ? own : oldest;
}

enum err console_session_add(const struct appliance *a,
                             struct console_session *s,
                             char secret[CONSOLE_SECRET + 1])
{
    uint8_t random[(CONSOLE_SECRET + CONSOLE_ID) / 2];
    s->who.kind = ADMIN_HTTPS;
    s->who.browser = true;
    TRY(account_number(a, &s->who, &s->who.number));
    TRY(crypt_random(random, sizeof random));
    const struct bytes text = bytes_of_text(hex_from(bytes_of(random, CONSOLE_SECRET / 2), secret));
    (void)hex_from(bytes_of(random + CONSOLE_SECRET / 2, CONSOLE_ID / 2), s->id);
    bytes_wipe(random, sizeof random);
    digest_sha256(&text, 1, s->hash);
    s->started_s = clock_wall_s(a->clock);
    s->started_ms = s->used_ms = clock_boot_ms(a->clock);
    (void)pthread_mutex_lock(&a->browsers->lock);
    *choose_slot(a, s->who.account) = *s;
    (void)pthread_mutex_unlock(&a->browsers->lock);
    return ERR_OK;
}

bool console_session_find(const struct appliance *a,
                          const char *secret,
                          enum console_use use,
                          struct console_session *out)
{
    const struct bytes text = bytes_of_text(secret);
    uint8_t hash[DIGEST_SIZE];
    bool found = false;
    digest_sha256(&text, 1, hash);
    (void)pthread_mutex_lock(&a->browsers->lock);
    for (size_t i = 0; i < LIMIT_CONSOLE_SESSIONS && !found; i++) {
        struct console_session *s = &a->browsers->slot[i];
        found = secret_equal(bytes_of(hash, sizeof hash), bytes_of(s->hash, sizeof hash)) &&
                is_current(a, s) && (s->method == CONSOLE_UNUSED_LINK) == (use == CONSOLE_REDEEM);
        if (found) {
            if (use == CONSOLE_TOUCH) {
                s->used_ms = clock_boot_ms(a->clock);
            }
            *out = *s;
        }
        if (found && use == CONSOLE_REDEEM) {
            s->id[0] = '\0';
        }
    }
    (void)pthread_mutex_unlock(&a->browsers->lock);
    return found && has_account(a, out);
}

bool console_session_at(const struct appliance *a, size_t slot, struct console_session *out)
{
    if (a->browsers == NULL) {
        return false;
    }
    (void)pthread_mutex_lock(&a->browsers->lock);
    *out = a->browsers->slot[slot];
    (void)pthread_mutex_unlock(&a->browsers->lock);
    return is_current(a, out) && has_account(a, out);
}

void console_session_end(const struct appliance *a, const char *id)
{
    (void)pthread_mutex_lock(&a->browsers->lock);
    for (size_t i = 0; i < LIMIT_CONSOLE_SESSIONS; i++) {
        if (strcmp(a->browsers->slot[i].id, id) == 0) {
            a->browsers->slot[i].id[0] = '\0';
        }
    }
    (void)pthread_mutex_unlock(&a->browsers->lock);
}
