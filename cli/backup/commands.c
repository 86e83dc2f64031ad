/* SPDX-License-Identifier: Apache-2.0 */
/* The commands `backup create`, `backup verify` and `backup restore`. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/crypt/crypt.h"
#include "base/file.h"
#include "base/shell_word.h"
#include "proto/state.h"
#include "proto/wire.h"

#include <admin.pb-c.h>

#include "cli/backup/share_input.h"
#include "cli/earlier_file.h"
#include "cli/progress.h"

/* -- create ----------------------------------------------------------------------------------- */

static enum err check_written(struct cli *s, enum err e)
{
    if (e == ERR_OK) {
        return e;
    }
    return cli_error(s, e, "cannot write the backup: %s", strerror(errno));
}

static enum err download(struct cli *s, int fd, const char *name, int file, struct buf *start)
{
    PROGRESS_SCOPED progress = { .s = s, .what = "Downloading" };
    uint64_t offset = 0;
    for (;;) {
        REPLY_SCOPED r = { 0 };
        struct cli_request l;
        char at[24];
        (void)snprintf(at, sizeof(at), "%llu", (unsigned long long)offset);
        TRY(cli_request_begin(s, &l, "backup read"));
        cli_request_text(&l, "backup", name);
        cli_request_text(&l, "offset", at);
        TRY(admin_socket_ask_at(s, fd, &l.m, &r));
        const Ringkeep__AdminField *f = admin_socket_field(&r, "data");
        if (f == NULL || f->data.len == 0) {
            return ERR_OK;
        }
        TRY(check_written(s, file_write(file, wire_bytes(f->data))));
        TRY(earlier_file_note(start, wire_bytes(f->data)));
        offset += f->data.len;
        (void)progress_show(&progress, offset);
    }
}

enum err backup_fetch(struct cli *s, int fd, const char *name, int file)
{
    BUF_SCOPED start = { 0 };
    return download(s, fd, name, file, &start);
}

/* Downloads the backup into a file that appears only once it is complete. */
static enum err fetch_atomically(struct cli *s, int fd, const char *name, const char *path)
{
    FILE_WRITER_SCOPED w = { .fd = -1 };
    BUF_SCOPED start = { 0 };
    if (file_writer_open(&w, path, 0600, FILE_UNNAMED) != ERR_OK) {
        return cli_error(s, ERR_USAGE, "%s: %s", path, strerror(errno));
    }
    TRY(download(s, fd, name, w.fd, &start));
    TRY(earlier_file_keep(s, path, buf_bytes(&start)));
    return check_written(s, file_writer_commit(&w));
}

/* Downloads the backup to an open descriptor. A file or block device is synced, because the
 * member's copy is deleted next. */
static enum err fetch_into(struct cli *s, int fd, const char *name, int file)
{
    struct stat st;
    char self[32], path[PATH_MAX];
    TRY(backup_fetch(s, fd, name, file));
    if (fstat(file, &st) == 0 && !S_ISREG(st.st_mode) && !S_ISBLK(st.st_mode)) {
        return ERR_OK;
    }
    (void)snprintf(self, sizeof self, "/proc/self/fd/%d", file);
    if (realpath(self, path) == NULL) { /* unknown directory: sync the file system */
        return check_written(s, syncfs(file) == 0 ? ERR_OK : ERR_IO);
    }
    return check_written(s, file_sync(file, path));
}

/* Downloads the backup to --out. If that is a directory, the file keeps the name that the member
 * gave it. */
static enum err fetch_to_file(struct cli *s, int fd, const char *name, char path[PATH_MAX])
{
    struct stat st;
    char target[PATH_MAX];
    FD_SCOPED into = -1;
    const bool directory = stat(s->options.out, &st) == 0 && S_ISDIR(st.st_mode);
    const int n = snprintf(path, PATH_MAX, "%s%s%s", s->options.out, directory ? "/" : "",
                           directory ? name : "");
    if (n < 0 || n >= PATH_MAX) {
        return cli_error(s, ERR_USAGE, "--out: the path is too long");
    }
    TRY(cli_file_target(s, path, target, &into));
    if (into >= 0) {
        return fetch_into(s, fd, name, into);
    }
    return fetch_atomically(s, fd, name, target);
}

