/* SPDX-License-Identifier: Apache-2.0 */
/* The commands `smk backup`, `restore`, `list` and `delete`, and those that destroy an SMK. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/crypt/crypt.h"
#include "cli/ask.h"
#include "cli/backup/smk.h"
#include "cli/format.h"
#include "client/base/limits.h"
#include "cli/location_warning.h"

#include <admin.pb-c.h>

/* -- backup ------------------------------------------------------------------------------- */

/* The destination is checked first, because creating a backup replaces the previous one in the list
 * of identities that clients trust. */
enum err cli_smk_backup(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    struct smk_location location;
    struct cli_ask ask = { .command = command_admin("smk backup") };
    TRY(smk_location_parse(s, s->argument[0], false, &location));
    TRY(smk_location_check_free(s, &location));
    if (location.host[0] == '\0') {
        TRY(output_check_location(s, location.directory));
    }
    ask_text(&ask, "label", s->options.label);
    TRY(admin_command_ask(s, &ask, &r));
    TRY(smk_location_put(s, &location, admin_socket_data(&r, "file")));
    cli_remark(s, "restoring it requires the cluster secret and the current CO password: keep "
                  "both, separately from the backup");
    return output_result(s, json_pack("{s:s}", "backup", s->argument[0]), "backup  %s\n",
                         s->argument[0]);
}

/* -- restore ------------------------------------------------------------------------------ */

enum err cli_smk_restore(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    BUF_SCOPED file = { 0 };
    struct smk_location location;
    struct cli_ask ask = { .command = command_admin("smk restore"), .extra_count = 1 };
    TRY(smk_location_parse(s, s->argument[0], false, &location));
    TRY(smk_location_get(s, &location, &file));
    ask.extra[0] = (struct cli_extra){ .name = "file", .data = buf_bytes(&file) };
    const enum err e = admin_command_ask(s, &ask, &r);
    (void)password_name_refused(s, e);
    TRY(e);
    return output_reply(s, &r);
}

/* -- list and delete ---------------------------------------------------------------------- */

#define COLUMNS 5u
struct shown {
    struct smk_backup backup;
    bool intact;
    char cluster_id[2 * ID_SIZE + 1], time[FORMAT_TIME_SIZE], name[LIMIT_SMK_NAME + 1];
};

static void read_slot(const uint8_t *at, struct shown *out)
{
    memset(out, 0, sizeof(*out));
    memcpy(out->name, at, LIMIT_SMK_NAME);
    output_clean(out->name);
    out->intact =
        smk_backup_read(bytes_of(at + LIMIT_SMK_NAME, SMK_BACKUP), &out->backup) == ERR_OK;
    if (out->intact) {
        format_time(out->backup.time, out->time);
        (void)hex_from(bytes_of(out->backup.cluster_id, ID_SIZE), out->cluster_id);
    }
}

static void add_json(json_t *rows, const struct shown *x)
{
    (void)json_array_append_new(
        rows, json_pack("{s:s,s:b,s:s,s:s,s:I,s:s}", "slot", x->name, "whole", x->intact, "label",
                        x->backup.label, "cluster", x->backup.cluster, "time",
                        (json_int_t)x->backup.time, "cluster_id", x->cluster_id));
}

static int by_slot(const void *a, const void *b)
{
    return strverscmp(*(const char *const *)a, *(const char *const *)b);
}

static void show(struct cli *s, const struct buf *all)
{
    static struct shown shown[LIMIT_SMK_SLOTS];
    static const char *cells[(LIMIT_SMK_SLOTS + 1) * COLUMNS] = { "slot", "label", "cluster",
                                                                  "time", "state" };
    json_t *rows = json_array();
    size_t n = 0;
    for (; n < all->size / SMK_SLOT && n < LIMIT_SMK_SLOTS; n++) {
        struct shown *x = &shown[n];
        const char **row = &cells[(n + 1) * COLUMNS];
        read_slot(all->data + n * SMK_SLOT, x);
        add_json(rows, x);
        row[0] = x->name;
        row[1] = x->backup.label;
        row[2] = x->backup.cluster;
        row[3] = x->time;
        if (x->intact) {
            row[4] = "whole";
        } else {
            row[4] = "CHANGED since it was made, or of another release";
        }
    }
    if (output_is_terminal(s)) {
        static const char *const head[COLUMNS] = { "SLOT", "LABEL", "CLUSTER", "TIME", "STATE" };
        memcpy(cells, head, sizeof(head));
        qsort(cells + COLUMNS, n, sizeof(head), by_slot);
    }
    if (n > 0 || output_is_terminal(s)) {
        output_table(s, cells, COLUMNS, n + 1);
    }
    (void)output_values(s, "{so}", "rows", rows);
}

enum err cli_smk_list(struct cli *s)
{
    BUF_SCOPED all = { 0 };
    struct smk_location location;
    TRY(smk_location_parse(s, s->argument[0], true, &location));
    REQUIRE(crypt_init() == ERR_OK, cli_error(s, ERR_CRYPTO, "cannot initialize OpenSSL"));
    TRY(smk_location_list(s, &location, &all));
    show(s, &all);
    return ERR_OK;
}

enum err cli_smk_delete(struct cli *s)
{
    struct smk_location location;
    TRY(smk_location_parse(s, s->argument[0], false, &location));
    if (location.host[0] != '\0') {
        return cli_error(
            s, ERR_REFUSED,
            "SMK backups cannot be deleted remotely: run this command on the Backup HSM's machine");
    }
    return smk_slots_delete(s, location.directory, location.name);
}

/* -- hsm zeroize and factory-reset -------------------------------------------------------- */

/* Without the confirmation, the member describes the consequences, which needs no password. */
enum err cli_zeroize(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    const struct cli_ask ask = { .command = command_admin(s->command->name) };
    if (s->argument_count == 0 && !s->options.dry_run) {
        return admin_command_send(s, &ask, &r);
    }
    return admin_command_run(s);
}
