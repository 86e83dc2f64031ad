/* SPDX-License-Identifier: Apache-2.0 */
/* The `app` commands with --kmip. ringkeep-gateway changes the keyring
 * (gateway/kmip/application.h); this file checks the options and prints the answer. */
#include "cli/app/kmip.h"

#include <stdlib.h>

#include "base/shell_word.h"

static enum err check_options(struct cli *s)
{
    static const char *const fitting[] = { "kmip",       "gateway",       "out",        "owner",
                                           "kubernetes", "program",       "address",    "days",
                                           "fetch-keys", "no-fetch-keys", "adopt-keys", "end-old",
                                           "dry-run" };
    const struct cli_options *o = &s->options;
    const struct option_row *row;
    if (app_names_cluster(s)) {
        return cli_error(s, ERR_USAGE,
                         "--kmip works through the gateway on this machine; omit 'seal', --socket, "
                         "--via, --member and --config");
    }
    for (size_t n = 0; (row = option_at(n)) != NULL; n++) {
        bool fits =
            option_value(o, row, 0) == NULL ||
            (row->common ? strcmp(row->name, "role") != 0 : !option_is_own(s->command, row->name));
        for (size_t i = 0; i < sizeof fitting / sizeof fitting[0]; i++) {
            fits = fits || strcmp(row->name, fitting[i]) == 0;
        }
        REQUIRE(fits, cli_error(s, ERR_USAGE, "--%s does not apply to a KMIP application; omit it",
                                row->name));
    }
    REQUIRE(!o->fetch_keys || !o->no_fetch_keys,
            cli_error(s, ERR_USAGE, "give either --fetch-keys or --no-fetch-keys"));
    REQUIRE(!o->end_old || (s->argument_count == 1 && o->kubernetes == NULL && o->owner == NULL &&
                            o->days == NULL),
            cli_error(s, ERR_USAGE,
                      "--end-old takes no new certificate, and writes nothing; rotate first, in a "
                      "command of its own"));
    return ERR_OK;
}

static const char *yes_or_no(const json_t *object)
{
    return json_is_true(json_object_get(object, "fetch_keys")) ? "yes" : "no";
}

static void print_gateways(const struct cli *s, const json_t *reply)
{
    const json_t *gateways = json_object_get(reply, "gateways");
    for (size_t i = 0; i < json_array_size(gateways); i++) {
        (void)fprintf(s->out, "%-10s %s\n", "gateway",
                      json_string_value(json_array_get(gateways, i)));
    }
}

static void print_application(const struct cli *s, const json_t *reply)
{
    static const char *const fields[] = { "name",    "keyring",   "subject", "expires",
                                          "address", "directory", "secret" };
    const json_t *objects = json_object_get(reply, "objects");
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        app_print_field(s, reply, fields[i]);
    }
    (void)fprintf(s->out, "%-10s %s\n", "fetch keys", yes_or_no(reply));
    if (objects != NULL) {
        (void)fprintf(s->out, "%-10s %lld\n", "objects", json_integer_value(objects));
    }
    print_gateways(s, reply);
    if (json_object_get(reply, "old_expires") != NULL) {
        (void)fputs("\n# The previous certificate still works. When every process has the new "
                    "files, end it:\n# ringkeep app rotate ",
                    s->out);
        shell_word_put(s->out, format_field(reply, "name"));
        (void)fputs(" --kmip --end-old", s->out);
        if (s->options.gateway != NULL) {
            (void)fputs(" --gateway ", s->out);
            shell_word_put(s->out, s->options.gateway);
        }
        (void)fputc('\n', s->out);
    }
}

static enum err print_list(struct cli *s, const json_t *reply)
{
    static const struct output_column columns[] = { { "NAME", "name" },
                                                    { "EXPIRES", "expires" },
                                                    { "FETCH KEYS", "fetch" },
                                                    { "SUBJECT", "subject" } };
    json_auto_t *rows = json_deep_copy(json_object_get(reply, "rows"));
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        (void)json_object_set_new(row, "fetch", json_string(yes_or_no(row)));
    }
    TRY(output_columns(s, rows, columns, sizeof columns / sizeof columns[0]));
    (void)fputc('\n', s->out);
    print_gateways(s, reply);
    return ERR_OK;
}

static void print_paragraph(const struct cli *s, const json_t *lines)
{
    for (size_t i = 0; i < json_array_size(lines); i++) {
        (void)fprintf(s->out, "%s%s\n", i == 0 ? "\n" : "",
                      json_string_value(json_array_get(lines, i)));
    }
}

static void print_changes(const struct cli *s, const json_t *reply, bool removes)
{
    if (!app_print_steps(s, reply)) {
        return;
    }
    if (removes) {
        (void)fprintf(
            s->out,
            "Every gateway refuses the application within five seconds. Its objects (%lld) "
            "are kept, because data may still need them.\n",
            json_integer_value(json_object_get(reply, "objects")));
        return;
    }
    (void)fputs(json_array_size(json_object_get(reply, "rows")) == 0 ? "nothing to change\n\n"
                                                                     : "\n",
                s->out);
    print_application(s, reply);
    print_paragraph(s, json_object_get(reply, "notes"));
    print_paragraph(s, json_object_get(reply, "lines"));
}

static enum err print_reply(struct cli *s, json_t *reply)
{
    if (s->command->effect != ANSWER_READS) {
        print_changes(s, reply, command_is(s->command, "app remove"));
    } else if (command_is(s->command, "app list")) {
        return print_list(s, reply);
    } else {
        print_application(s, reply);
    }
    return ERR_OK;
}

enum err cli_app_kmip(struct cli *s)
{
    const struct cli_options *o = &s->options;
    const char *command = o->end_old ? "end-old" : s->command->name + strlen("app ");
    const bool reads = s->command->effect == ANSWER_READS, removes = strcmp(command, "remove") == 0;
    json_auto_t *reply = NULL;
    json_auto_t *request = json_pack("{ss sb}", "command", command, "dry_run", o->dry_run);
    TRY(check_options(s));
    const char *name = s->argument_count > 0 ? s->argument[0] : NULL;
    TRY(app_put_text(s, request, "name", name));
    if (reads || removes || o->end_old) {
        TRY(app_ask_gateway(s, "kmip-app", request, &reply));
    } else {
        TRY(app_kmip_register(s, request, &reply));
    }
    const json_t *warnings = json_object_get(reply, "warnings");
    for (size_t i = 0; i < json_array_size(warnings); i++) {
        cli_warning(s, "%s", json_string_value(json_array_get(warnings, i)));
    }
    (void)json_object_del(reply, "files");
    if (!reads) {
        const bool changed = json_array_size(json_object_get(reply, "rows")) > 0 && !o->dry_run;
        (void)json_object_set_new(reply, "changed", json_boolean(changed));
    }
    return output_layout(s, json_incref(reply), print_reply);
}
