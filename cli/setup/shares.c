/* SPDX-License-Identifier: Apache-2.0 */
/* The recovery shares of a guided setup. A core issues them only once, so a marker stays in their
 * directory until all are on disk. Setup takes no backup before that, and can therefore replace a
 * key whose shares an interruption has cut short. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/file.h"
#include "host/kit.h"
#include "base/syserr.h"
#include "cli/backup/share_input.h"
#include "cli/setup/setup.h"

static bool has_share(const struct setup *x, unsigned number, char path[PATH_MAX])
{
    return snprintf(path, PATH_MAX, BACKUP_SHARE_PATH, x->shares, (size_t)number) < PATH_MAX &&
           access(path, F_OK) == 0;
}

enum err setup_shares_check_none(const struct setup *x)
{
    char path[PATH_MAX];
    for (unsigned n = 1; n <= LIMIT_SHARES; n++) {
        REQUIRE(
            !has_share(x, n, path),
            cli_error(x->s, ERR_EXISTS,
                      "setup: %s belongs to another recovery key; give --shares a new directory",
                      path));
    }
    return ERR_OK;
}

static bool is_within(const char *path, const char *directory)
{
    const size_t size = strlen(directory);
    return strncmp(path, directory, size) == 0 && (path[size] == '/' || path[size] == '\0');
}

enum err setup_shares_prepare(const struct setup *x)
{
    char kit[PATH_MAX], shares[PATH_MAX];
    TRY(cli_file_directory(x->s, x->shares));
    REQUIRE(realpath(x->s->options.kit, kit) != NULL, syserr("find %s", x->s->options.kit));
    REQUIRE(realpath(x->shares, shares) != NULL, syserr("find %s", x->shares));
    REQUIRE(!is_within(shares, kit) && !is_within(kit, shares),
            cli_error(x->s, ERR_USAGE,
                      "setup: the shares go to other people than the kit; give --shares a "
                      "directory apart from %s",
                      kit));
    return ERR_OK;
}

/* The backup that a recovery key starts by itself is of no value while there is no keyring. */
static enum err has_needed_backup(struct apply *a, bool *out)
{
    json_auto_t *backups = NULL, *keyrings = NULL;
    TRY(step_read(a, NULL, "backup list", NULL, &backups));
    TRY(step_read(a, NULL, "keyring list", NULL, &keyrings));
    const json_t *rows = json_object_get(backups, "rows");
    const bool has_keyrings = json_array_size(json_object_get(keyrings, "rows")) > 0;
    *out = false;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        *out = *out || format_is(row, "kind", "kept") ||
               (has_keyrings && format_is(row, "kind", "scheduled"));
    }
    return ERR_OK;
}

static enum err discard_unfinished(const struct setup *x, struct apply *a, const char *marker)
{
    char path[PATH_MAX];
    bool needed = false;
    TRY(has_needed_backup(a, &needed));
    REQUIRE(
        !needed,
        cli_error(x->s, ERR_EXISTS,
                  "setup: the shares in %s may be incomplete, but a backup exists that may need "
                  "them; run 'ringkeep backup key' with a new directory, and give that to "
                  "--shares. If they are complete, remove %s instead",
                  x->shares, marker));
    cli_note(x->s, "the interrupted recovery key protects no keys, so new shares replace any in %s",
             x->shares);
    for (unsigned n = 1; n <= LIMIT_SHARES; n++) {
        REQUIRE(!has_share(x, n, path) || unlink(path) == 0, syserr("remove %s", path));
    }
    return ERR_OK;
}

enum err setup_shares_issue(struct setup *x, struct apply *a)
{
    const json_t *status = a->status[0];
    char name[LIMIT_NAME], marker[PATH_MAX];
    struct step step;
    (void)snprintf(name, sizeof name, "unfinished-%s", format_field(status, "cluster_id"));
    TRY(kit_path(x->shares, name, marker));
    if (access(marker, F_OK) == 0) {
        TRY(discard_unfinished(x, a, marker));
    } else if (state_recovery_key_of(format_field(status, "recovery_key")) ==
               STATE_RECOVERY_KEY_EXISTS) {
        REQUIRE(has_share(x, 1, marker),
                cli_error(x->s, ERR_USAGE,
                          "setup: the cluster has a recovery key, but its shares are not in %s; "
                          "give --shares their directory",
                          x->shares));
        return ERR_OK;
    } else {
        TRY(setup_shares_check_none(x));
        TRY(cli_file_write(x->s, marker, bytes_of(NULL, 0), 0600, false));
    }
    step_begin(&step, a, NULL, "backup key", x->need, x->holders);
    step.cli.options.out = x->shares;
    step.cli.options.json = false;
    step.cli.out = x->s->err; /* for a share that cannot be saved */
    TRY(backup_create_key(&step.cli));
    REQUIRE(unlink(marker) == 0, syserr("remove %s", marker));
    return file_sync_name(marker);
}

/* A resumed setup may have been given other holders than those of the existing key. */
static void adopt_holders(struct setup *x, const struct backup_share_manifest *m)
{
    size_t used = 0;
    (void)snprintf(x->need, sizeof x->need, "%u", m->needed);
    for (unsigned i = 0; i < m->count && used < sizeof x->holders; i++) {
        used += (size_t)snprintf(x->holders + used, sizeof x->holders - used, "%s%s",
                                 i > 0 ? "," : "", m->row[i].holder);
    }
}

enum err setup_shares_prove(struct setup *x)
{
    PASSWORD_SCOPED shares = { .size = 0 };
    BACKUP_INPUT_SCOPED in = { .fd = -1 };
    static char paths[LIMIT_SHARES][PATH_MAX];
    char message[BACKUP_TEXT];
    struct backup_file_info b;
    struct share_report report;
    struct cli s = *x->s;
    const struct backup_opening opening = { .input = &in, .kind = "look", .shares = &shares };
    for (unsigned i = 0; i < LIMIT_SHARES && has_share(x, i + 1, paths[i]); i++) {
        s.options.share[s.options.share_count++] = paths[i];
    }
    TRY(backup_input_open(&s, x->backup, &in));
    TRY(backup_inspect(&s, &in, &b));
    adopt_holders(x, &b.share_manifest);
    TRY(backup_shares_judge(&s, &b, SHARES_ENOUGH_AND_ALL, &shares, &report));
    return backup_open(&s, &opening, message, sizeof message);
}
