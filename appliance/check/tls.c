/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the files in a stopped member's tls/. */
#include <unistd.h>

#include "appliance/backup/backup.h"
#include "appliance/check/report.h"
#include "appliance/state/tls_files.h"
#include "cluster/store_verdict.h"

#define REMEDY_ALONE                                                                               \
    "put tls/member.key back from a copy; without it the member serves, but no other can join "    \
    "until a backup is restored"

static const char *remedy_of(const struct tls_owner *owner,
                             const struct tls_files *f,
                             enum tls_file file)
{
    if (file > TLS_MEMBER_SPARE || !f->key_is_lost) {
        return CHECK_START;
    }
    if (owner->alone) {
        return REMEDY_ALONE;
    }
    return STORE_REMEDY_KEY;
}

static void check_schedule(struct check_report *r, const struct settings *s)
{
    char error[2 * SETTINGS_PATH];
    uint64_t every_h = 0, keep = 0;
    const enum err e = backup_schedule_read(s, &every_h, &keep, error, sizeof error);
    if (e == ERR_IO) {
        check_problem(r, CHECK_UNREADABLE, "tls: %s", error);
    } else if (e != ERR_OK && e != ERR_NOTFOUND) {
        check_damage(r, "start the member, and run 'ringkeep backup schedule' again", "tls: %s",
                     error);
    }
}

void check_tls(struct check_report *r, const struct settings *s, const struct store_verdict *v)
{
    const struct tls_owner owner = { .pinned = v->member ? v->id.spki_hash : NULL,
                                     .alone = !store_verdict_has_others(v) };
    struct tls_files f;
    if (access(s->tls, F_OK) != 0 && !v->known) {
        return; /* a copy of the data only */
    }
    tls_files_examine(s, &owner, &f);
    for (unsigned i = 0; i < TLS_FILES; i++) {
        const char *name = tls_file_name(i), *remedy = remedy_of(&owner, &f, i);
        if (f.state[i] == TLS_FILE_UNREADABLE) {
            check_problem(r, CHECK_UNREADABLE, "tls: cannot read %s: run as root", name);
        } else if (f.state[i] == TLS_FILE_MISSING) {
            check_damage(r, remedy, "tls: %s is missing", name);
        } else if (f.state[i] == TLS_FILE_DAMAGED) {
            check_damage(r, remedy, "tls: %s is damaged, or is of another key", name);
        } else if (i == TLS_MEMBER_KEY && f.key_is_lost) {
            check_damage(r, remedy, "tls: %s is not the key that the cluster knows", name);
        }
    }
    check_schedule(r, s);
    check_time_file(r, s->tls, "confirmed");
}
