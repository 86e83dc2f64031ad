/* SPDX-License-Identifier: Apache-2.0 */
/* Reads audit logs from a file, a directory or a member, and decrypts them if needed. */
#include "cli/audit/source.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/minimum.h"
#include "admin.pb-c.h"
#include "base/file.h"
#include "cli/ask.h"
#include "proto/wire.h"
#include "cli/audit/heads.h"
#include "client/base/limits.h"

#define CHUNK 65536u
#define END_OF_FILE bytes_of("", 0)
#define BEYOND_END (UINT64_C(1) << 48) /* an offset that no file reaches */
#define FILES_MAX ((size_t)1 << 20)    /* of one member */

/* -- encrypted files -------------------------------------------------------------------------- */

void audit_source_drop(struct audit_source *from)
{
    audit_keys_drop(&from->keys);
}

struct relay {
    audit_chunk_cb cb;
    void *arg;
};

static enum err pass_on(void *arg, struct bytes plain)
{
    const struct relay *to = arg;
    for (size_t at = 0; at < plain.size; at += CHUNK) {
        const size_t left = plain.size - at;
        TRY(to->cb(to->arg, bytes_of(plain.data + at, (size_t)minimum(left, CHUNK))));
    }
    return ERR_OK;
}

static enum err decrypt(
    struct audit_source *from, const char *path, int fd, struct bytes start, struct relay *to)
{
    struct cli *s = from->s;
    const size_t max_size =
        LIMIT_AUDIT_ENCRYPTED + LIMIT_AUDIT_ENCRYPTED / 8; /* allows for CMS framing */
    BUF_SCOPED message = { 0 };
    TRY(audit_keys_load(s, &from->keys));
    if (from->keys.of_export.key == NULL) {
        return cli_error(s, ERR_USAGE, "%s is encrypted: give the private key with --decrypt-key",
                         path);
    }
    TRY(buf_append(&message, start, max_size));
    TRY(buf_read(&message, fd, max_size));
    const enum err e = cms_decrypt(&from->keys.of_export, &message, pass_on, to);
    REQUIRE(e != ERR_BAD_TAG,
            cli_error(s, ERR_DATA_INVALID,
                      "cannot decrypt %s: it is for another key, or it was modified or truncated",
                      path));
    return e;
}

/* -- files ------------------------------------------------------------------------------------ */

static enum err copy_open_file(struct audit_source *from,
                               const char *path,
                               int fd,
                               struct relay *to)
{
    static uint8_t chunk[CHUNK];
    size_t size = CHUNK;
    for (bool first = true; size == CHUNK; first = false) {
        if (file_read(fd, chunk, CHUNK, &size) != ERR_OK) {
            return cli_error(from->s, ERR_USAGE, "%s: %s", path, strerror(errno));
        }
        if (first && cms_is_encrypted(bytes_of(chunk, size))) {
            return decrypt(from, path, fd, bytes_of(chunk, size), to);
        }
        TRY(pass_on(to, bytes_of(chunk, size)));
    }
    return ERR_OK;
}

static enum err copy_file(struct audit_source *from, const char *path, struct relay *to)
{
    const bool standard = strcmp(path, "-") == 0;
    int fd = STDIN_FILENO;
    if (!standard) {
        fd = open(path, O_RDONLY | O_CLOEXEC);
    }
    if (fd < 0) {
        return cli_error(from->s, ERR_USAGE, "%s: %s", path, strerror(errno));
    }
    const char *slash = strrchr(path, '/');
    (void)snprintf(from->file, sizeof from->file, "%.255s", slash == NULL ? path : slash + 1);
    const enum err e = copy_open_file(from, path, fd, to);
    if (!standard) {
        (void)close(fd);
    }
    TRY(e);
    return to->cb(to->arg, END_OF_FILE);
}

/* -- directories ------------------------------------------------------------------------------ */

static int is_log(const struct dirent *entry)
{
    const char *dot = strrchr(entry->d_name, '.');
    return dot != NULL && entry->d_name[0] != '.' &&
           (strcmp(dot, ".log") == 0 || strcmp(dot, ".cms") == 0);
}

/* The sort key of a log file. File names contain a time that may be wrong, so files are grouped by
 * log and sorted by the number of their first seal. Logs keep the order of their first file's
 * name. */
