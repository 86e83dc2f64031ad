/* SPDX-License-Identifier: Apache-2.0 */
/* `module test` starts a temporary member like a restore drill's, sets it up with ordinary
 * commands, and calls the module once for each input. */
#include <fcntl.h>
#include <jansson.h>
#include <string.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/child.h"
#include "client/cli/backup/backup.h"
#include "client/base/limits.h"

#define MAX_ARGS 24u
#define ADMIN "--socket", "ctl/admin.sock", "--pins", "cores"
#define CLIENT "--config", "client/ringkeep.conf"
#define SO "--so-pin-file", "so"
#define PO "--po-pin-file", "po"
#define CO "--co-pin-file", "co"
#define USER CLIENT, "--pin-file", "user"
#define SELF "/proc/self/exe"

static enum err put_file(struct cli *s,
                         const struct drill *d,
                         const char *name,
                         struct bytes content)
{
    char path[PATH_MAX + 32];
    (void)snprintf(path, sizeof path, "%s/%s", d->dir, name);
    return cli_file_write(s, path, content, 0600, true);
}

static enum err copy_in(
    struct cli *s, const struct drill *d, const char *from, const char *name, size_t max_size)
{
    BUF_SCOPED content = { 0 };
    TRY(cli_file_read(s, from, max_size, &content));
    return put_file(s, d, name, buf_bytes(&content));
}

/* Runs a command in the member's directory. *output receives stdout and stderr as a string. */
static bool run(const struct drill *d, const char *const *argv, struct buf *output)
{
    int pipe_fds[2], status = 1;
    if (pipe2(pipe_fds, O_CLOEXEC) != 0) {
        return false;
    }
    const struct child_options child = { .argv = argv,
                                         .directory = d->dir,
                                         .stdio = { -1, pipe_fds[1], pipe_fds[1] } };
    pid_t pid = 0;
    const int error = child_start(&child, &pid);
    if (error != 0) {
        (void)dprintf(pipe_fds[1], "%s: %s\n", argv[0], strerror(error));
    }
    (void)close(pipe_fds[1]);
    const enum err e = buf_read(output, pipe_fds[0], LIMIT_DATA);
    (void)close(pipe_fds[0]);
    if (output->size > 0) {
        output->data[output->size - 1] = '\0'; /* replaces the final newline */
    }
    return error == 0 && child_wait(pid, CHILD_NO_TIMEOUT, &status) && status == 0 && e == ERR_OK;
}

static const char *text_of(const struct buf *output)
{
    static const char prefix[] = "ringkeep: ";
    const char *text = output->size > 0 ? (const char *)output->data : "";
    return strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : text;
}

static enum err set_up(struct cli *s, struct drill *d)
{
    static const char *const passwords[] = { "so", "po", "co", "first", "user" };
    const struct cli_options *o = &s->options;
    char fuel[16], memory[16];
    (void)snprintf(fuel, sizeof fuel, "%u", LIMIT_MODULE_FUEL);
    (void)snprintf(memory, sizeof memory, "%u", LIMIT_MODULE_MIB);
    const char *const steps[][MAX_ARGS] = {
        { "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "publisher" },
        { SELF, "module", "sign", "test", "1", "--in", "test.wasm", "--out", "test.rkm",
          "--ssh-key", "publisher", "--fuel", o->fuel != NULL ? o->fuel : fuel, "--memory",
          o->memory != NULL ? o->memory : memory },
        { SELF, ADMIN, "init", "test", "--policy", "50=1", SO },
        { SELF, ADMIN, "cluster", "create", "test", "--domain-out", "domain", SO, PO, CO },
        { SELF, ADMIN, "keyring", "create", "test", "--password-pin-file", "first", CO },
        { SELF, ADMIN, "client", "register", "test", "--out", "client", PO },
        { SELF, ADMIN, "keyring", "assign", "test", "test", PO },
        { SELF, CLIENT, "keyring", "passwd", "test", "--pin-file", "first", "--new-pin-file",
          "user" },
        { SELF, ADMIN, "module", "load", "test", "--in", "test.rkm", "--publisher", "publisher.pub",
          "--password-pin-file", "user", PO },
        { SELF, USER, "key", "generate", "test", "--label", "key", "--module", "test", "--type",
          o->type != NULL ? o->type : "ec:P-256" },
    };
    TRY(copy_in(s, d, s->argument[0], "test.wasm", LIMIT_MODULE_CODE));
    for (size_t i = 0; i < sizeof passwords / sizeof passwords[0]; i++) {
        PASSWORD_SCOPED p = { .size = 0 };
        TRY(password_generate(s, "temporary password", &p));
        TRY(put_file(s, d, passwords[i], bytes_of(p.data, p.size)));
    }
    TRY(drill_start(s, d));
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        BUF_SCOPED output = { 0 };
        if (!run(d, steps[i], &output)) {
            return cli_error(s, ERR_REFUSED, "module test: %s", text_of(&output));
        }
    }
    return ERR_OK;
}

static enum err call_each(struct cli *s, const struct drill *d, json_t *rows)
{
    static const char *const call[MAX_ARGS] = { SELF,   USER,  "module", "call", "test",
                                                "test", "key", "--in",   "input" };
    for (size_t i = 1; i < s->argument_count; i++) {
        BUF_SCOPED output = { 0 };
        TRY(copy_in(s, d, s->argument[i], "input", LIMIT_MODULE_DATA));
        const bool ok = run(d, call, &output);
        s->problem = s->problem || !ok;
        (void)json_array_append_new(
            rows, json_pack("{sbss}", "ok", ok, ok ? "output" : "error", text_of(&output)));
        if (!s->options.json) {
            (void)fprintf(s->out, "%s: %s\n", s->argument[i], text_of(&output));
        }
    }
    return ERR_OK;
}

enum err cli_module_test(struct cli *s)
{
    struct drill d;
    TRY(drill_begin(s, &d));
    json_t *rows = json_array();
    enum err e = set_up(s, &d);
    e = e == ERR_OK ? call_each(s, &d, rows) : e;
    drill_end(&d);
    if (e == ERR_OK && s->options.json) {
        output_json(s, json_pack("{sbsO}", "ok", 1, "rows", rows));
    } else if (e == ERR_OK && s->argument_count == 1) {
        client_use_ok(s);
    }
    json_decref(rows);
    return e;
}
