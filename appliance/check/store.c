/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the files in a stopped member's store/, and says what its next start would do. */
#include <fcntl.h>
#include <stdio.h>

#include "appliance/check/report.h"
#include "base/file.h"
#include "base/syserr.h"
#include "base/time_file.h"
#include "cluster/store_verdict.h"
#include "keyring/store/scan.h"

static const char *remedy_of(const struct store_verdict *v)
{
    if (v->action != STORE_STAY_DOWN && store_verdict_has_others(v)) {
        return CHECK_START;
    }
    return store_verdict_remedy(v);
}

/* Returns whether it reported damage. */
static bool show_rows(struct check_report *r, const char *remedy, const struct store_scan *s)
{
    const struct scrub *g = &s->found;
    const unsigned before = r->damages;
    char text[2 * STORE_KEY_MAX + 32];
    check_number(r, "applied", s->index);
    check_field(r, "digest", hex_from(bytes_of(s->digest, DIGEST_SIZE), text));
    check_number(r, "keyrings", s->keyrings);
    check_number(r, "objects", s->objects);
    check_number(r, "rows", g->rows);
    if (g->error != ERR_OK) {
        check_damage(r, remedy, "store: unreadable pages: %s", err_text(g->error));
    }
    if (g->differs) {
        check_damage(r, remedy, "store: the digest of the rows does not match the stored digest");
    }
    for (unsigned i = 0; i < g->damaged && i < LIMIT_SCRUB_ROWS; i++) {
        scrub_row_text(&g->row[i], text, sizeof text);
        check_damage(r, remedy, "store: damaged row: %s", text);
    }
    if (g->damaged > LIMIT_SCRUB_ROWS) {
        check_damage(r, remedy, "store: %llu damaged rows in total",
                     (unsigned long long)g->damaged);
    }
    if (s->relations[0] != '\0') {
        check_damage(r, remedy, "store: %s", s->relations);
    }
    return r->damages > before;
}

static void show_corrections(struct check_report *r, const struct store_verdict *v)
{
    if (v->misnamed) {
        check_damage(r, CHECK_START, "store: CURRENT does not name the sound store in %u",
                     v->number);
    }
    if (v->wrong_row) {
        check_damage(r, CHECK_START, "store: its record of this member's identity is wrong");
    }
    if (v->marked && !v->misnamed) {
        check_damage(r, CHECK_START, "store: marked as damaged");
    }
}

static void show_copies(struct check_report *r, const struct store_verdict *v)
{
    for (unsigned i = 0; i < IDENTITY_COPIES; i++) {
        const char *directory = i == 0 ? "store" : "raft";
        if (v->copies[i] == IDENTITY_DAMAGED) {
            check_damage(r, CHECK_START, "%s: identity is damaged", directory);
        } else if (v->copies[i] == IDENTITY_MISSING && v->known) {
            check_damage(r, CHECK_START, "%s: identity is missing", directory);
        }
    }
}

static void show_misjudged(struct check_report *r, const char *dir, unsigned number)
{
    static char remedy[sizeof STORE_REMEDY_PUT_BACK + SETTINGS_PATH];
    char path[STORE_PATH] = "";
    (void)snprintf(remedy, sizeof remedy, STORE_REMEDY_PUT_BACK, dir);
    if (store_directory_path(dir, number, NULL, path) == ERR_OK) {
        check_damage(r, remedy, "store: " REPAIR_OLDER_RELEASE ", and moved it to %s", path);
    }
}

static void show_store(struct check_report *r, const char *dir, const struct store_verdict *v)
{
    static struct store_scan scan;
    if (v->misjudged != 0) {
        show_misjudged(r, dir, v->misjudged);
        return;
    }
    const bool rows = store_scan(dir, &scan) == ERR_OK && show_rows(r, remedy_of(v), &scan);
    if (v->action == STORE_USE) {
        r->store_logged = v->misnamed ? 0 : scan.logged;
        show_corrections(r, v);
    } else if (v->marked && v->action == STORE_REPLACE) {
        check_damage(r, CHECK_START,
                     "store: marked as damaged; the member fetches another member's state at its "
                     "next start");
    } else if (!rows) {
        check_damage(r, remedy_of(v), "store: %s", v->cause);
    }
}

void check_time_file(struct check_report *r, const char *dir, const char *name)
{
    char path[PATH_MAX];
    uint64_t time_s = 0;
    (void)snprintf(path, sizeof path, "%s/%s", dir, name);
    if (time_file_read(path, &time_s) == ERR_CORRUPT) {
        check_problem(r, CHECK_CONSISTENT, "warning: %s holds no time; the member does without it",
                      path);
    }
}

void check_store(struct check_report *r, const struct settings *s, struct store_verdict *v)
{
    const struct identity_dirs dirs = { s->store, s->raft };
    const enum err e = store_verdict(dirs, true, v);
    if (e == ERR_BUSY) {
        check_problem(r, CHECK_UNREADABLE,
                      "store: in use by another process: stop the member first");
    } else if (e == ERR_VERSION) {
        check_damage(r, "install a newer release", "store: cannot be opened: %s", err_text(e));
    } else if (e != ERR_OK) {
        check_problem(r, CHECK_UNREADABLE, "store: cannot be opened: %s", syserr_text(e));
    } else if (v->action == STORE_NEW) {
        check_problem(r, CHECK_ABSENT,
                      "store: %s contains no store; if this was a member, delete it from its "
                      "cluster and let it join again (docs/operations/damage.md)",
                      s->store);
    } else {
        show_store(r, s->store, v);
        show_copies(r, v);
        check_time_file(r, s->store, "LAST_DAMAGE");
    }
}