struct file_order {
    size_t by_name, log_rank;
    uint64_t seal;
    uint8_t log[ID_SIZE];
};

static void read_file_order(const char *path, struct file_order *out)
{
    static uint8_t start[CHUNK];
    struct audit_seal seal;
    size_t size = 0;
    const int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    if (file_read(fd, start, sizeof start, &size) != ERR_OK) {
        size = 0;
    }
    (void)close(fd);
    const uint8_t *begin = memmem(start, size, "{\"seal\":", 8);
    const uint8_t *end = NULL;
    if (begin != NULL) {
        end = memchr(begin, '}', size - (size_t)(begin - start));
    }
    if (end != NULL &&
        audit_seal_read(bytes_of(begin, (size_t)(end + 1 - begin)), &seal) == ERR_OK) {
        out->seal = seal.number;
        memcpy(out->log, seal.log, ID_SIZE);
    }
}

static int compare_file_order(const void *a, const void *b)
{
    const struct file_order *x = a, *y = b;
    if (x->log_rank != y->log_rank) {
        if (x->log_rank >= y->log_rank) {
            return 1;
        }
        return -1;
    }
    if (x->seal != y->seal) {
        if (x->seal >= y->seal) {
            return 1;
        }
        return -1;
    }
    return (x->by_name > y->by_name) - (x->by_name < y->by_name);
}

static enum err copy_entries(struct audit_source *from,
                             struct dirent *const *entry,
                             size_t count,
                             struct relay *to)
{
    char path[CLI_PATH + 256];
    struct file_order *order = calloc(count, sizeof *order);
    enum err e = ERR_OK;
    if (order == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < count; i++) {
        order[i] = order[i == 0 ? 0 : i - 1]; /* a file without a seal follows its predecessor */
        (void)snprintf(path, sizeof path, "%s/%s", from->in, entry[i]->d_name);
        read_file_order(path, &order[i]);
        size_t same = i;
        while (same > 0 && memcmp(order[same - 1].log, order[i].log, ID_SIZE) != 0) {
            same--;
        }
        order[i].by_name = i;
        order[i].log_rank = same > 0 ? order[same - 1].log_rank : i;
    }
    qsort(order, count, sizeof *order, compare_file_order);
    for (size_t i = 0; i < count && e == ERR_OK; i++) {
        (void)snprintf(path, sizeof path, "%s/%s", from->in, entry[order[i].by_name]->d_name);
        e = copy_file(from, path, to);
    }
    free(order);
    return e;
}

static enum err copy_directory(struct audit_source *from, struct relay *to)
{
    struct dirent **entry = NULL;
    const int count = scandir(from->in, &entry, is_log, alphasort);
    enum err e;
    if (count > 0) {
        e = copy_entries(from, entry, (size_t)count, to);
    } else {
        e = cli_error(from->s, ERR_NOTFOUND, "%s contains no audit log files (*.log)", from->in);
    }
    for (int i = 0; i < count; i++) {
        free(entry[i]);
    }
    free(entry);
    return e;
}

/* -- members ---------------------------------------------------------------------------------- */

static enum err ask_chunk(struct audit_source *from,
                          const char *file,
                          const char *offset,
                          struct cli_reply *r)
{
    struct cli_ask ask = { .command = command_admin("audit read") };
    ask_text(&ask, "member", from->member);
    if (file[0] != '\0') {
        ask_text(&ask, "file", file);
        ask_text(&ask, "offset", offset);
    }
    const enum err e = admin_command_ask(from->s, &ask, r);
    from->unread = e != ERR_OK && e != ERR_ROLE;
    TRY(e);
    const Ringkeep__AdminField *name = admin_socket_field(r, "member");
    if (name != NULL && name->text != NULL) {
        (void)snprintf(from->answered, sizeof from->answered, "%s", name->text);
    } else if (from->member != NULL) {
        return admin_socket_lacks(from->s, "member");
    }
    return ERR_OK;
}

struct place {
    char file[256]; /* empty before the first file, and after the last */
    uint64_t offset;
};

