/* SPDX-License-Identifier: Apache-2.0 */
/* Asks ringkeep-gateway (gateway/api/app_request.h), for transit and KMIP applications. */
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/child.h"
#include "base/file.h"
#include "base/syserr.h"
#include "base/text.h"
#include "cli/app/app.h"

#define MESSAGE_MAX 16777216u
#define EXIT_MS 60000u /* for the program to exit after its reply */

bool app_names_cluster(const struct cli *s)
{
    const struct cli_options *o = &s->options;
    return s->seals || o->socket != NULL || o->via != NULL || o->member != NULL ||
           o->config != NULL;
}

static int send_part(const char *text, size_t size, void *fd)
{
    if (send(*(const int *)fd, text, size, MSG_NOSIGNAL) == (ssize_t)size) {
        return 0;
    }
    return -1;
}

enum err app_ask_gateway(struct cli *s, const char *command, json_t *request, json_t **reply)
{
    BUF_SCOPED text = { 0 };
    char program[CLI_PATH];
    const char *config = s->options.gateway;
    const char *const argv[] = { program, "--quiet", config != NULL ? "--config" : command,
                                 config,  command,   NULL };
    int ends[2];
    pid_t pid = 0;
    TRY(cli_find_program(s, "ringkeep-gateway", program));
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) {
        return syserr("create a socket pair");
    }
    FD_SCOPED fd = ends[0];
    const struct child_options child = { .argv = argv, .stdio = { ends[1], ends[1], -1 } };
    const int error = child_start(&child, &pid);
    (void)close(ends[1]);
    REQUIRE(error == 0, syserr_code(error, "run %s", program));
    (void)json_dump_callback(request, send_part, &fd, JSON_COMPACT);
    (void)shutdown(fd, SHUT_WR);
    const enum err e = buf_read(&text, fd, MESSAGE_MAX);
    (void)child_wait(pid, EXIT_MS, NULL);
    if (e == ERR_OK) {
        *reply = json_loadb((const char *)text.data, text.size, 0, NULL);
    } else {
        *reply = NULL;
    }
    if (*reply == NULL) {
        return cli_error(s, ERR_CONFIG,
                         "cannot use the gateway's files; run this as root where 'ringkeep-gateway "
                         "setup' has run, or name the configuration with --gateway");
    }
    const enum err refusal = (enum err)json_integer_value(json_object_get(*reply, "error"));
    json_t *owned = json_object_get(*reply, "owned");
    REQUIRE(owned == NULL || json_object_set(request, "owned", owned) == 0, ERR_NOMEM);
    (void)json_object_del(*reply, "owned");
    if (refusal == ERR_OK) {
        return ERR_OK;
    }
    return cli_error(s, refusal, "%s", format_field(*reply, "message"));
}

enum err app_put_text(struct cli *s, json_t *object, const char *name, const char *text)
{
    REQUIRE(text == NULL || json_object_set_new(object, name, json_string(text)) == 0,
            cli_error(s, ERR_USAGE, "the %s is not UTF-8 text", name));
    return ERR_OK;
}

/* Prints stored text, of which the API's administrators control every byte. */
void app_print_field(const struct cli *s, const json_t *reply, const char *name)
{
    char *text = strdup(format_field(reply, name));
    for (char *rest = text; rest != NULL && rest[0] != '\0'; name = "") {
        char *line = strsep(&rest, "\n");
        output_clean(line);
        (void)fprintf(s->out, "%-10s %s\n", name, line);
    }
    free(text);
}

bool app_print_steps(const struct cli *s, const json_t *reply)
{
    const json_t *rows = json_object_get(reply, "rows");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        (void)fprintf(s->out, "%s%s: %s\n", s->options.dry_run ? "would run " : "",
                      format_field(row, "command"), format_field(row, "subject"));
    }
    if (s->options.dry_run) {
        (void)fputs("nothing was changed (dry run)\n", s->out);
    }
    return !s->options.dry_run;
}
