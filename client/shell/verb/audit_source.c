/* SPDX-License-Identifier: Apache-2.0 */
/* Where an audit log comes from (audit_source.h). */
#include "client/shell/verb/audit_source.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "client/base/pb.h"
#include "client/shell/parts.h"

#define PIECE 65536u
#define HEADS_FILE 1048576u

typedef enum err (*piece_cb)(void *arg, struct bytes piece);

/* -- files -------------------------------------------------------------------------------- */

static enum err each_of_file(struct shell *s, const char *path, piece_cb cb, void *arg)
{
    static uint8_t piece[PIECE];
    const bool standard = strcmp(path, "-") == 0;
    const int fd = standard ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    enum err e = fd < 0 ? shell_say(s, ERR_USAGE, "%s: %s", path, strerror(errno)) : ERR_OK;
    ssize_t n = 1;
    while (e == ERR_OK && n > 0) {
        n = read(fd, piece, sizeof piece);
        e = n < 0 && errno != EINTR ? shell_say(s, ERR_USAGE, "%s: %s", path, strerror(errno))
            : n > 0                 ? cb(arg, bytes_of(piece, (size_t)n))
                                    : ERR_OK;
        n = n < 0 ? 1 : n;
    }
    if (fd >= 0 && !standard) {
        (void)close(fd);
    }
    return e;
}

static int is_log(const struct dirent *entry)
{
    const size_t size = strlen(entry->d_name);
    return size > 4 && strcmp(entry->d_name + size - 4, ".log") == 0 && entry->d_name[0] != '.';
}

static enum err each_of_folder(struct shell *s, const char *folder, piece_cb cb, void *arg)
{
    struct dirent **entry = NULL;
    char path[4096];
    const int count = scandir(folder, &entry, is_log, alphasort);
    enum err e = count > 0 ? ERR_OK : shell_say(s, ERR_NOTFOUND, "%s: no file of an audit log (*.log) is there", folder);
    for (int i = 0; i < count; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", folder, entry[i]->d_name);
        e = e == ERR_OK ? each_of_file(s, path, cb, arg) : e;
        free(entry[i]);
    }
    free(entry);
    return e;
}

/* -- the member ------------------------------------------------------------------------------ */

static enum err each_of_member(struct shell *s, piece_cb cb, void *arg)
{
    char file[256] = "", offset[24] = "0";
    for (;;) {
        REPLY_SCOPED r = { 0 };
        struct shell_ask ask = { .verb = verb_admin("audit read"), .extra_count = file[0] == '\0' ? 0 : 2 };
        ask.extra[0] = (struct shell_extra){ "file", { NULL, 0 }, file };
        ask.extra[1] = (struct shell_extra){ "offset", { NULL, 0 }, offset };
        TRY(admin_verb_ask(s, &ask, &r));
        const Ringkeep__AdminField *next = admin_door_field(&r, "file");
        const Ringkeep__AdminField *at = admin_door_field(&r, "offset");
        const Ringkeep__AdminField *text = admin_door_field(&r, "text");
        if (next == NULL || next->text == NULL || at == NULL || text == NULL || !text->has_data) {
            return shell_say(s, ERR_PROTOCOL, "the member's answer lacks a piece of the audit log");
        }
        TRY(text->data.len > 0 ? cb(arg, client_pb_bytes(text->data)) : ERR_OK);
        if (next->text[0] == '\0') {
            return ERR_OK;
        }
        (void)snprintf(file, sizeof file, "%s", next->text);
        (void)snprintf(offset, sizeof offset, "%llu", (unsigned long long)at->number);
    }
}

enum err audit_source_copy(struct shell *s, piece_cb cb, void *arg)
{
    struct stat st;
    const char *in = s->options.in;
    if (in == NULL) {
        return each_of_member(s, cb, arg);
    }
    return stat(in, &st) == 0 && S_ISDIR(st.st_mode) ? each_of_folder(s, in, cb, arg)
                                                     : each_of_file(s, in, cb, arg);
}

/* -- lines -------------------------------------------------------------------------------------- */

struct splitter {
    struct shell *s;
    audit_line_cb cb;
    void *arg;
    struct buf rest; /* of a line whose end has not come */
};

