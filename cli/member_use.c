/* SPDX-License-Identifier: Apache-2.0 */
/* The member that the command line names. These functions call cli/admin/ for it, and report
 * what fails. */
#include <string.h>
#include <unistd.h>

#include <jansson.h>

#include "admin.pb-c.h"
#include "cli/internal.h"
#include "cli/quorum.h"
#include "client/config.h"
#include "proto/answer.h"
#include "proto/answer_json.h"
#include "proto/client_files.h"

const bool cli_administers = true;

static void print_notice(void *arg, const char *text)
{
    (void)fprintf(arg, CLI_NOTE "%s\n", text);
}

struct admin_link cli_link(struct cli *s)
{
    return (struct admin_link){ .socket = s->options.socket,
                                .via = s->options.via,
                                .pins = s->options.pins,
                                .confined = s->confined,
                                .challenges = s->options.challenges,
                                .challenges_used = &s->challenges,
                                .raises_suite = command_is(s->command, "cluster suite"),
                                .notice = print_notice,
                                .notice_arg = s->err,
                                .refused = password_note_refusal };
}

const char *admin_socket_path(const struct cli *s)
{
    return admin_link_path(s->options.socket);
}

bool admin_socket_answers(const struct cli *s, bool preferred)
{
    const struct cli_options *o = &s->options;
    char path[CLIENT_PATH], why[256];
    if (s->confined || s->seals) {
        return true;
    }
    if (o->socket != NULL || o->via != NULL || cli_stdin_is(CLIENT_STDIN_ADMIN)) {
        return o->config == NULL || preferred;
    }
    const bool member = access(admin_socket_path(s), W_OK) == 0;
    const bool client =
        o->config != NULL || client_config_find(NULL, path, why, sizeof why) == ERR_OK;
    return member == client ? preferred : member;
}

/* -- requests -- */

/* A request that waits for key holders has not failed. */
static enum err report_answer(struct cli *s, enum err e, const struct admin_link *link)
{
    if (ped_expects(e)) {
        return e;
    }
    return cli_report(s, e, &link->failure);
}

/* Prints a request for `seal`. Returns ERR_CANCELLED to end the command. */
static enum err print_request(struct cli *s, const Ringkeep__AdminRequest *request)
{
    json_t *object = answer_json_request(request);
    s->sealed = object != NULL;
    output_json(s, object);
    if (s->sealed) {
        return ERR_CANCELLED;
    }
    return ERR_NOMEM;
}

enum err admin_socket_ask(struct cli *s, const Ringkeep__AdminRequest *request, struct cli_reply *r)
{
    struct admin_link link = cli_link(s);
    if (s->seals && (request->n_envelopes > 0 ||
                     strcmp(request->command, answer_wire_name(s->command->name)) == 0)) {
        cli_reply_drop(r);
        return print_request(s, request);
    }
    return report_answer(s, admin_link_ask(&link, request, r), &link);
}

enum err admin_socket_hold(struct cli *s, struct admin_relay *out)
{
    struct admin_link link = cli_link(s);
    return cli_report(s, admin_link_open(&link, out), &link.failure);
}

enum err admin_socket_ask_at(struct cli *s,
                             int fd,
                             const Ringkeep__AdminRequest *request,
                             struct cli_reply *r)
{
    struct admin_link link = cli_link(s);
    return report_answer(s, admin_link_ask_at(&link, fd, request, r), &link);
}

enum err admin_socket_lacks(struct cli *s, const char *name)
{
    struct failure f = { "" };
    return cli_report(s, admin_reply_lacks(&f, name), &f);
}

enum err admin_socket_bytes(
    struct cli *s, const struct cli_reply *r, const char *name, uint8_t *out, size_t size)
{
    struct failure f = { "" };
    return cli_report(s, admin_reply_bytes(&f, r, name, out, size), &f);
}

bool rights_have(const struct cli_reply *rights, const char *command)
{
    const Ringkeep__AdminReply *reply = rights->reply;
    for (size_t i = 0; reply != NULL && i < reply->n_rows; i++) {
        const char *name = NULL;
        if (reply->rows[i]->n_fields != 0) {
            name = reply->rows[i]->fields[0]->text;
        }
        if (name != NULL && strcmp(name, answer_wire_name(command)) == 0) {
            return true;
        }
    }
    return false;
}

/* -- cores and envelopes -- */

enum err known_cores_check(struct cli *s, const struct known_core *core)
{
    struct admin_link link = cli_link(s);
    return cli_report(s, admin_cores_check(&link, core), &link.failure);
}

enum err known_cores_replace(struct cli *s, const struct known_core *core)
{
    struct admin_link link = cli_link(s);
    return cli_report(s, admin_cores_replace(&link, core), &link.failure);
}

bool known_cores_has(struct cli *s, const uint8_t core_id[ID_SIZE], uint8_t id_pub[32])
{
    struct admin_link link = cli_link(s);
    const bool known = admin_cores_has(&link, core_id, id_pub);
    if (link.failure.text[0] != '\0') {
        (void)!cli_report(s, ERR_CONFIG, &link.failure);
    }
    return known;
}

enum err challenge_get(struct cli *s, struct cli_challenge *out)
{
    struct admin_link link = cli_link(s);
    return cli_report(s, admin_challenge_get(&link, out), &link.failure);
}

enum err challenge_seal(struct cli *s,
                        struct cli_challenge *c,
                        const struct answer_login *login,
                        const struct cli_password *p,
                        const struct cli_password *fresh,
                        const uint8_t ts[ENVELOPE_TS],
                        const uint8_t *keyring_id,
                        uint8_t out[LIMIT_PIN_ENVELOPE])
{
    struct admin_link link = cli_link(s);
    const enum err e = admin_challenge_seal(&link, c, login, p, fresh, ts, keyring_id, out);
    return cli_report(s, e, &link.failure);
}
