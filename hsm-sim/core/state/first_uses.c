/* SPDX-License-Identifier: Apache-2.0 */
/* Admits the records of first uses, and reports how many were left out. */
#include "hsm-sim/core/state/first_uses.h"

#include <string.h>

#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/time.h"

static struct keymgr_first_user *user_of(struct keymgr_first_uses *f, const uint8_t client[32])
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
static bool admits(const struct keymgr *k, const struct keymgr_first_user *user)
{
    const struct keymgr_first_uses *f = &k->acts.firsts;
    const bool had_few =
        user->recorded < LIMIT_AUDIT_FIRSTS_EACH || user == &f->user[LIMIT_AUDIT_FIRSTS_CLIENTS];
    return f->recorded < (had_few ? LIMIT_AUDIT_FIRSTS : LIMIT_AUDIT_FIRSTS / 2) &&
           audit_log_takes_first_uses(k->acts.log);
}

enum err keymgr_first_uses_add(struct keymgr *k, const struct audit_use *use)
{
    struct keymgr_first_uses *f = &k->acts.firsts;
    struct audit_record r;
    const bool named = use->first == AUDIT_USE_FIRST;
    if ((named && audit_known_has(f->known, use)) || !audit_use_record(use, keymgr_now_s(k), &r)) {
        return ERR_OK;
    }
    struct keymgr_first_user *user = user_of(f, use->client);
    if (!named || !admits(k, user)) {
        user->left_out += use->times;
        return ERR_OK;
    }
    f->recorded++;
    user->recorded++;
    audit_known_add(f->known, use);
    return keymgr_events_add(k, &r);
}

static enum err report(struct keymgr *k, struct keymgr_first_user *user)
{
    struct audit_record r = {
        .class = AUDIT_FIRST,
        .what = "first uses left out",
        .time_s = keymgr_now_s(k),
        .times = user->left_out > UINT32_MAX ? UINT32_MAX : (uint32_t)user->left_out,
    };
    memcpy(r.client, user->client, sizeof r.client);
    user->left_out = 0;
    user->reported = true;
    return keymgr_events_add(k, &r);
}

/* A client's first omission is reported at once, and the others when the period ends. It ends only
 * while the log takes first uses, so the counts cannot fill the log either. */
enum err keymgr_first_uses_report(struct keymgr *k, bool closing)
{
    struct keymgr_first_uses *f = &k->acts.firsts;
    const uint64_t now_ms = clock_boot_ms(k->clock);
    const bool ends = closing || (now_ms >= f->until_ms && audit_log_takes_first_uses(k->acts.log));
    for (unsigned i = 0; i <= LIMIT_AUDIT_FIRSTS_CLIENTS; i++) {
        if (f->user[i].left_out > 0 && (ends || !f->user[i].reported)) {
            TRY(report(k, &f->user[i]));
        }
    }
    if (ends) {
        *f = (struct keymgr_first_uses){ .known = f->known,
                                         .until_ms = now_ms + LIMIT_AUDIT_FIRSTS_MS };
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