/* Reads the chunk at *at, and moves that on. *out belongs to the reply. */
static enum err read_chunk(struct audit_source *from,
                           struct place *at,
                           struct cli_reply *r,
                           struct bytes *out)
{
    char offset[24];
    (void)snprintf(offset, sizeof offset, "%llu", (unsigned long long)at->offset);
    TRY(ask_chunk(from, at->file, offset, r));
    const Ringkeep__AdminField *next = admin_socket_field(r, "file");
    const Ringkeep__AdminField *number = admin_socket_field(r, "offset");
    const Ringkeep__AdminField *text = admin_socket_field(r, "text");
    if (next == NULL || next->text == NULL || number == NULL || text == NULL || !text->has_data) {
        return cli_error(from->s, ERR_PROTOCOL,
                         "the member's response lacks a chunk of the audit log");
    }
    *out = text->data.len > 0 ? wire_bytes(text->data) : END_OF_FILE;
    (void)snprintf(at->file, sizeof at->file, "%s", next->text);
    at->offset = number->number;
    return ERR_OK;
}

static enum err probe(struct audit_source *from, struct place *at, size_t *size)
{
    REPLY_SCOPED r = { 0 };
    struct bytes chunk = END_OF_FILE;
    TRY(read_chunk(from, at, &r, &chunk));
    *size = chunk.size;
    return ERR_OK;
}

/* No reply has a file's size, so this searches for the last chunk, and sets end->offset. */
static enum err find_end(struct audit_source *from, struct place *end)
{
    uint64_t low = 0, high = BEYOND_END;
    while (low < high) {
        struct place at = *end;
        const uint64_t offset = high == BEYOND_END ? minimum(8 * low, high - 1) : (low + high) / 2;
        size_t size = 0;
        at.offset = offset;
        TRY(probe(from, &at, &size));
        low = size > 0 ? offset + size : low;
        high = size < CHUNK ? offset + size : high;
    }
    end->offset = low;
    return ERR_OK;
}

/* Lists the files as struct place. A read beyond a file's end names the next. */
static enum err list_files(struct audit_source *from, struct buf *out)
{
    struct place at = { .offset = 0 };
    size_t size = 0;
    TRY(probe(from, &at, &size));
    while (at.file[0] != '\0') {
        at.offset = BEYOND_END;
        TRY(buf_append(out, bytes_of(&at, sizeof at), FILES_MAX * sizeof at));
        TRY(probe(from, &at, &size));
    }
    return ERR_OK;
}

/* Leaves *out unchanged if the log is no longer than from->tail. */
static enum err find_tail(struct audit_source *from, struct place *out)
{
    BUF_SCOPED files = { 0 };
    uint64_t missing = from->tail;
    TRY(list_files(from, &files));
    for (size_t i = files.size / sizeof *out; i-- > 0 && !from->partial;) {
        struct place *end = (struct place *)(void *)files.data + i;
        TRY(find_end(from, end));
        from->partial = end->offset > missing;
        if (from->partial) {
            *out = *end;
            out->offset -= missing;
        }
        missing -= minimum(missing, end->offset);
    }
    return ERR_OK;
}

static enum err copy_member(struct audit_source *from, const struct relay *to)
{
    struct place at = { .offset = 0 };
    if (from->tail != 0) {
        TRY(find_tail(from, &at));
    }
    bool within_line = from->partial;
    do {
        REPLY_SCOPED r = { 0 };
        struct bytes chunk = END_OF_FILE;
        TRY(read_chunk(from, &at, &r, &chunk));
        if (chunk.size > 0) {
            (void)snprintf(from->file, sizeof from->file, "%s", at.file);
        }
        const uint8_t *end = within_line ? memchr(chunk.data, '\n', chunk.size) : NULL;
        if (end != NULL) {
            chunk = bytes_of(end, chunk.size - (size_t)(end - chunk.data));
            within_line = false;
        }
        if (!within_line) {
            TRY(to->cb(to->arg, chunk));
        }
    } while (at.file[0] != '\0');
    return ERR_OK;
}

enum err audit_source_copy(struct audit_source *from, audit_chunk_cb cb, void *arg)
{
    struct relay to = { cb, arg };
    struct stat st;
    from->unread = from->partial = false;
    if (from->in == NULL) {
        return copy_member(from, &to);
    }
    if (stat(from->in, &st) == 0 && S_ISDIR(st.st_mode)) {
        return copy_directory(from, &to);
    }
    return copy_file(from, from->in, &to);
}

