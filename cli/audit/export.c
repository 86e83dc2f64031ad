/* SPDX-License-Identifier: Apache-2.0 */
/* `audit export`: copies the log of one member or of all, in the clear or encrypted. */
#include <errno.h>
#include <jansson.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/syserr.h"
#include "cli/audit/source.h"
#include "cli/internal.h"
#include "cli/progress.h"
#include "client/base/limits.h"

struct exporting {
    struct progress progress; /* unused unless the output goes to a file */
    struct audit_source *from;
    FILE *out;
    struct cms_writer *cms; /* NULL unless the export is encrypted */
    size_t size;
    bool in_line; /* the output so far ends in the middle of a line */
};

static enum err write_chunk(void *arg, struct bytes chunk)
{
    struct exporting *x = arg;
    if (chunk.size == 0) {
        return ERR_OK;
    }
    x->size += chunk.size;
    if (x->progress.s != NULL) {
        (void)progress_show(&x->progress, x->size);
    }
    x->in_line = chunk.data[chunk.size - 1] != '\n';
    if (x->cms == NULL) {
        REQUIRE(fwrite(chunk.data, 1, chunk.size, x->out) == chunk.size, ERR_IO);
        return ERR_OK;
    }
    if (x->size > LIMIT_AUDIT_ENCRYPTED) { /* readers of CMS hold the whole message in memory */
        return cli_error(x->from->s, ERR_TOO_LARGE,
                         "an encrypted export holds at most 1 GiB: "
                         "export one member at a time, or single files with --in");
    }
    return cms_writer_put(x->cms, chunk);
}

/* Copies one member's log. If the previous member's log broke off within a line, that line is ended
 * first, so that it does not corrupt the next. */
static enum err copy_member(void *arg)
{
    struct exporting *x = arg;
    if (x->in_line) {
        TRY(write_chunk(x, bytes_of_text("\n")));
    }
    return audit_source_copy(x->from, write_chunk, x);
}

/* Writes the export. Sets *usable if the output should be kept, which includes the case that only
 * some members failed to answer. */
static enum err write_all(struct exporting *x, const struct keyfile_objects *to, bool *usable)
{
    const struct cli_options *o = &x->from->s->options;
    if (o->encrypt_to != NULL) {
        TRY(cms_writer_open(to, x->out, &x->cms));
    }
    x->progress = (struct progress){ .s = x->out != x->from->s->out ? x->from->s : NULL,
                                     .what = "Exporting" };
    enum err e;
    if (o->all_members) {
        e = audit_source_members(x->from, copy_member, x);
    } else {
        e = copy_member(x);
    }
    progress_end(&x->progress);
    *usable = e == ERR_OK || (o->all_members && x->from->unread && x->size > 0);
    if (*usable && x->cms != NULL && cms_writer_finish(x->cms) != ERR_OK) {
        *usable = false;
        e = ERR_IO;
    }
    cms_writer_close(x->cms);
    return e;
}

static enum err export_to(struct audit_source *from, const struct keyfile_objects *to)
{
    struct cli *s = from->s;
    const char *path = cli_file_is_standard(s, s->options.out) ? NULL : s->options.out;
    struct exporting x = { .from = from, .out = path == NULL ? s->out : fopen(path, "wxe") };
    bool usable = false;
    if (x.out == NULL) {
        return cli_error(s, errno == EEXIST ? ERR_EXISTS : ERR_IO, "%s: %s", path, strerror(errno));
    }
    enum err e = write_all(&x, to, &usable);
    const bool failed =
        ferror(x.out) != 0 || (path != NULL && usable &&
                               (fflush(x.out) != 0 || file_sync(fileno(x.out), path) != ERR_OK));
    const int why = errno;
    if ((path != NULL && fclose(x.out) != 0) || failed) {
        usable = false;
        e = syserr_code(failed ? why : errno, "write %s", path == NULL ? "standard output" : path);
        e = cli_error(s, e, "%s", syserr_text(e));
    }
    if (path != NULL && !usable) {
        (void)unlink(path);
    }
    if (e != ERR_OK || path == NULL) {
        return e;
    }
    return output_values(s, "{so? sI}", "file", json_string(path), "log_bytes", (json_int_t)x.size);
}

enum err cli_audit_export(struct cli *s)
{
    const struct cli_options *o = &s->options;
    AUDIT_SOURCE_SCOPED from = { .s = s, .in = o->in };
    struct keyfile_objects to = { NULL, NULL };
    from.member = s->argument_count > 0 ? s->argument[0] : NULL;
    if ((o->in != NULL) + o->all_members + (from.member != NULL) > 1) {
        return cli_error(s, ERR_USAGE,
                         "audit export reads one source: give only one of a member's "
                         "name, --all-members and --in");
    }
    enum err e = ERR_OK;
    if (o->encrypt_to != NULL) {
        e = audit_keys_recipient(s, &to);
    }
    if (e == ERR_OK) {
        e = export_to(&from, &to);
    }
    cms_key_drop(&to);
    return e;
}
