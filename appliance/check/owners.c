/* SPDX-License-Identifier: Apache-2.0 */
/* Finds files that the member's processes cannot use because another user owns them, as after a
 * copy by root. The launcher's options are not stored, so its users are inferred. */
#include <fnmatch.h>
#include <ftw.h>
#include <glob.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "appliance/check/report.h"
#include "base/launcher_report.h"
#include "base/shell_word.h"

#define UNKNOWN ((uid_t)-1)
#define OPEN_DIRECTORIES 8
#define NAME_SIZE 64u
#define READ_WRITE (S_IROTH | S_IWOTH)

/* nftw passes no argument. */
static struct {
    struct check_report *report;
    const char *top;
    uid_t user;
    mode_t needed; /* of each file, as the bits for others */
} walk;

static bool is_copy; /* its owners matter only once somebody starts it */

static const char *path_in(const char *dir, const char *name, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%.4000s/%.64s", dir, name);
    return out;
}

static uid_t owner_of(const char *path)
{
    struct stat st;
    if (stat(path, &st) != 0) {
        return UNKNOWN;
    }
    return st.st_uid;
}

static uid_t user_named(const char *name)
{
    const struct passwd *p = getpwnam(name);
    return p == NULL ? UNKNOWN : p->pw_uid;
}

static const char *name_of(uid_t user, char out[NAME_SIZE])
{
    const struct passwd *p = getpwuid(user);
    if (p != NULL) {
        (void)snprintf(out, NAME_SIZE, "%s", p->pw_name);
    } else {
        (void)snprintf(out, NAME_SIZE, "%u", (unsigned)user);
    }
    return out;
}

/* `tree` is the directory to correct as a whole, or NULL. */
static void report(struct check_report *r, const char *path, uid_t user, const char *tree)
{
    char found[NAME_SIZE], wanted[NAME_SIZE];
    const char *option = tree != NULL ? "-R" : "-h", *target = tree != NULL ? tree : path;
    const char *owner = name_of(user, wanted);
    check_fixable(r, is_copy ? CHECK_CONSISTENT : CHECK_INVALID,
                  WORDS("chown", option, finding_word(owner, "USER"), finding_word(target, "PATH")),
                  "%sowner: %.512s belongs to %s: run chown %s %s %s",
                  is_copy ? "note: before you start this copy, correct an " : "", path,
                  name_of(owner_of(path), found), option, SHELL_WORD(owner, "USER"),
                  SHELL_WORD_QUOTED(target, "PATH"));
}

static bool is_usable(const struct stat *st)
{
    if (st->st_uid == walk.user || (!S_ISDIR(st->st_mode) && !S_ISREG(st->st_mode))) {
        return true;
    }
    const struct passwd *p = getpwuid(walk.user);
    mode_t granted = st->st_mode, needed = walk.needed;
    if (p != NULL && p->pw_gid == st->st_gid) {
        granted >>= 3;
    }
    if (S_ISDIR(st->st_mode)) {
        needed = S_IRWXO;
    }
    return (granted & needed) == needed;
}

/* A volume may also hold unrelated files, such as lost+found. */
static bool is_members(const char *name)
{
    static const char *const patterns[] = {
        "@(+([0-9])|data.mdb|lock.mdb|CURRENT|DAMAGED|LAST_DAMAGE|REPAIRS|SUSPECT|identity)",
        "@(+([0-9])-+([0-9])|open-+([0-9])|metadata[12]|snapshot-[0-9]*|past|smk-ids|repairing)",
        "@(@(ca|member|server|client)?(-*).@(crt|key)|confirmed|grace|key-grace|console)",
        "@(state.[01]|mtk|audit|*[0-9][0-9][0-9][0-9]*.log)",
    };
    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++) {
        if (fnmatch(patterns[i], name, FNM_EXTMATCH) == 0) {
            return true;
        }
    }
    return false;
}

static int visit(const char *path, const struct stat *st, int kind, struct FTW *position)
{
    if (kind == FTW_NS || (position->level > 0 && !is_members(path + position->base))) {
        return FTW_SKIP_SUBTREE;
    }
    if (!is_usable(st)) {
        report(walk.report, path, walk.user, walk.top);
        return FTW_STOP;
    }
    return walk.needed == 0 ? FTW_SKIP_SUBTREE : FTW_CONTINUE;
}