_Static_assert(BACKUP_OUT == PATH_MAX, "backup.h");

/* Deletes the member's copy. ERR_ROLE only causes a notice, because an account may not be allowed
 * to delete an exported keyring. */
static enum err delete_member_copy(struct cli *s, int fd, const char *name)
{
    REPLY_SCOPED r = { 0 };
    struct cli_request l;
    struct admin_link link = cli_link(s);
    TRY(cli_request_begin(s, &l, "backup delete"));
    cli_request_text(&l, "backup", name);
    const enum err e = admin_link_ask_at(&link, fd, &l.m, &r);
    if (e == ERR_ROLE) {
        cli_remark(
            s, "%s also remains in the member's backup directory: your account may not delete it",
            name);
        return ERR_OK;
    }
    if (r.reply != NULL) {
        return cli_report(s, e, &link.failure);
    }
    return cli_error(s, e,
                     "the file is written, but the member did not respond, so %s may remain "
                     "in its backup directory: ringkeep backup delete %s",
                     name, SHELL_WORD(name, "BACKUP"));
}

/* Whether --out is the member's own backup directory, where deleting the member's copy would delete
 * the only one. The name is new and partly random, so no other directory has it. */
static bool is_member_directory(const struct cli *s, const char *name, char path[PATH_MAX])
{
    return snprintf(path, PATH_MAX, "%s/%s", s->options.out, name) < PATH_MAX &&
           access(path, F_OK) == 0;
}

enum err backup_move_to_output(struct cli *s, int fd, const char *name, char path[BACKUP_OUT])
{
    enum err e = ERR_OK;
    if (cli_file_is_standard(s, s->options.out)) {
        (void)fflush(s->out);
        e = fetch_into(s, fd, name, fileno(s->out));
    } else if (is_member_directory(s, name, path)) {
        return ERR_OK;
    } else {
        e = fetch_to_file(s, fd, name, path);
    }
    if (e != ERR_OK) {
        cli_remark(s, "the member keeps its copy until you run ringkeep backup delete %s",
                   SHELL_WORD(name, "BACKUP"));
        return e;
    }
    return delete_member_copy(s, fd, name);
}

static enum err create(struct cli *s, int fd)
{
    REPLY_SCOPED r = { 0 };
    struct cli_request l;
    struct cli_fields a;
    char path[PATH_MAX] = "";
    TRY(cli_request_begin(s, &l, "backup create"));
    TRY(admin_socket_ask_at(s, fd, &l.m, &r));
    TRY(backup_follow(s, fd, &r));
    const char *name = admin_socket_text(&r, "backup");
    const bool unconfirmed =
        state_backup_of(admin_socket_text(&r, "text")) == STATE_BACKUP_UNCONFIRMED;
    if (s->options.out != NULL) {
        TRY(backup_move_to_output(s, fd, name, path));
        if (path[0] == '\0') {
            if (!unconfirmed) {
                return ERR_OK;
            }
            return cli_error(s, ERR_OK, "%s", state_backup_text(STATE_BACKUP_UNCONFIRMED));
        }
    }
    cli_fields_begin(&a);
    cli_fields_text(&a, "backup", path[0] != '\0' ? path : name);
    if (unconfirmed) {
        cli_fields_text(&a, "warning", state_backup_text(STATE_BACKUP_UNCONFIRMED));
    }
    return cli_fields_show(s, &a);
}

enum err cli_backup_create(struct cli *s)
{
    struct admin_relay listener;
    TRY(admin_socket_hold(s, &listener));
    const enum err e = create(s, listener.fd);
    admin_relay_close(&listener);
    return e;
}

/* -- verify ------------------------------------------------------------------------------- */

static void format_holders(const struct backup_share_manifest *share_manifest,
                           char *out,
                           size_t size)
{
    size_t used = (size_t)snprintf(out, size, "%u of ", share_manifest->needed);
    for (unsigned i = 0; i < share_manifest->count && used < size; i++) {
        used += (size_t)snprintf(out + used, size - used, "%s%s", i == 0 ? "" : ", ",
                                 share_manifest->row[i].holder);
    }
}