enum err audit_source_members(struct audit_source *from, enum err (*cb)(void *arg), void *arg)
{
    AUDIT_HEADS_SCOPED *heads = NULL;
    char silent[LIMIT_MEMBERS * (LIMIT_NAME + 2) + 1] = "";
    size_t used = 0;
    TRY(audit_heads_ask(from->s, false, &heads));
    for (size_t i = 0; i < heads->count; i++) {
        if (!audit_head_is_current(&heads->row[i])) {
            continue;
        }
        from->member = heads->row[i].member;
        from->unread = false;
        const enum err e = cb(arg);
        from->member = NULL;
        if (!from->unread) {
            TRY(e);
        }
        if (from->unread && used < sizeof silent) {
            used += (size_t)snprintf(silent + used, sizeof silent - used, "%s%s",
                                     used == 0 ? "" : ", ", heads->row[i].member);
        }
    }
    from->unread = used > 0;
    REQUIRE(used == 0,
            cli_error(from->s, ERR_UNREACHABLE,
                      "the result is incomplete; these members did not return their audit log: %s",
                      silent));
    return ERR_OK;
}

/* -- lines ------------------------------------------------------------------------------------ */

struct splitter {
    struct cli *s;
    audit_line_cb cb;
    void *arg;
    struct buf rest; /* the start of an incomplete line */
};

/* Passes a line to the callback, without a syslog header or trailing spaces and CRs. */
static enum err emit_line(struct splitter *p, struct bytes line)
{
    const uint8_t *begin = memmem(line.data, line.size, "{\"", 2);
    while (line.size > 0 && (line.data[line.size - 1] == '\r' || line.data[line.size - 1] == ' ')) {
        line.size--;
    }
    if (line.size >= 2 && line.data[0] >= 0xfe && (line.data[0] ^ line.data[1]) == 1) {
        return cli_error(
            p->s, ERR_DATA_INVALID,
            "the audit log was saved as UTF-16: save it as UTF-8, or use the original file");
    }
    if (begin == NULL) {
        if (line.size == 0) {
            return ERR_OK;
        }
        return p->cb(p->arg, line, false);
    }
    const size_t header = (size_t)(begin - line.data);
    return p->cb(p->arg, bytes_of(begin, line.size - header), header > 0);
}

static enum err emit_rest(struct splitter *p)
{
    if (p->rest.size > 0) {
        TRY(emit_line(p, buf_bytes(&p->rest)));
    }
    buf_clear(&p->rest);
    return ERR_OK;
}

static enum err keep(struct splitter *p, struct bytes part)
{
    const enum err e = buf_append(&p->rest, part, CHUNK);
    REQUIRE(e != ERR_TOO_LARGE,
            cli_error(p->s, ERR_DATA_INVALID,
                      "this is not an audit log: it has a line of more than 64 KiB"));
    return e;
}

static enum err take_chunk(void *arg, struct bytes chunk)
{
    struct splitter *p = arg;
    const uint8_t *end;
    if (chunk.size == 0) {
        /* At the end of a file, a complete record may lack its newline. An incomplete one continues
         * in the next file. */
        const bool complete = p->rest.size > 0 && p->rest.data[p->rest.size - 1] == '}';
        if (complete) {
            TRY(emit_rest(p));
        }
        return p->cb(p->arg, END_OF_FILE, false);
    }
    while (chunk.size > 0 && (end = memchr(chunk.data, '\n', chunk.size)) != NULL) {
        const struct bytes line = bytes_of(chunk.data, (size_t)(end - chunk.data));
        if (p->rest.size > 0) {
            TRY(keep(p, line));
        } else {
            TRY(emit_line(p, line));
        }
        TRY(emit_rest(p));
        chunk = bytes_of(end + 1, chunk.size - line.size - 1);
    }
    return keep(p, chunk);
}

enum err audit_source_each(struct audit_source *from, audit_line_cb cb, void *arg)
{
    struct splitter p = { from->s, cb, arg, { 0 } };
    enum err e = audit_source_copy(from, take_chunk, &p);
    if (e == ERR_OK) {
        e = emit_rest(&p);
    }
    buf_drop(&p.rest);
    if (e == ERR_CANCELLED && !from->unread) {
        return ERR_OK;
    }
    return e;
}