/* Reports the first unusable file. If nothing is `needed`, only the directory itself counts. */
static void check_tree(struct check_report *r, const char *dir, uid_t user, mode_t needed)
{
    static char real[PATH_MAX];
    if (user != UNKNOWN && realpath(dir, real) != NULL) {
        walk.report = r;
        walk.top = real;
        walk.user = user;
        walk.needed = needed;
        (void)nftw(real, visit, OPEN_DIRECTORIES, FTW_PHYS | FTW_ACTIONRETVAL);
    }
}

static void check_launcher(struct check_report *r, const char *dir, uid_t user)
{
    static const char *const patterns[] = { "", "run.pid", LAUNCHER_REPORT_FILE,
                                            "log/{run,ringkeepd,keeper,worker-*}.log" };
    for (size_t i = 0; i < sizeof patterns / sizeof patterns[0]; i++) {
        char path[PATH_MAX];
        glob_t found = { 0 };
        (void)glob(path_in(dir, patterns[i], path), GLOB_BRACE, NULL, &found);
        for (size_t j = 0; j < found.gl_pathc; j++) {
            if (owner_of(found.gl_pathv[j]) != user) {
                report(r, found.gl_pathv[j], user, NULL);
            }
        }
        globfree(&found);
    }
}

static bool is_service(const char *dir)
{
    char real[PATH_MAX];
    return realpath(dir, real) != NULL && strcmp(real, SERVICE_DIRECTORY) == 0;
}

/* Only root runs the service, or the daemon and the core as two users. */
static uid_t infer_launcher(const char *dir, uid_t of_store, uid_t of_core)
{
    const bool service = geteuid() == 0 && is_service(dir);
    const bool two_users = of_store != of_core && of_store != 0 && of_core != 0;
    if (of_store != UNKNOWN && of_core != UNKNOWN && (service || two_users)) {
        return 0;
    }
    return owner_of(dir);
}

/* Returns the present owner if the launcher's option could name it, and otherwise the default. */
static uid_t infer_user(
    struct check_report *r, uid_t owner, uid_t usual, uid_t taken, const char *option)
{
    char name[NAME_SIZE];
    if (owner == usual || owner == 0 || owner == taken || getpwuid(owner) == NULL) {
        return usual;
    }
    check_problem(r, CHECK_CONSISTENT,
                  "warning: the files' owners are right only if ringkeep-run has %s %s", option,
                  name_of(owner, name));
    return owner;
}

void check_owners(struct check_report *r, const char *dir, const struct settings *s)
{
    char path[PATH_MAX];
    const uid_t of_store = owner_of(s->store), of_core = owner_of(path_in(dir, "core", path));
    const uid_t launcher = infer_launcher(dir, of_store, of_core);
    uid_t daemon = launcher, core = launcher;
    is_copy = of_store == of_core && of_core == owner_of(dir) && !is_service(dir) &&
              check_is_copy(dir, s);
    if (launcher == 0) {
        daemon = user_named("ringkeep");
        core = user_named("ringkeep-core");
        if (owner_of(s->raft) != daemon && owner_of(s->tls) != daemon) {
            daemon = infer_user(r, of_store, daemon, core, "--user");
        }
        core = infer_user(r, of_core, core, daemon, "--core-user");
    } else if (launcher != geteuid()) {
        char name[NAME_SIZE];
        check_problem(
            r, CHECK_CONSISTENT,
            "warning: only %s can start this member, because that user owns its directory",
            name_of(launcher, name));
    }
    check_launcher(r, dir, launcher);
    check_tree(r, path_in(dir, "core", path), core, READ_WRITE);
    check_tree(r, s->store, daemon, READ_WRITE);
    check_tree(r, s->raft, daemon, READ_WRITE);
    check_tree(r, s->tls, daemon, S_IROTH);
    check_tree(r, s->audit, daemon, S_IROTH);
    check_tree(r, path_in(dir, "ctl", path), daemon, 0);
    check_tree(r, path_in(dir, "backup", path), daemon, 0);
}
