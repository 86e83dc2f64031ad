/* SPDX-License-Identifier: Apache-2.0 */
/* Issues the shares of a recovery key as files or word lists, and reads them back in either
 * form. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "client/base/pb.h"

#include <admin.pb-c.h>

#include "client/cli/backup/backup.h"

/* -- out ------------------------------------------------------------------------------------------
 */

#define SHARE_FILE 512u /* bytes at most */

struct given {
    uint8_t sent[LIMIT_SHARES * BACKUP_SHARE_SENT];
    uint8_t request[ID_SIZE]; /* drawn by the member for this key */
    size_t count;
    unsigned needed;
    const char *holders; /* as typed: "alice,bob" */
    struct cli_password pin[LIMIT_SHARES];
};
static void given_wipe(struct given *g)
{
    bytes_wipe(g, sizeof(*g));
}

/* -- before the key is made: its shares exist once, so nothing that they need may be lacking then
 * -- */

static enum err read_pins(struct cli *s, struct given *g)
{
    for (size_t i = 0; i < s->options.share_pin_count && i < LIMIT_SHARES; i++) {
        TRY(password_read_file(s, s->options.share_pin[i], &g->pin[i]));
        password_warn_exact(s, s->options.share_pin[i], &g->pin[i]);
    }
    return ERR_OK;
}

static size_t count_holders(const char *holders)
{
    size_t count = 1;
    for (; *holders != '\0'; holders++) {
        count += *holders == ',' ? 1 : 0;
    }
    return count < LIMIT_SHARES ? count : LIMIT_SHARES;
}

static enum err share_path(struct cli *s, size_t x, char path[PATH_MAX])
{
    const int n = snprintf(path, PATH_MAX, "%s/share-%zu.txt", s->options.out, x);
    return n > 0 && n < PATH_MAX ? ERR_OK : cli_error(s, ERR_USAGE, "--out: the path is too long");
}

/* As large as a share can be: so there is room for it. */
static const uint8_t blank[SHARE_FILE];

/* A file that waits for its share. A command that was ended at a password leaves such files. */
static int open_blank(const char *path)
{
    uint8_t was[SHARE_FILE + 1];
    const int fd = open(path, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd >= 0 && (pread(fd, was, sizeof(was), 0) != (ssize_t)sizeof(blank) ||
                    memcmp(was, blank, sizeof(blank)) != 0)) {
        (void)close(fd);
        errno = EEXIST;
        return -1;
    }
    return fd;
}

/* Only blank ones: the same line, given at another terminal, may have filled them. */
static void drop_files(struct cli *s, size_t count)
{
    char path[PATH_MAX];
    for (size_t x = 1; x <= count && s->options.out != NULL; x++) {
        FD_SCOPED fd = share_path(s, x, path) == ERR_OK ? open_blank(path) : -1;
        if (fd >= 0) {
            (void)unlink(path);
        }
    }
}

static enum err make_file(struct cli *s, size_t x)
{
    char path[PATH_MAX];
    TRY(share_path(s, x, path));
    FD_SCOPED left = open_blank(path);
    if (left >= 0 && fchmod(left, 0600) == 0) {
        return ERR_OK;
    }
    if (access(path, F_OK) == 0) {
        return cli_error(
            s, ERR_EXISTS,
            "%s already exists, and may be a share of another key: give a new directory with --out",
            path);
    }
    return cli_file_write(s, path, bytes_of(blank, sizeof(blank)), 0600, false);
}

static enum err make_files(struct cli *s, size_t count)
{
    if (s->options.out == NULL) {
        return ERR_OK;
    }
    TRY(cli_file_directory(s, s->options.out));
    for (size_t x = 1; x <= count; x++) {
        const enum err e = make_file(s, x);
        if (e != ERR_OK) {
            drop_files(s, x - 1);
            return e;
        }
    }
    return ERR_OK;
}

/* -- and after it --------------------------------------------------------------------------------
 */

/* What the core sealed to this command's login. */
static enum err open_shares(struct cli *s,
                            const struct cli_reply *r,
                            const uint8_t ts[ENVELOPE_TS],
                            struct given *g)
{
    const Ringkeep__AdminField *f = admin_socket_field(r, "shares");
    TRY(admin_socket_bytes(s, r, "request", g->request, ID_SIZE));
    const size_t size = f == NULL || f->data.len < ENVELOPE_REVEAL_OVERHEAD
                            ? 0
                            : f->data.len - ENVELOPE_REVEAL_OVERHEAD;
    g->count = size / BACKUP_SHARE_SENT;
    if (size == 0 || size > sizeof(g->sent) ||
        envelope_reveal_open(client_pb_bytes(f->data), ts, g->request, g->sent) != ERR_OK) {
        return cli_error(s, ERR_IDENTITY,
                         "the shares did not come from the expected core: create another key");
    }
    return ERR_OK;
}

