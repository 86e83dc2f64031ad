/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes small files in one operation. */
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/os/command.h"
#include "cli/earlier_file.h"

enum err cli_file_read(struct cli *s, const char *path, size_t limit, struct buf *out)
{
    struct failure f = { "" };
    return cli_report(s, input_read_file(&f, path, limit, out), &f);
}

enum err cli_file_text(struct cli *s, const char *path, size_t limit, struct buf *out)
{
    struct failure f = { "" };
    return cli_report(s, input_read_text(&f, path, limit, out), &f);
}

_Static_assert(CLI_PATH == PATH_MAX, "internal.h");

/* Only a path from the command line has this meaning, and outputs_check has admitted it. */
bool cli_file_is_standard(const struct cli *s, const char *path)
{
    const bool typed = path == s->options.out || path == s->argument[0];
    return path == NULL || (typed && strcmp(path, "-") == 0);
}

static enum err take_standard_output(struct cli *s, int *into)
{
    *into = os_file_duplicate(fileno(s->out));
    s->out = s->err; /* messages must not mix with the data */
    REQUIRE(*into >= 0, cli_error(s, ERR_IO, "%s: %s", "standard output", strerror(errno)));
    return ERR_OK;
}

/* Never replace a device with a regular file: that would affect every process on the machine. */
enum err cli_file_target(struct cli *s, const char *path, char target[CLI_PATH], int *into)
{
    struct os_output output;
    *into = -1;
    if (cli_file_is_standard(s, path)) {
        return take_standard_output(s, into);
    }
    if (strlen(path) >= CLI_PATH) {
        return cli_error(s, ERR_USAGE, "the path is too long: %.200s", path);
    }
    REQUIRE(os_output_find(path, s->out, &output),
            cli_error(s, ERR_IO, "%s: %s", path, strerror(errno)));
    memcpy(target, output.target, CLI_PATH);
    *into = output.fd;
    if (output.is_standard) {
        s->out = s->err; /* messages must not mix with the data */
    }
    return ERR_OK;
}

/* -- writing -------------------------------------------------------------------------------- */

static enum err replace_file(struct cli *s, const char *path, struct bytes content, unsigned mode)
{
    char target[CLI_PATH];
    FD_SCOPED into = -1;
    TRY(cli_file_target(s, path, target, &into));
    if (into < 0 && (path == s->options.out || path == s->options.kubernetes)) {
        TRY(earlier_file_keep(s, target, content));
    }
    enum err e;
    if (into >= 0) {
        e = file_write(into, content);
    } else {
        e = file_save(target, content, (mode_t)mode, FILE_UNNAMED);
    }
    REQUIRE(e == ERR_OK, cli_error(s, ERR_IO, "%s: %s", path, strerror(errno)));
    return e;
}

static enum err fail_to_create(struct cli *s, const char *path, int error)
{
    if (strlen(path) >= PATH_MAX) {
        return cli_error(s, ERR_USAGE, "the path is too long: %.200s", path);
    }
    return cli_error(s, error == EEXIST ? ERR_EXISTS : ERR_IO, "%s: %s", path, strerror(error));
}

enum err cli_file_check_new(struct cli *s, const char *path)
{
    FILE_WRITER_SCOPED trial = { .fd = -1 };
    if (cli_file_is_standard(s, path)) {
        return ERR_OK;
    }
    REQUIRE(path[0] != '\0', fail_to_create(s, path, ENOENT));
    REQUIRE(access(path, F_OK) != 0, fail_to_create(s, path, EEXIST));
    REQUIRE(errno == ENOENT &&
                file_writer_open(&trial, path, 0600, FILE_EXCLUSIVE | FILE_UNNAMED) == ERR_OK,
            fail_to_create(s, path, errno));
    return ERR_OK;
}

enum err cli_file_write(
    struct cli *s, const char *path, struct bytes content, unsigned mode, bool replace)
{
    if (replace || cli_file_is_standard(s, path)) {
        return replace_file(s, path, content, mode);
    }
    if (file_save(path, content, (mode_t)mode, FILE_EXCLUSIVE | FILE_UNNAMED) == ERR_OK) {
        return ERR_OK;
    }
    return fail_to_create(s, path, errno);
}

enum err cli_file_directory(struct cli *s, const char *path)
{
    if (file_make_directory(path, 0700, NULL) != ERR_OK) {
        return cli_error(s, ERR_IO, "%s: %s", path, strerror(errno));
    }
    return ERR_OK;
}
