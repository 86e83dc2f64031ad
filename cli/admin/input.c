/* SPDX-License-Identifier: Apache-2.0 */
/* Reads small files in one operation. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/admin/failure.h"

enum err input_read_file(struct failure *f, const char *path, size_t limit, struct buf *out)
{
    const bool standard = strcmp(path, "-") == 0;
    int fd = STDIN_FILENO;
    if (!standard) {
        fd = open(path, O_RDONLY | O_CLOEXEC);
    }
    if (fd < 0) {
        return failure_set(f, ERR_USAGE, "%s: %s", path, strerror(errno));
    }
    const enum err e = buf_read(out, fd, limit);
    const int why = errno;
    if (!standard) {
        (void)close(fd);
    }
    if (e == ERR_TOO_LARGE) {
        return failure_set(f, e, "%s: larger than %zu bytes", path, limit);
    }
    if (e == ERR_OK) {
        return e;
    }
    return failure_set(f, e == ERR_IO ? ERR_USAGE : e, "%s: %s", path,
                       e == ERR_IO ? strerror(why) : err_text(e));
}

enum err input_read_text(struct failure *f, const char *path, size_t limit, struct buf *out)
{
    const char *why = "";
    TRY(input_read_file(f, path, limit, out));
    enum err e = text_clean(out, limit, &why);
    if (e == ERR_OK && memchr(out->data, 0, out->size) != NULL) { /* a NUL would hide the rest */
        why = "contains a zero byte: save it as plain text in UTF-8";
        e = ERR_DATA_INVALID;
    }
    if (e == ERR_OK) {
        return e;
    }
    return failure_set(f, e, "%s: %s", path, e == ERR_DATA_INVALID ? why : err_text(e));
}
