/* SPDX-License-Identifier: Apache-2.0 */
/* Files, auxiliary requests and output of the `ped` commands. */
#include <string.h>

#include "admin.pb-c.h"
#include "cli/quorum.h"

enum err ped_query(struct cli *s, const struct cli_ask *ask, struct cli_reply *r)
{
    struct admin_link link = cli_link(s);
    const struct admin_call call = admin_command_call(s, ask);
    return cli_report(s, admin_call(&link, &call, r), &link.failure);
}

static bool is_for_programs(const Ringkeep__AdminField *f)
{
    return f->has_data || strcmp(f->name, "text") == 0;
}

enum err ped_output(struct cli *s, struct cli_reply *r)
{
    return output_reply_without(s, r, is_for_programs);
}

enum err ped_read_file(struct cli *s, const char *path, const char *kind, struct buf *out)
{
    BUF_SCOPED text = { 0 };
    if (s->confined) {
        return cli_error(
            s, ERR_USAGE,
            "this shell cannot read files: run the command on your own machine, with --member");
    }
    TRY(cli_file_text(s, path, LIMIT_PED_FILE, &text));
    const enum err e = ped_file_decode(kind, (const char *)text.data, out);
    if (e == ERR_UNSUPPORTED) {
        return cli_error(s, ERR_USAGE, "%s is another kind of file: give one that begins with %s",
                         path, kind);
    }
    if (e == ERR_OK) {
        return e;
    }
    return cli_error(s, e, "%s is damaged or incomplete: copy it again", path);
}

enum err ped_write_file(struct cli *s, const char *path, const char *kind, struct bytes content)
{
    BUF_SCOPED text = { 0 };
    TRY(ped_file_encode(kind, content, &text));
    return cli_file_write(s, path, buf_bytes(&text),
                          strcmp(kind, PED_KIND_PUBLIC) == 0 ? 0644 : 0600, false);
}
