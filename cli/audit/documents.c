/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the files of `audit search --signed` and `--known`, and hashes what they contain. */
#include "cli/audit/documents.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/crypt/base64.h"
#include "base/crypt/pem.h"
#include "base/file.h"
#include "base/text.h"
#include "client/base/limits.h"
#include "cli/output.h"
#include "cli/progress.h"

#define CHUNK 65536u
#define PARSED_MAX ((size_t)1 << 30) /* a larger file is only hashed */
#define DEPTH_MAX 32u

static const enum digest_kind hashes[] = {
#define DIGEST(name, ...) DIGEST_##name,
#define BARE_DIGEST(...)
#include "base/crypt/digest.def"
};
#define HASHES (sizeof hashes / sizeof hashes[0])

struct walk {
    struct cli *s;
    bool lenient;
    audit_document_cb cb;
    void *arg;
    unsigned depth;
    struct audit_document file;
    struct buf content;
    struct progress reading, comparing;
    uint64_t read, compared; /* bytes of all files, and signed structures in them */
};

static void show_progress(struct walk *w, struct progress *p, uint64_t done)
{
    if (w->read >= LIMIT_AUDIT_QUIET_BYTES) {
        output_progress(p, done);
    }
}

static enum err unreadable(const struct walk *w, const char *path, const char *why)
{
    char name[LIMIT_ERROR_TEXT];
    (void)text_printable(bytes_of_text(path), name, sizeof name);
    REQUIRE(w->lenient && w->depth > 0, cli_error(w->s, ERR_USAGE, "%s: %s", name, why));
    progress_clear();
    cli_warning(w->s, "skipped %s: %s", name, why);
    return ERR_OK;
}

/* -- hashing -- */

static void hash_begin(struct digest_run **run)
{
    for (size_t i = 0; i < HASHES; i++) {
        run[i] = digest_run_begin(hashes[i]);
    }
}

static void hash_add(struct digest_run **run, struct bytes chunk)
{
    for (size_t i = 0; i < HASHES; i++) {
        digest_run_add(run[i], chunk);
    }
}

static void hash_end(struct digest_run **run, struct audit_document *d)
{
    for (size_t i = 0; i < HASHES; i++) {
        digest_run_end(run[i], d->digest[i].value);
        d->digest[i].size = digest_kind_size(hashes[i]);
    }
    d->digests = HASHES;
}

/* -- the structures in a file -- */

static enum err on_signed(void *arg, const struct x509_signed *found)
{
    struct walk *w = arg;
    struct digest_run *run[HASHES];
    struct audit_document d = { .path = w->file.path, .is = *found };
    hash_begin(run);
    hash_add(run, found->body);
    hash_end(run, &d);
    w->file.parts++;
    w->compared++;
    if (w->content.size >= LIMIT_AUDIT_QUIET_BYTES) {
        show_progress(w, &w->comparing, w->compared);
    }
    return w->cb(w->arg, &d);
}

/* Bytes that are not DER are no error, unless they follow a signed structure or begin like one. */
static enum err take_der(struct walk *w, struct bytes der)
{
    const enum err e = x509_signed_each(der, on_signed, w);
    if (e != ERR_MALFORMED) {
        return e;
    }
    if (w->file.parts > 0 || bytes_start_with(der, "\x30\x82")) {
        w->file.flaw = "ends with incomplete DER: copy it again";
    }
    return ERR_OK;
}

static enum err take_pem(struct walk *w, struct bytes text)
{
    PEM_BLOCK_SCOPED block = { 0 };
    enum err e;
    while ((e = pem_next(&text, &block)) == ERR_OK) {
        if (strstr(block.name, "KEY") != NULL || strstr(block.name, "PARAMETERS") != NULL) {
            continue;
        }
        e = x509_signed_each(secret_bytes(&block.der), on_signed, w);
        REQUIRE(e == ERR_OK || e == ERR_MALFORMED, e);
        if (e == ERR_MALFORMED) {
            w->file.flaw = "has a PEM block that is not complete DER: copy it again";
        }
    }
    if (e == ERR_DATA_INVALID) {
        w->file.flaw = block.why;
    }
    REQUIRE(e == ERR_NOTFOUND || e == ERR_DATA_INVALID, e);
    return ERR_OK;
}

/* Databases and directory servers export a certificate without the PEM lines around it. */
static enum err take_base64(struct walk *w, struct buf *text)
{
    BUF_SCOPED der = { 0 };
    size_t size = 0;
    for (size_t i = 0; i < text->size; i++) {
        if (!isspace(text->data[i])) {
            text->data[size++] = text->data[i];
        }
    }
    if (base64_to((const char *)text->data, size, &der, PARSED_MAX) != ERR_OK) {
        return ERR_OK;
    }
    return take_der(w, buf_bytes(&der));
}