/* Describes whether the core that signed the backup is pinned. A valid signature alone proves
 * little, because the file itself names the key. */
static const char *signer(struct cli *s, const struct backup_head *h)
{
    uint8_t id_pub[32];
    if (!known_cores_has(s, h->core_id, id_pub)) {
        return "an unknown core: the shares will show whether it belongs to the cluster";
    }
    if (bytes_equal(bytes_of(id_pub, 32), bytes_of(h->id_pub, 32))) {
        return "a known core";
    }
    return "NOT the core that is pinned under this id";
}

static enum err verify_without_backup(struct cli *s)
{
    PASSWORD_SCOPED shares = { .size = 0 };
    struct share_report report;
    struct cli_fields a;
    REQUIRE(s->options.share_only,
            cli_error(s, ERR_USAGE,
                      "backup verify: name the backup's file, or give --share-only to test "
                      "only a share's checksum"));
    REQUIRE(crypt_init() == ERR_OK, cli_error(s, ERR_CRYPTO, "cannot initialize OpenSSL"));
    TRY(backup_shares_judge(s, NULL, SHARES_ALL, &shares, &report));
    cli_fields_begin(&a);
    backup_names_show(&a, "checksum_good", &report.good);
    cli_fields_text(&a, "result", "the words have no typo");
    cli_fields_text(&a, "not_tried",
                    report.has_pin ? "the PIN, and whether the share belongs to the present "
                                     "recovery key: for both, also name a recent backup"
                                   : "whether the share belongs to the present recovery key: for "
                                     "that, also name a recent backup");
    return cli_fields_show(s, &a);
}

static enum err verify(struct cli *s)
{
    struct share_report report = { .damaged = false };
    PASSWORD_SCOPED shares = { .size = 0 };
    BACKUP_INPUT_SCOPED in = { .fd = -1 };
    struct backup_file_info b;
    struct cli_fields a;
    char holders[LIMIT_SHARES * (LIMIT_LABEL + 2) + 16], message[256] = "";
    TRY(backup_input_open(s, s->argument[0], &in));
    TRY(backup_inspect(s, &in, &b));
    if (s->options.share_only) {
        TRY(backup_shares_judge(s, &b, SHARES_ALL, &shares, &report));
    } else if (s->options.share_count > 0) {
        const struct backup_opening o = { .input = &in, .kind = "look", .shares = &shares };
        TRY(backup_shares_judge(s, &b, SHARES_ENOUGH_AND_ALL, &shares, &report));
        TRY(backup_open(s, &o, message, sizeof(message)));
    }
    format_holders(&b.share_manifest, holders, sizeof(holders));
    cli_fields_begin(&a);
    cli_fields_text(&a, "cluster", b.head.label);
    cli_fields_number(&a, "time", b.head.time);
    cli_fields_number(&a, "index", b.head.index);
    cli_fields_number(&a, "rows", b.end.rows);
    cli_fields_number(&a, "objects", b.end.objects);
    cli_fields_text(&a, "signed_by", signer(s, &b.head));
    cli_fields_text(&a, "opened_by", holders);
    backup_shares_show(&a, &report);
    cli_fields_text(&a, "result", message[0] != '\0' ? message : "whole and unchanged");
    if (s->options.share_only) {
        cli_fields_text(&a, "not_tried",
                        "decrypting the backup, and whether its recovery key was replaced since");
    }
    if (backup_is_unconfirmed(&b.head)) {
        cli_fields_text(&a, "warning", state_backup_text(STATE_BACKUP_UNCONFIRMED));
    }
    return cli_fields_show(s, &a);
}

enum err cli_backup_verify(struct cli *s)
{
    if (s->argument_count == 0) {
        return verify_without_backup(s);
    }
    const enum err e = verify(s);
    (void)password_name_refused(s, e);
    return e;
}

/* -- restore ------------------------------------------------------------------------------ */

WIPE_FUNCTION(wipe_keyring, struct backup_keyring)