/* What editors and syslog put around a line is not part of it. */
static enum err give_line(struct splitter *p, struct bytes line)
{
    const uint8_t *begin = memmem(line.data, line.size, "{\"", 2);
    while (line.size > 0 && (line.data[line.size - 1] == '\r' || line.data[line.size - 1] == ' ')) {
        line.size--;
    }
    if (line.size >= 2 && (line.data[0] == 0xff || line.data[0] == 0xfe) && line.data[0] != line.data[1]) {
        return shell_say(p->s, ERR_DATA_INVALID, "the audit log was saved as UTF-16: save it as UTF-8, or take the file as it was");
    }
    if (begin == NULL) {
        return line.size == 0 ? ERR_OK : p->cb(p->arg, line);
    }
    return p->cb(p->arg, bytes_of(begin, line.size - (size_t)(begin - line.data)));
}

static enum err take_piece(void *arg, struct bytes piece)
{
    struct splitter *p = arg;
    const uint8_t *end;
    while (piece.size > 0 && (end = memchr(piece.data, '\n', piece.size)) != NULL) {
        const size_t size = (size_t)(end - piece.data);
        const struct bytes line = bytes_of(piece.data, size);
        TRY(p->rest.size > 0 ? buf_append(&p->rest, line, PIECE) : ERR_OK);
        TRY(give_line(p, p->rest.size > 0 ? buf_bytes(&p->rest) : line));
        buf_clear(&p->rest);
        piece = bytes_of(end + 1, piece.size - size - 1);
    }
    const enum err e = buf_append(&p->rest, piece, PIECE);
    return e == ERR_TOO_LARGE ? shell_say(p->s, ERR_DATA_INVALID, "this is no audit log: it has a line of more than 64 KiB") : e;
}

enum err audit_source_each(struct shell *s, audit_line_cb cb, void *arg)
{
    struct splitter p = { s, cb, arg, { 0 } };
    enum err e = audit_source_copy(s, take_piece, &p);
    e = e == ERR_OK && p.rest.size > 0 ? give_line(&p, buf_bytes(&p.rest)) : e;
    buf_drop(&p.rest);
    return e == ERR_CANCELLED ? ERR_OK : e;
}

/* -- heads ------------------------------------------------------------------------------------------ */

static void take_field(struct audit_known_head *h, const char *name, const char *text, uint64_t number)
{
    const struct {
        const char *name;
        uint8_t *to;
        size_t size;
    } ids[] = { { "core", h->core, ID_SIZE }, { "identity", h->identity, 32 }, { "log", h->log, ID_SIZE }, { "root", h->root, AUDIT_HASH } };
    for (size_t i = 0; i < sizeof ids / sizeof ids[0]; i++) {
        if (strcmp(name, ids[i].name) == 0 && text != NULL && hex_to(text, ids[i].to, ids[i].size) == ERR_OK) {
            h->has_log = h->has_log || i == 3;
        }
    }
    if (strcmp(name, "member") == 0 && text != NULL) {
        (void)snprintf(h->member, sizeof h->member, "%s", text);
    }
    h->count = strcmp(name, "count") == 0 ? number : h->count;
}

static struct audit_known_head *add_head(struct audit_known_heads *out)
{
    const size_t most = sizeof out->row / sizeof out->row[0];
    return out->count < most ? &out->row[out->count++] : NULL;
}

static enum err heads_of_member(struct shell *s, struct audit_known_heads *out)
{
    REPLY_SCOPED r = { 0 };
    const struct shell_ask ask = { .verb = verb_admin("audit heads") };
    TRY(admin_verb_ask(s, &ask, &r));
    for (size_t i = 0; i < r.reply->n_rows; i++) {
        struct audit_known_head *h = add_head(out);
        for (size_t f = 0; h != NULL && f < r.reply->rows[i]->n_fields; f++) {
            const Ringkeep__AdminField *field = r.reply->rows[i]->fields[f];
            take_field(h, field->name, field->text, field->number);
        }
    }
    return ERR_OK;
}

enum err audit_heads_read(struct shell *s, struct audit_known_heads *out)
{
    BUF_SCOPED text = { 0 };
    const char *path = s->options.heads, *name;
    json_t *row, *value;
    size_t i;
    memset(out, 0, sizeof *out);
    if (path == NULL) {
        return heads_of_member(s, out);
    }
    TRY(shell_file_text(s, path, HEADS_FILE, &text));
    json_t *all = json_loadb((const char *)text.data, text.size, 0, NULL);
    json_array_foreach(json_object_get(all, "rows"), i, row) {
        struct audit_known_head *h = add_head(out);
        json_object_foreach(row, name, value) {
            if (h != NULL) {
                take_field(h, name, json_string_value(value), (uint64_t)json_integer_value(value));
            }
        }
    }
    json_decref(all);
    return out->count > 0 ? ERR_OK
                          : shell_say(s, ERR_DATA_INVALID, "%s: not what 'ringkeep audit heads --json' writes", path);
}
