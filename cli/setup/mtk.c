/* SPDX-License-Identifier: Apache-2.0 */
/* Places the member's MTK. No MTK is ever moved or overwritten here: if an unfinished setup chose
 * another place, its core is set aside, and a new one starts. */
#include <errno.h>
#include <libgen.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/child.h"
#include "host/tpm.h"
#include "cli/member/machine.h"
#include "cli/setup/setup.h"

static bool has_content(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && st.st_size > 0;
}

static bool member_has(const struct setup *x, const char *name)
{
    char path[CLI_PATH];
    return has_content(machine_path(x->s, name, path));
}

bool setup_core_has_state(const struct setup *x)
{
    return member_has(x, "core/state.0") || member_has(x, "core/state.1");
}

/* A pipe or a device may supply a key. */
static bool lacks_key(const char *path)
{
    struct stat st;
    return stat(path, &st) != 0 || S_ISDIR(st.st_mode) || (S_ISREG(st.st_mode) && st.st_size == 0);
}

/* Whether the core of an unfinished setup cannot open its state with the MTK that is now wanted. */
static bool needs_new_core(const struct setup *x)
{
    if (!x->has_draft || member_has(x, TPM_FILE)) {
        return false;
    }
    if (x->tpm) {
        return x->draft_mtk[0] != '\0' && setup_core_has_state(x);
    }
    const bool leaves_key = strcmp(x->draft_mtk, x->mtk) != 0 && has_content(x->draft_mtk);
    return x->mtk[0] != '\0' && (member_has(x, "core/mtk") ||
                                 (setup_core_has_state(x) && (leaves_key || lacks_key(x->mtk))));
}

static enum err check_reachable(struct setup *x)
{
    char copy[PATH_MAX];
    (void)snprintf(copy, sizeof copy, "%s", x->mtk);
    const char *const probe[] = { "setpriv",
                                  "--reuid=ringkeep-core",
                                  "--regid=ringkeep-core",
                                  "--clear-groups",
                                  "test",
                                  "-x",
                                  dirname(copy),
                                  NULL };
    struct stat st;
    TRY(setup_check_parent(x->s, "--mtk", x->mtk));
    REQUIRE(
        stat(x->mtk, &st) != 0 || !S_ISDIR(st.st_mode),
        cli_error(x->s, ERR_USAGE, "setup: %s is a directory; give --mtk a file in it", x->mtk));
    if (geteuid() == 0 && getpwnam("ringkeep-core") != NULL &&
        !setup_creates_parent(x->s, x->mtk) && !child_run(probe, NULL, 0)) {
        cli_warning(x->s,
                    "the user ringkeep-core cannot enter the directory of %s, so a core that runs "
                    "as this user will not start",
                    x->mtk);
    }
    return ERR_OK;
}

enum err setup_mtk_check(struct setup *x)
{
    char own[CLI_PATH];
    if (x->has_draft && x->mtk[0] == '\0' && !x->tpm && x->draft_mtk[0] != '\0') {
        memcpy(x->mtk, x->draft_mtk, sizeof x->mtk);
        cli_note(x->s, "the MTK stays in %s, as chosen earlier", x->mtk);
    }
    if (x->mtk[0] == '\0') {
        return ERR_OK;
    }
    if (member_has(x, TPM_FILE)) {
        REQUIRE(access(x->mtk, F_OK) == 0,
                cli_error(x->s, ERR_EXISTS,
                          "setup: the MTK is in the TPM; omit --mtk, or first stop the member and "
                          "take it out with 'ringkeep hsm tpm remove'"));
        return ERR_OK;
    }
    if (!needs_new_core(x)) {
        REQUIRE(!member_has(x, "core/mtk"),
                cli_error(x->s, ERR_EXISTS,
                          "setup: the core already has an MTK; stop the member, move %s to %s and "
                          "run setup again",
                          machine_path(x->s, "core/mtk", own), x->mtk));
        REQUIRE(!lacks_key(x->mtk) || !setup_core_has_state(x),
                cli_error(x->s, ERR_EXISTS,
                          "setup: the core has data, but its MTK file %s is missing; restore that "
                          "file and run setup again",
                          x->mtk));
    }
    return check_reachable(x);
}

/* Creates an empty MTK file, which the core fills at its first start. */
static enum err prepare_key(struct setup *x)
{
    const struct passwd *core = getpwnam("ringkeep-core");
    struct stat st;
    if (access(x->mtk, F_OK) != 0) {
        TRY(cli_file_write(x->s, x->mtk, bytes_of(NULL, 0), 0600, false));
    }
    const bool unused = lstat(x->mtk, &st) == 0 && S_ISREG(st.st_mode) && st.st_size == 0;
    if (unused && geteuid() == 0 && core != NULL &&
        chown(x->mtk, core->pw_uid, core->pw_gid) != 0) {
        return cli_error(x->s, ERR_IO, "%s: %s", x->mtk, strerror(errno));
    }
    return ERR_OK;
}

static enum err write_drop_in(struct setup *x)
{
    char text[3 * PATH_MAX + 128];
    (void)snprintf(text, sizeof(text),
                   "[Unit]\nRequiresMountsFor=%s\n[Service]\nEnvironment=\"MTK=--mtk %s\"\n"
                   "# The core draws the key itself, once.\nReadWritePaths=-%s\n",
                   x->mtk, x->mtk, x->mtk);
    return setup_drop_in(x, SETUP_MTK_DROP_IN, text);
}

enum err setup_mtk_install(struct setup *x)
{
    const bool moves = x->tpm ? !member_has(x, TPM_FILE) : strcmp(x->draft_mtk, x->mtk) != 0;
    if (needs_new_core(x)) {
        TRY(setup_draft_discard_core(x, "another MTK"));
    } else if (x->has_draft && moves) {
        TRY(setup_stop(x));
    }
    if (x->tpm && x->draft_mtk[0] != '\0' && x->s->options.dir == NULL) {
        (void)unlink(SETUP_MTK_DROP_IN);
    }
    if (x->tpm) {
        return machine_tpm_setup(x->s);
    }
    if (x->mtk[0] == '\0') {
        return ERR_OK;
    }
    TRY(prepare_key(x));
    return write_drop_in(x);
}