static enum err join_keys(const struct cli_options *options, struct buf *out)
{
    for (size_t i = 0; i < options->key_count; i++) {
        TRY(buf_append(out, bytes_of_text(options->key[i]), LIMIT_BACKUP_READ));
        const uint8_t end = i + 1 < options->key_count ? '\n' : '\0';
        TRY(buf_append(out, bytes_of(&end, 1), LIMIT_BACKUP_READ));
    }
    return ERR_OK;
}

static enum err ask_krco(struct cli *s, struct backup_keyring *k)
{
    char what[LIMIT_LABEL + 32];
    (void)snprintf(what, sizeof(what), "KRCO password of keyring %.32s", s->options.keyring);
    return password_get(s, "", what, false, &k->krco);
}

/* Restores one keyring. Only the member can tell whether a live keyring of this name is the one in
 * the backup. The user is therefore prompted for the KRCO password only after a refusal, unless
 * --key shows that it is needed. */
static enum err restore_keyring(struct cli *s, struct backup_opening o, char *message, size_t size)
{
    PASSWORD_SCOPED so = { .size = 0 };
    BUF_SCOPED keys = { 0 };
    const struct cli_options *options = &s->options;
    struct admin_link link = cli_link(s);
    TRY(join_keys(options, &keys));
    TRY(admin_command_so_password(s, &so));
    TRY(password_get(s, "co", "CO password", false, &o.keyring->co));
    o.so = &so;
    o.keyring->keys = (const char *)keys.data;
    const bool live = (keys.size > 0 || options->label != NULL || options->with_destroyed) &&
                      backup_find_keyring(&link, options->keyring, o.keyring->id) == ERR_OK;
    const bool terminal = isatty(STDIN_FILENO) == 1;
    if (live && (options_source(options, "") != NULL || (terminal && keys.size > 0))) {
        TRY(ask_krco(s, o.keyring));
    }
    const enum err e = backup_open(s, &o, message, size);
    if (e != ERR_EXISTS || !live || !terminal || o.keyring->krco.size > 0) {
        return e;
    }
    TRY(ask_krco(s, o.keyring));
    return backup_open(s, &o, message, size);
}

static enum err restore(struct cli *s)
{
    struct share_report report;
    PASSWORD_SCOPED shares = { .size = 0 };
    BACKUP_INPUT_SCOPED in = { .fd = -1 };
    struct backup_file_info b;
    struct cli_fields a;
    __attribute__((cleanup(wipe_keyring))) struct backup_keyring keyring = { .keys = NULL };
    char message[BACKUP_TEXT] = "", warning[512];
    const struct backup_opening o = { .input = &in,
                                      .kind = s->options.keyring != NULL ? "keyring" : "cluster",
                                      .keyring = s->options.keyring != NULL ? &keyring : NULL,
                                      .shares = &shares };
    TRY(backup_input_open(s, s->argument[0], &in));
    TRY(backup_inspect(s, &in, &b));
    TRY(backup_shares_judge(s, &b, SHARES_ENOUGH, &shares, &report));
    if (o.keyring != NULL) {
        TRY(restore_keyring(s, o, message, sizeof(message)));
    } else {
        TRY(backup_open(s, &o, message, sizeof(message)));
    }
    const bool unconfirmed = backup_is_unconfirmed(&b.head);
    (void)snprintf(warning, sizeof(warning), "%s%s%s",
                   unconfirmed ? state_backup_text(STATE_BACKUP_UNCONFIRMED) : "",
                   unconfirmed && keyring.warning[0] != '\0' ? "; " : "", keyring.warning);
    cli_fields_begin(&a);
    cli_fields_text(&a, "cluster", b.head.label);
    cli_fields_number(&a, "time", b.head.time);
    backup_names_show(&a, "shares_bad", &report.bad);
    cli_fields_text(&a, "result", message);
    if (warning[0] != '\0') {
        cli_fields_text(&a, "warning", warning);
    }
    return cli_fields_show(s, &a);
}

enum err cli_backup_restore(struct cli *s)
{
    const enum err e = restore(s);
    (void)password_name_refused(s, e);
    return e;
}