static enum err take_structures(struct walk *w)
{
    const char *why = NULL;
    TRY(take_der(w, buf_bytes(&w->content)));
    if (w->file.parts > 0) {
        return ERR_OK;
    }
    const enum err e = text_clean(&w->content, 2 * PARSED_MAX, &why);
    if (e == ERR_DATA_INVALID) {
        w->file.flaw = why;
        return ERR_OK;
    }
    TRY(e);
    if (memchr(w->content.data, 0, w->content.size) != NULL) {
        return ERR_OK; /* a program is not signed just because it embeds a certificate */
    }
    TRY(take_pem(w, buf_bytes(&w->content)));
    if (w->file.parts > 0) {
        return ERR_OK;
    }
    return take_base64(w, &w->content);
}

/* -- files and directories -- */

static enum err read_content(struct walk *w, int fd, struct digest_run **run)
{
    static uint8_t chunk[CHUNK];
    buf_clear(&w->content);
    for (size_t size = CHUNK; size == CHUNK;) {
        TRY(file_read(fd, chunk, CHUNK, &size));
        hash_add(run, bytes_of(chunk, size));
        if (w->file.flaw == NULL &&
            buf_append(&w->content, bytes_of(chunk, size), PARSED_MAX) != ERR_OK) {
            w->file.flaw = "is too large to be searched for certificates: split a bundle";
        }
        bytes_wipe(chunk, size); /* a CA's directory can hold private keys */
        w->read += size;
        show_progress(w, &w->reading, w->read);
    }
    return ERR_OK;
}

static enum err take_file(struct walk *w, const char *path, int fd)
{
    struct digest_run *run[HASHES];
    w->file = (struct audit_document){ .path = path, .is.kind = "file" };
    w->reading.total = w->depth == 0 ? progress_file_size(fd) : 0;
    hash_begin(run);
    const enum err e = read_content(w, fd, run);
    const int cause = errno;
    hash_end(run, &w->file);
    if (e != ERR_OK) {
        return unreadable(w, path, strerror(cause));
    }
    if (w->content.size == 0 && w->depth == 0) {
        w->file.flaw = "is empty";
    }
    if (w->file.flaw == NULL && w->content.size > 0) {
        TRY(take_structures(w));
    }
    return w->cb(w->arg, &w->file);
}

static enum err take_path(struct walk *w, const char *path);

/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX bounds it */
static enum err take_directory(struct walk *w, const char *path)
{
    char inner[PATH_MAX + NAME_MAX + 2];
    struct dirent **entry = NULL;
    enum err e = ERR_OK;
    const int count = scandir(path, &entry, NULL, alphasort);
    if (count < 0) {
        return unreadable(w, path, strerror(errno));
    }
    w->depth++;
    for (int i = 0; i < count; i++) {
        const char *name = entry[i]->d_name;
        if (e == ERR_OK && strcmp(name, ".") != 0 && strcmp(name, "..") != 0) {
            (void)snprintf(inner, sizeof inner, "%s/%s", path, name);
            e = take_path(w, inner);
        }
        free(entry[i]);
    }
    w->depth--;
    free(entry);
    return e;
}

/* NOLINTNEXTLINE(misc-no-recursion): DEPTH_MAX bounds it */
static enum err take_path(struct walk *w, const char *path)
{
    struct stat st, link;
    if (strcmp(path, "-") == 0) {
        return take_file(w, path, STDIN_FILENO);
    }
    if (stat(path, &st) != 0 || lstat(path, &link) != 0) {
        return unreadable(w, path, strerror(errno));
    }
    if (S_ISDIR(w->depth == 0 ? st.st_mode : link.st_mode) && w->depth < DEPTH_MAX) {
        return take_directory(w, path);
    }
    if (w->depth > 0 && !S_ISREG(st.st_mode)) { /* a pipe could block, and a link could loop */
        return unreadable(w, path, "is not a regular file, so it is read only if you name it");
    }
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return unreadable(w, path, strerror(errno));
    }
    return take_file(w, path, fd);
}

enum err audit_documents_each(
    struct cli *s, const char *path, bool lenient, audit_document_cb cb, void *arg)
{
    struct walk w = { .s = s, .lenient = lenient, .cb = cb, .arg = arg };
    w.reading = (struct progress){ .s = s, .what = "Reading" };
    w.comparing = (struct progress){ .s = s, .what = "Comparing", .unit = "documents" };
    const enum err e = take_path(&w, path);
    progress_clear();
    buf_drop(&w.content);
    return e;
}
