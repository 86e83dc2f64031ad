/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses between direct output and the file writer, and reports errors in the CLI's form. */
#include "cli/staged_file.h"

#include <jansson.h>

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/os/command.h"
#include "cli/earlier_file.h"

static enum err fail(struct cli *s, const struct staged_file *f)
{
    return cli_error(s, ERR_IO, "%s: %s", f->path, strerror(errno));
}

enum err staged_open(struct cli *s, const char *path, struct staged_file *f)
{
    f->path = path == NULL || strcmp(path, "-") == 0 ? "standard output" : path;
    TRY(cli_file_target(s, path, f->target, &f->writer.fd));
    f->direct = f->writer.fd >= 0;
    if (f->direct || file_writer_open(&f->writer, f->target, 0600, FILE_UNNAMED) == ERR_OK) {
        return ERR_OK;
    }
    return fail(s, f);
}

enum err staged_write(struct cli *s, struct staged_file *f, struct bytes data)
{
    TRY(earlier_file_note(&f->start, data));
    if (file_write(f->writer.fd, data) == ERR_OK) {
        return ERR_OK;
    }
    return fail(s, f);
}

/* Whoever encrypts a file in place wants no copy of its plaintext. */
static bool replaces_input(const struct cli *s, const struct staged_file *f)
{
    struct os_file_id in, out;
    const char *path = s->options.in;
    const bool found = path == NULL || strcmp(path, "-") == 0 ? os_file_id(STDIN_FILENO, &in)
                                                              : os_path_id(path, &in);
    return found && os_path_id(f->target, &out) && in.volume == out.volume &&
           in.number == out.number;
}

enum err staged_commit(struct cli *s, struct staged_file *f)
{
    if (!f->direct && !replaces_input(s, f)) {
        TRY(earlier_file_keep(s, f->target, buf_bytes(&f->start)));
    }
    if (f->direct || file_writer_commit(&f->writer) == ERR_OK) {
        return ERR_OK;
    }
    return fail(s, f);
}

enum err staged_finish(struct cli *s, struct staged_file *f)
{
    TRY(staged_commit(s, f));
    return output_result(s, json_object(), "%s", f->direct ? "" : "ok\n");
}

void staged_drop(struct staged_file *f)
{
    file_writer_drop(&f->writer);
    buf_drop(&f->start);
}