/* A share that its PIN cannot cover is still better than none. */
static enum err put_pin(struct cli *s, const struct given *g, size_t i, struct backup_share *share)
{
    const struct cli_password *pin = &g->pin[i];
    const enum err e =
        pin->size == 0 ? ERR_OK : backup_share_turn(share, bytes_of(pin->data, pin->size));
    return e == ERR_OK
               ? e
               : cli_error(s, e, "share %u is issued without its PIN: %s", share->x, err_text(e));
}

static enum err fill_file(const char *path, struct bytes text)
{
    FD_SCOPED fd = open_blank(path);
    const bool good = fd >= 0 && file_write(fd, text) == ERR_OK &&
                      ftruncate(fd, (off_t)text.size) == 0 && (fsync(fd) == 0 || errno == EINVAL);
    if (fd >= 0 && !good) {
        const int why = errno;
        (void)unlink(path); /* half a share */
        errno = why;
    }
    return good ? ERR_OK : ERR_IO;
}

/* To its file, or shown where there is none. */
static enum err put_share(struct cli *s, unsigned x, const char *text)
{
    char path[PATH_MAX];
    enum err e = ERR_OK;
    if (s->options.out != NULL) {
        TRY(share_path(s, x, path)); /* it was short enough before */
        if (fill_file(path, bytes_of_text(text)) == ERR_OK) {
            return ERR_OK;
        }
        e = cli_error(s, ERR_IO,
                      "%s: %s; share %u is shown instead, only once: write it down for its holder",
                      path, strerror(errno), x);
    }
    (void)fprintf(s->out, "%s%s", x == 1 ? "" : "\n", text);
    return e;
}

static enum err give_one(
    struct cli *s, const struct given *g, size_t i, const char *holder, size_t size)
{
    BACKUP_SHARE_SCOPED share = { .x = g->sent[i * BACKUP_SHARE_SENT],
                                  .needed = (uint8_t)g->needed };
    char words[BACKUP_SHARE_TEXT], text[SHARE_FILE];
    memcpy(share.y, g->sent + i * BACKUP_SHARE_SENT + 1, sizeof(share.y));
    memcpy(share.tag, g->request, sizeof(share.tag));
    const enum err covered = put_pin(s, g, i, &share);
    backup_share_write(&share, words);
    for (size_t at = 35; at < sizeof(words) - 1; at += 36) {
        words[at] = '\n'; /* six words a line */
    }
    (void)snprintf(
        text, sizeof(text),
        "# Ringkeep recovery key, share %u of %zu, held by %.*s; %u open a backup%s.\n%s\n",
        share.x, g->count, (int)size, holder, g->needed, share.pin ? "; under a PIN" : "", words);
    const enum err e = put_share(s, share.x, text);
    bytes_wipe(words, sizeof(words));
    bytes_wipe(text, sizeof(text));
    return e != ERR_OK ? e : covered;
}

/* All of them, whatever is wrong with one. */
static enum err give_all(struct cli *s, const struct given *g)
{
    const char *holder = g->holders;
    enum err worst = ERR_OK;
    for (size_t i = 0; i < g->count; i++) {
        const size_t size = strcspn(holder, ",");
        const enum err e = give_one(s, g, i, holder, size);
        worst = e != ERR_OK ? e : worst;
        holder += size + (holder[size] == ',' ? 1 : 0);
    }
    if (fflush(s->out) != 0 || ferror(s->out) != 0) {
        return cli_error(s, ERR_IO,
                         "cannot write to standard output, so shares are lost: create another key "
                         "before the next backup, or that backup cannot be opened");
    }
    (void)fprintf(
        s->err,
        "ringkeep: give each share to its holder and store them separately: any %u of them and a "
        "backup expose the entire cluster; earlier backups still require the earlier shares\n",
        g->needed);
    return worst;
}

