/* SPDX-License-Identifier: Apache-2.0 */
/* Admits the records of first uses, and reports how many were left out. */
#include "hsm-sim/core/state/first_uses.h"

#include <string.h>

#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/time.h"

static const struct bounds {
    unsigned records, each, share;
    const char *left_out;
} bounds[QUOTAS] = {
    [QUOTA_FIRSTS] = { LIMIT_AUDIT_FIRSTS, LIMIT_AUDIT_FIRSTS_EACH, LIMIT_AUDIT_FIRSTS_SHARE,
                       "first uses left out" },
    [QUOTA_CALLERS] = { LIMIT_AUDIT_CALLERS, LIMIT_AUDIT_CALLERS_EACH, LIMIT_AUDIT_CALLERS_SHARE,
                        AUDIT_CALLERS_LEFT_OUT },
    [QUOTA_CHANGES] = { LIMIT_AUDIT_CHANGES, LIMIT_AUDIT_CHANGES_EACH, LIMIT_AUDIT_CHANGES_SHARE,
                        AUDIT_CALLERS_LEFT_OUT " of changes" },
};

static struct keymgr_first_user *user_of(struct keymgr_quota *f, const uint8_t client[32])
{
    unsigned at = 0;
    while (at < f->clients && !memory_equal(f->user[at].client, client, sizeof f->user->client)) {
        at++;
    }
    if (at == f->clients && at < LIMIT_AUDIT_FIRSTS_CLIENTS) {
        memcpy(f->user[f->clients++].client, client, sizeof f->user->client);
    }
    return &f->user[at];
}

/* Half of the period's records are kept for clients that have had few, so that a client with many
 * keys cannot hide another's uses. */
bool keymgr_quota_take(struct keymgr *k,
                       enum keymgr_quota_kind kind,
                       const uint8_t client[32],
                       uint32_t times)
{
    const struct bounds *b = &bounds[kind];
    struct keymgr_quota *f = &k->acts.firsts.quota[kind];
    struct keymgr_first_user *user = user_of(f, client);
    const bool had_few = user->recorded < b->each || user == &f->user[LIMIT_AUDIT_FIRSTS_CLIENTS];
    if (f->recorded >= (had_few ? b->records : b->records / 2) ||
        !audit_log_is_below(k->acts.log, b->share)) {
        user->left_out += times;
        return false;
    }
    f->recorded++;
    user->recorded++;
    return true;
}

enum err keymgr_first_uses_add(struct keymgr *k, const struct audit_use *use)
{
    struct keymgr_first_uses *f = &k->acts.firsts;
    struct audit_record r;
    const bool named = use->first == AUDIT_USE_FIRST;
    if ((named && audit_known_has(f->known, use)) || !audit_use_record(use, keymgr_now_s(k), &r)) {
        return ERR_OK;
    }
    if (!named) {
        user_of(&f->quota[QUOTA_FIRSTS], use->client)->left_out += use->times;
    }
    if (!named || !keymgr_quota_take(k, QUOTA_FIRSTS, use->client, use->times)) {
        return ERR_OK;
    }
    audit_known_add(f->known, use);
    return keymgr_events_add(k, &r);
}

static enum err report(struct keymgr *k, const char *what, struct keymgr_first_user *user)
{
    struct audit_record r = {
        .class = AUDIT_FIRST,
        .what = what,
        .time_s = keymgr_now_s(k),
        .times = user->left_out > UINT32_MAX ? UINT32_MAX : (uint32_t)user->left_out,
    };
    memcpy(r.client, user->client, sizeof r.client);
    user->left_out = 0;
    user->reported = true;
    return keymgr_events_add(k, &r);
}

/* A client's first omission is reported at once, and the others when the period ends. It ends only
 * while the log takes such records, so the counts cannot fill the log either. */
enum err keymgr_first_uses_report(struct keymgr *k, bool closing)
{
    const uint64_t now_ms = clock_boot_ms(k->clock);
    for (unsigned kind = 0; kind < QUOTAS; kind++) {
        struct keymgr_quota *f = &k->acts.firsts.quota[kind];
        const bool ends = closing || (now_ms >= f->until_ms &&
                                      audit_log_is_below(k->acts.log, bounds[kind].share));
        for (unsigned i = 0; i <= LIMIT_AUDIT_FIRSTS_CLIENTS; i++) {
            if (f->user[i].left_out == 0 || (f->user[i].reported && !ends)) {
                continue;
            }
            TRY(report(k, bounds[kind].left_out, &f->user[i]));
        }
        if (ends) {
            *f = (struct keymgr_quota){ .until_ms = now_ms + LIMIT_AUDIT_FIRSTS_MS };
        }
    }
    return ERR_OK;
}

enum err keymgr_first_uses_begin(struct keymgr *k)
{
    char text[AUDIT_CHOICE_TEXT];
    struct audit_record r = { .class = AUDIT_LOGMANAGE,
                              .what = "default audit classes applied",
                              .time_s = keymgr_now_s(k) };
    if (k->acts.log == NULL || !audit_log_set_raised(k->acts.log, true)) {
        return ERR_OK;
    }
    audit_choice_text(audit_log_classes(k->acts.log), text);
    r.note_size = strlen(text);
    memcpy(r.note, text, r.note_size);
    TRY(keymgr_events_add(k, &r));
    return keymgr_events_commit(k);
}
