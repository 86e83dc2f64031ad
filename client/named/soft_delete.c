/* SPDX-License-Identifier: Apache-2.0 */
/* Soft-deletes and restores a key. Repeating an interrupted call completes it. */
#include "client/named/soft_delete.h"

#include <sys/param.h>

#include "client/base/limits.h"
#include "client/base/text.h"
#include "client/cluster_version.h"
#include "client/named/change.h"
#include "client/named/restrict.h"

#define SPACE "gateway/soft-delete"
#define NOTE_SIZE 12u        /* u64 counter, u32 flags of the earlier use */
#define AHEAD_US 1000000u    /* a version's counter can be slightly later than its record's */
#define PENDING_US 60000000u /* how long a concurrent caller may still use the noted counter */

struct standing {
    struct restriction key, noted; /* the key's use now; the note, or zero */
    struct ringkeep_record record;
};

static enum err read_standing(const struct record_store *s, const char *name, struct standing *out)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    BUF_SCOPED value = { 0 };
    uint64_t since_s = 0;
    *out = (struct standing){ .record = { SPACE, name, 0 } };
    TRY(client_rules_since(s->client, s->keyring_id, &since_s));
    if (since_s == 0) { /* enabling the key would then also enable its disabled versions */
        client_text_set("finish the cluster's upgrade first, or use 'ringkeep key config'");
        return ERR_UNSUPPORTED;
    }
    const enum err e =
        (enum err)ringkeep_record_get(s->client, s->keyring_id, &out->record, RINGKEEP_LINEARIZABLE,
                                      (struct ringkeep_data *)&value);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    if (e == ERR_OK && value.size == NOTE_SIZE) {
        out->noted.use_counter = get_u64(value.data);
        out->noted.flags = get_u32(value.data + 8) & RESTRICTION_DECRYPT_ONLY;
    }
    TRY(named_load(s, name, RINGKEEP_LINEARIZABLE, &k));
    REQUIRE(named_is_usable(&k), ERR_NOTFOUND);
    TRY(named_restriction(s, &k.shown, 0, &out->key));
    out->key = restriction_only(out->key, RESTRICTION_USE);
    return ERR_OK;
}

static bool is_noted(const struct standing *x)
{
    return x->noted.use_counter != 0 && x->key.use_counter == x->noted.use_counter;
}

static enum err merge(const struct record_store *s, const char *name, struct restriction state)
{
    const struct restrict_request q = { .name = name, .change.state = state };
    return named_restrict(s, q, RINGKEEP_STATE_UNCHANGED, RINGKEEP_PROTECTION_UNCHANGED);
}

static enum err try_deletion(const struct record_store *s, const char *name)
{
    struct standing x;
    uint8_t note[NOTE_SIZE];
    TRY(read_standing(s, name, &x));
    if (x.key.flags == RESTRICTION_DISABLED) {
        REQUIRE(is_noted(&x), ERR_EXISTS);
        return merge(s, name, x.key);
    }
    struct restrict_request q = { .name = name, .keeps_disabled = true };
    uint64_t *counter = &q.change.state.use_counter;
    *counter = MAX(named_now_us(), x.key.use_counter + AHEAD_US);
    if (x.noted.use_counter > x.key.use_counter && x.noted.use_counter + PENDING_US > *counter) {
        *counter = x.noted.use_counter;
    }
    put_u64(note, *counter);
    put_u32(note + 8, x.key.flags);
    TRY((enum err)ringkeep_record_put(s->client, s->keyring_id, &x.record, note, sizeof note));
    return named_restrict(s, q, RINGKEEP_STATE_DISABLED, RINGKEEP_PROTECTION_UNCHANGED);
}

enum err named_soft_delete(const struct record_store *s, const char *name)
{
    enum err e = ERR_CONFLICT;
    for (unsigned i = 0; i < LIMIT_CLAIM_ATTEMPTS && e == ERR_CONFLICT; i++) {
        e = try_deletion(s, name);
    }
    return e;
}

enum err named_soft_restore(const struct record_store *s, const char *name)
{
    struct standing x;
    TRY(read_standing(s, name, &x));
    struct restriction lifted = x.noted;
    lifted.use_counter++;
    if (!is_noted(&x) && (x.noted.use_counter == 0 || !restriction_equal(x.key, lifted))) {
        return x.key.flags == RESTRICTION_DISABLED ? ERR_PROHIBITED : ERR_EXISTS;
    }
    TRY(merge(s, name, lifted));
    (void)ringkeep_record_delete(s->client, s->keyring_id, &x.record); /* it is spent anyway */
    return ERR_OK;
}

void named_soft_forget(const struct record_store *s, const char *name)
{
    (void)ringkeep_record_delete(s->client, s->keyring_id,
                                 &(struct ringkeep_record){ SPACE, name, 0 });
}