static enum err ask_key(struct cli *s, struct given *g)
{
    REPLY_SCOPED r = { 0 };
    uint8_t ts[ENVELOPE_TS];
    const struct cli_ask ask = { .command = command_admin("backup key"),
                                 .argument = s->argument,
                                 .argument_count = 2,
                                 .ts = ts };
    enum err e = admin_command_ask(s, &ask, &r);
    if (e == ERR_OK) {
        e = open_shares(s, &r, ts, g);
    } else if (cli_reply_unsure(&r, e)) {
        (void)fprintf(
            s->err, "ringkeep: the key may have been created although nobody has its shares: "
                    "create another key before the next backup, or that backup cannot be opened\n");
    }
    bytes_wipe(ts, sizeof(ts));
    return e;
}

enum err cli_backup_key(struct cli *s)
{
    __attribute__((cleanup(given_wipe))) struct given g = { .holders = s->argument[1] };
    const size_t count = count_holders(g.holders);
    if (s->seals) {
        return cli_error(s, ERR_USAGE,
                         "the shares are sealed to the process that requests them, and this one "
                         "would exit before they arrive: run ringkeep backup key");
    }
    TRY(read_pins(s, &g));
    TRY(make_files(s, count));
    const enum err e = ask_key(s, &g);
    if (e != ERR_OK) {
        drop_files(s, count);
        return e;
    }
    g.needed = (unsigned)strtoul(s->argument[0], NULL, 10); /* the member has read it, too */
    return give_all(s, &g);
}

/* -- in
 * ---------------------------------------------------------------------------------------------------
 */

static enum err read_one(struct cli *s,
                         const struct backup_looked *b,
                         size_t i,
                         struct backup_share *out)
{
    PASSWORD_SCOPED typed = { .size = 0 };
    BUF_SCOPED text = { 0 };
    char name[64];
    (void)snprintf(name, sizeof(name), "share %zu of %u (22 words)", i + 1,
                   b->share_manifest.needed);
    if (i < s->options.share_count) {
        TRY(cli_file_text(s, s->options.share[i], 4096, &text));
    } else {
        TRY(password_get(s, "", name, false, &typed));
        TRY(buf_append(&text, bytes_of(typed.data, typed.size), 4096));
        TRY(buf_append(&text, bytes_of("", 1), 4096));
    }
    const enum err e = backup_share_read((const char *)text.data, out);
    const char *which = i < s->options.share_count ? s->options.share[i] : name;
    if (e == ERR_DATA_INVALID) {
        return cli_error(s, e, "%s has a typo: compare the words with the original", which);
    }
    return e == ERR_OK ? e
                       : cli_error(s, ERR_DATA_INVALID,
                                   "%s: a share must have 22 words of five letters", which);
}

static enum err take_pin(struct cli *s, size_t i, struct backup_share *share)
{
    PASSWORD_SCOPED pin = { .size = 0 };
    char name[48];
    if (!share->pin) {
        return ERR_OK;
    }
    (void)snprintf(name, sizeof(name), "PIN of share %u", share->x);
    TRY(i < s->options.share_pin_count ? password_read_file(s, s->options.share_pin[i], &pin)
                                       : password_get(s, "", name, false, &pin));
    password_warn_exact(s, name, &pin);
    return backup_share_turn(share, bytes_of(pin.data, pin.size));
}

static const char *holder_of(const struct backup_looked *b, unsigned x)
{
    return x >= 1 && x <= b->share_manifest.count ? b->share_manifest.row[x - 1].holder : "nobody";
}

enum err backup_shares(struct cli *s, const struct backup_looked *b, struct cli_password *out)
{
    const size_t given = s->options.share_count;
    out->size = 0;
    if (given > 0 && given < b->share_manifest.needed) {
        return cli_error(
            s, ERR_USAGE,
            "this backup requires %u shares, and %zu were given: ask %s and the other holders",
            b->share_manifest.needed, given, holder_of(b, b->share_manifest.count));
    }
    for (size_t i = 0; i < b->share_manifest.needed; i++) {
        BACKUP_SHARE_SCOPED share = { .x = 0 };
        TRY(read_one(s, b, i, &share));
        for (size_t at = 0; at < out->size; at += BACKUP_SHARE_SENT) {
            if (out->data[at] == share.x) {
                return cli_error(s, ERR_USAGE, "the share of %s is given twice",
                                 holder_of(b, share.x));
            }
        }
        TRY(take_pin(s, i, &share));
        out->data[out->size] = share.x;
        memcpy(out->data + out->size + 1, share.y, sizeof(share.y));
        out->size += BACKUP_SHARE_SENT;
    }
    return ERR_OK;
}
