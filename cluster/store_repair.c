/* SPDX-License-Identifier: Apache-2.0 */
/* Corrects what is wrong around a sound store, or sets a damaged one aside. Main thread. */
#include "cluster/store_repair.h"

#include <stdio.h>

#include "base/log.h"
#include "base/repair.h"
#include "base/syserr.h"
#include "cluster/link/damage.h"
#include "cluster/link/identity_sync.h"
#include "keyring/store/format.h"
#include "keyring/store/replace.h"

/* An older copy is no repair, since a crash between the two writes leaves one. A copy that was lost
 * with the store is part of that repair. If both are lost, the cluster writes them from the store.
 * The file must announce this release's format before the store can reach it. */
static void restore_copies(struct identity_dirs dirs, struct store_verdict *v)
{
    const uint32_t format = store_format_of(COMMAND_VERSION);
    bool rewrite = v->wrong_file || v->id.format != format;
    v->id.format = format;
    for (unsigned i = 0; i < IDENTITY_COPIES; i++) {
        const bool lost = v->known && v->copies[i] == IDENTITY_MISSING && v->action == STORE_USE;
        if (lost || v->copies[i] == IDENTITY_DAMAGED) {
            repair_note(REPAIR_IDENTITY, "%s/identity is %s", i == 0 ? dirs.store : dirs.raft,
                        lost ? "missing" : "damaged");
        }
        rewrite |= v->copies[i] != IDENTITY_CURRENT;
    }
    if (v->known && rewrite) {
        const enum err e = identity_save(dirs, &v->id);
        if (e != ERR_OK) {
            log_error("cannot save this member's identity: %s", syserr_text(e));
        }
    }
}

static enum err use(const char *dir, const struct store_verdict *v, struct store **out)
{
    if (v->misnamed) {
        TRY(store_directory_set_current(dir, v->number));
        repair_note(REPAIR_STORE, "%s/CURRENT did not name the sound store in %s/%u", dir, dir,
                    v->number);
    }
    if (v->wrong_mark) {
        TRY(store_directory_unmark(dir, v->number));
        repair_note(REPAIR_STORE, "%s/%u is marked as damaged, but is sound", dir, v->number);
    }
    TRY(store_open(dir, out));
    if (v->wrong_row) {
        TRY(identity_put(*out, &v->id));
        repair_note(REPAIR_IDENTITY, "the store's record of this member's identity is wrong");
    }
    return ERR_OK;
}

/* The store that CURRENT names goes first, so that it is the one that is kept longest. Beside
 * a placeholder there is only an interrupted state transfer, and store_open removes both. */
static enum err set_aside(const char *dir, const struct store_verdict *v)
{
    if (v->placeholder) {
        return ERR_OK;
    }
    for (unsigned i = 0; i < v->stores.count; i++) {
        if (v->stores.number[i] != v->number) {
            continue;
        }
        TRY(store_directory_set_aside(dir, v->number));
    }
    for (unsigned i = 0; i < v->stores.count; i++) {
        if (v->stores.number[i] == v->number) {
            continue;
        }
        TRY(store_directory_set_aside(dir, v->stores.number[i]));
    }
    return ERR_OK;
}

/* A placeholder is made again at each start, so that its own damage cannot hinder the repair. */
static enum err replace(const char *dir,
                        const struct store_verdict *v,
                        uint64_t now_s,
                        struct store **out)
{
    TRY(set_aside(dir, v));
    TRY(store_placeholder_open(dir, v->stores.number[0] + 1, v->floor, now_s, out));
    return identity_put(*out, &v->id);
}

/* Whether the daemon that marked the store has recorded the repair. */
static bool is_recorded(const char *dir, const struct store_verdict *v)
{
    struct repair_history history;
    repair_get(&history);
    return v->placeholder || v->misjudged != 0 ||
           (v->marked && store_directory_marked_s(dir) != 0 && history.of_kind[REPAIR_STORE] > 0);
}

static enum err record(
    const char *dir, const struct store_verdict *v, uint64_t now_s, char *text, size_t text_size)
{
    const uint64_t before_s = store_directory_marked_s(dir);
    if (is_recorded(dir, v)) {
        return ERR_OK;
    }
    repair_note(REPAIR_STORE, "%s/%s", dir, v->cause);
    TRY(store_directory_note_damage(dir, now_s));
    if (!v->marked && store_damage_is_recent(before_s, now_s)) {
        (void)snprintf(text, text_size, "%s; " STORE_DAMAGE_REMEDY, v->cause);
        return ERR_CORRUPT;
    }
    return ERR_OK;
}

static enum err carry_out(const char *dir,
                          struct store_verdict *v,
                          uint64_t now_s,
                          struct store **out,
                          char *text,
                          size_t text_size)
{
    if (v->action == STORE_NEW || v->action == STORE_USE) {
        const enum err e = use(dir, v, out);
        REQUIRE(e == ERR_CORRUPT, e);
        store_close(*out);
        *out = NULL;
        store_verdict_reject(v, "data.mdb: it cannot be opened");
    }
    if (v->action == STORE_STAY_DOWN) {
        (void)snprintf(text, text_size, "%s; %s", v->cause, store_verdict_remedy(v));
        return ERR_CORRUPT;
    }
    TRY(replace(dir, v, now_s, out));
    return record(dir, v, now_s, text, text_size);
}

/* Clears the disk of the older release's blame. The store may be outdated, so only the operator's
 * request brings it back, and then `v` becomes the verdict on it. */
static enum err handle_misjudged(struct identity_dirs dirs, struct store_verdict *v)
{
    repair_excuse(REPAIR_STORE);
    store_directory_forget_damage(dirs.store);
    if (!store_directory_put_back_is_requested(dirs.store)) {
        log_warn(REPAIR_OLDER_RELEASE ": " STORE_REMEDY_PUT_BACK, dirs.store);
        return ERR_OK;
    }
    TRY(store_directory_put_back(dirs.store, v->misjudged));
    repair_note(REPAIR_STORE, REPAIR_OLDER_RELEASE ", and the operator has put it back");
    return store_verdict(dirs, false, v);
}

enum err store_repair_open(struct identity_dirs dirs,
                           uint64_t now_s,
                           struct store_verdict *verdict,
                           struct store **out,
                           char *text,
                           size_t text_size)
{
    const bool full = store_directory_check_is_requested(dirs.store);
    *out = NULL;
    if (full) {
        log_info("checking the whole store, because the last daemon failed");
    }
    TRY(store_verdict(dirs, full, verdict));
    if (verdict->misjudged != 0) {
        TRY(handle_misjudged(dirs, verdict));
    } else if (store_directory_put_back_is_requested(dirs.store)) {
        log_warn("ignoring %s/" STORE_PUT_BACK_NAME ": no sound store waits to be put back",
                 dirs.store);
    }
    store_directory_drop_put_back_request(dirs.store);
    restore_copies(dirs, verdict);
    const enum err e = carry_out(dirs.store, verdict, now_s, out, text, text_size);
    if (e != ERR_OK) {
        store_close(*out);
        *out = NULL;
        return e;
    }
    store_directory_checked(dirs.store);
    return ERR_OK;
}
