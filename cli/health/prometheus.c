/* SPDX-License-Identifier: Apache-2.0 */
/* `account add-token --prometheus`: writes what a Prometheus on another host needs. */
#include <jansson.h>
#include <string.h>

#include "admin.pb-c.h"
#include "base/address.h"
#include "base/crypt/x509.h"
#include "cli/client/register.h"
#include "cli/format.h"
#include "proto/account.h"
#include "proto/answer_json.h"
#include "proto/wire.h"

#define CONFIG "ringkeep.yml"
#define TOKEN "ringkeep.token"
#define CA "ringkeep-ca.crt"
#define CONFIG_MAX (1024u + LIMIT_MEMBERS * (LIMIT_ADDRESS + 16u))

static enum err ask_member(struct cli *s, const struct admin_call *call, struct cli_reply *r)
{
    struct admin_link link = cli_link(s);
    return cli_report(s, admin_call_pages(&link, call, r), &link.failure);
}

static void warn_of_omission(struct cli *s, const json_t *row)
{
    cli_warning(s, "ringkeep.yml omits %s, which %s", format_field(row, "member"),
                json_object_get(row, "target") == NULL
                    ? "does not answer; repeat the command once it does"
                    : "does not offer its metrics to other hosts for a token; run there: "
                      "ringkeep setup --monitoring 0.0.0.0:9410");
}

static enum err make_config(struct cli *s, const struct cli_reply *members, struct buf *out)
{
    static const char head[] = "# Written by 'ringkeep account add-token --prometheus'.\n"
                               "scrape_configs:\n"
                               "  - job_name: ringkeep\n"
                               "    scrape_interval: 15s\n"
                               "    scheme: https\n"
                               "    tls_config: { ca_file: " CA " }\n"
                               "    authorization: { credentials_file: " TOKEN " }\n"
                               "    static_configs:\n"
                               "      - targets:\n";
    json_auto_t *reply = answer_json("status production", members->reply);
    const json_t *rows = json_object_get(reply, "rows");
    TRY(buf_append(out, bytes_of_text(head), CONFIG_MAX));
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const char *target = format_field(json_array_get(rows, i), "target");
        char line[LIMIT_ADDRESS + 16];
        if (!address_is_valid(target) || strchr(target, '%') != NULL) {
            warn_of_omission(s, json_array_get(rows, i));
            continue;
        }
        (void)snprintf(line, sizeof line, "          - \"%s\"\n", target);
        TRY(buf_append(out, bytes_of_text(line), CONFIG_MAX));
    }
    REQUIRE(out->size > strlen(head),
            cli_error(s, ERR_REFUSED,
                      "no member offers its metrics to other hosts; run on each: ringkeep setup "
                      "--monitoring 0.0.0.0:9410"));
    return ERR_OK;
}

static enum err provide_account(struct cli *s, const char *name)
{
    REPLY_SCOPED r = { 0 };
    const char *monitor = account_role_name(ACCOUNT_MONITOR), *const argument[] = { name, monitor };
    TRY(ask_member(s, &(struct admin_call){ .command = "account list" }, &r));
    json_auto_t *reply = answer_json("account list", r.reply);
    const json_t *rows = json_object_get(reply, "rows");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const char *role = format_field(json_array_get(rows, i), "role");
        if (strcmp(format_field(json_array_get(rows, i), "account"), name) != 0) {
            continue;
        }
        REQUIRE(strcmp(role, monitor) == 0,
                cli_error(s, ERR_USAGE,
                          "Prometheus would get the rights of the role %s; name a new account, or "
                          "one with the role monitor",
                          role));
        return ERR_OK;
    }
    const struct cli_ask ask = { .command = command_admin("account create"),
                                 .argument = argument,
                                 .argument_count = 2 };
    TRY(admin_command_ask(s, &ask, &r));
    cli_note(s, "created the account %s, with the role %s", name, monitor);
    return ERR_OK;
}

static enum err write_file(struct cli *s, const char *name, struct bytes content, unsigned mode)
{
    char path[CLI_PATH];
    TRY(client_setup_path(s, s->options.prometheus, name, path));
    return cli_file_write(s, path, content, mode, true);
}

static enum err write_public_files(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    BUF_SCOPED config = { 0 };
    BUF_SCOPED pem = { 0 };
    const struct cli_extra flag = { .name = "scrape", .text = "yes" };
    const struct admin_call call = { .command = "status production",
                                     .extra = &flag,
                                     .extra_count = 1 };
    TRY(ask_member(s, &call, &r));
    const Ringkeep__AdminField *ca = admin_socket_field(&r, "ca");
    REQUIRE(ca != NULL && x509_cert_pem(wire_bytes(ca->data), &pem) == ERR_OK,
            admin_socket_lacks(s, "ca"));
    output_notices(s, &r);
    TRY(make_config(s, &r, &config));
    TRY(cli_file_directory(s, s->options.prometheus));
    TRY(write_file(s, CA, buf_bytes(&pem), 0644));
    return write_file(s, CONFIG, buf_bytes(&config), 0644);
}

static enum err write_token(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    const char *directory = s->options.prometheus;
    const struct cli_ask ask = { .command = command_admin(s->command->name),
                                 .argument = s->argument,
                                 .argument_count = s->argument_count };
    TRY(admin_command_ask(s, &ask, &r));
    const Ringkeep__AdminField *token = admin_socket_field(&r, "token"),
                               *ends = admin_socket_field(&r, "ends"),
                               *id = admin_socket_field(&r, "id");
    REQUIRE(token != NULL && token->text != NULL && ends != NULL && ends->text != NULL &&
                id != NULL && id->text != NULL,
            admin_socket_lacks(s, "token"));
    TRY(write_file(s, TOKEN, bytes_of_text(token->text), 0600));
    json_t *result = json_pack("{so? ss ss}", "directory", json_string(directory), "ends",
                               ends->text, "id", id->text);
    return output_result(
        s, result,
        "written  %s\nends     %s\nid       %s\n"
        "next     move its three files beside prometheus.yml, let Prometheus's user read "
        "them, and add the job in " CONFIG " to scrape_configs\n",
        directory, ends->text, id->text);
}

/* The files come first, so that a path that cannot be written costs no token. */
enum err cli_account_add_token(struct cli *s)
{
    PASSWORD_SCOPED po = { .size = 0 };
    if (s->options.prometheus == NULL) {
        return admin_command_run(s);
    }
    REQUIRE(!s->seals, cli_error(s, ERR_USAGE,
                                 "--prometheus writes files from the member's reply, so 'seal' "
                                 "cannot take it"));
    TRY(write_public_files(s));
    struct cli once = *s;
    if (s->options.ped_count == 0) {
        TRY(password_get(s, "po", "PO password", false, &po));
        options_set_source(&once.options, "po", NULL, &po);
    }
    TRY(provide_account(&once, s->argument[0]));
    return write_token(&once);
}
