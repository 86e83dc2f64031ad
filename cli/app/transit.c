/* SPDX-License-Identifier: Apache-2.0 */
/* The `app` commands with --transit. ringkeep-gateway changes the keyring
 * (gateway/setup/application.h); this file writes the application's directory and the answer. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/file.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "cli/app/app.h"
#include "cli/app/lock.h"
#include "cli/key/named.h"
#include "client/transit/key_file.h"

#define CREDENTIAL_MAX 1024u
#define CREDENTIALS 3u

/* The first tells whose directory it is, and the first CREDENTIALS are kept by a repeated command.
 */
static const char *const files[] = { "role-id", "secret-id", "token", "header",
                                     "address", "ca.crt",    NULL };

/* -- the directory -- */

static const char *directory_of(const struct cli *s)
{
    if (s->options.out != NULL) {
        return s->options.out;
    }
    return s->argument[0];
}

static bool has_file(const struct cli *s, const char *name, char path[CLI_PATH])
{
    return apply_client_has(&(struct declared_client){ .directory = directory_of(s) }, name, path);
}

static enum err read_directory(struct cli *s, json_t *held, bool *handed_over)
{
    char path[CLI_PATH], other[NAME_MAX + 1];
    struct stat st;
    if (lstat(directory_of(s), &st) != 0) {
        return ERR_OK;
    }
    /* Without the first file, only an interrupted write of it may have left something. */
    const char *const first[] = { files[0], NULL };
    const char *const *known = has_file(s, files[0], path) ? files : first;
    if (!app_is_guarded(&st) || app_check_entries(directory_of(s), known, other) != ERR_OK) {
        return cli_error(s, ERR_USAGE,
                         "%s holds other files, or others may write it; give --out a new directory",
                         directory_of(s));
    }
    *handed_over = st.st_uid != geteuid();
    for (size_t i = 0; i < CREDENTIALS; i++) {
        BUF_SCOPED text = { 0 };
        if (!has_file(s, files[i], path)) {
            continue;
        }
        TRY(cli_file_text(s, path, CREDENTIAL_MAX, &text));
        char *rest = (char *)text.data;
        TRY(app_put_text(s, held, files[i], text_trim(strsep(&rest, "\n"))));
    }
    return ERR_OK;
}

static enum err write_directory(struct cli *s, const json_t *reply)
{
    json_t *content = json_object_get(reply, "files");
    char path[CLI_PATH];
    if (json_object_set(content, "address", json_object_get(reply, "address")) != 0 ||
        json_object_set_new(content, "header",
                            json_sprintf("X-Vault-Token: %s\n", format_field(content, "token"))) !=
            0) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; files[i] != NULL; i++) {
        const struct bytes text = bytes_of_text(format_field(content, files[i]));
        (void)has_file(s, files[i], path);
        if (text.size != 0) {
            TRY(file_replace(path, text, 0600));
        }
    }
    if (s->options.kubernetes == NULL) {
        return ERR_OK;
    }
    return app_secret_write(s, s->argument[0], directory_of(s), files);
}

static enum err put_options(struct cli *s, json_t *request)
{
    const struct cli_options *o = &s->options;
    struct ringkeep_named_params params = { 0 };
    TRY(key_named_type(s, &params));
    TRY(app_put_text(s, request, "type", params.type));
    REQUIRE(json_object_set_new(request, "key_size", json_integer(params.key_size)) == 0,
            ERR_NOMEM);
    REQUIRE(json_object_set_new(request, "derived", json_boolean(o->derived)) == 0, ERR_NOMEM);
    TRY(app_put_text(s, request, "keyring", o->keyring));
    const char *key = o->key_count > 0 ? o->key[0] : NULL;
    TRY(app_put_text(s, request, "key", key));
    return app_put_text(s, request, "directory", directory_of(s));
}

static enum err add(struct cli *s, json_t *request, json_t **reply)
{
    const struct cli_options *o = &s->options;
    const char *directory = directory_of(s);
    struct app_owner owner = { 0 };
    bool handed_over = false, created = false;
    TRY(put_options(s, request));
    if (o->owner != NULL) {
        TRY(app_find_owner(s, &owner));
    }
    APP_LOCK_SCOPED lock = APP_UNLOCKED;
    if (!o->dry_run) {
        TRY(app_lock(s, directory, NULL, &lock));
    }
    TRY(app_check_links(s, directory));
    TRY(read_directory(s, json_object_get(request, "files"), &handed_over));
    if (o->kubernetes != NULL) {
        TRY(app_secret_check(s, s->argument[0], directory, files));
    }
    /* Another user could redirect what is written to or copied from their directory. */
    const bool writes = !o->dry_run && !handed_over;
    REQUIRE(json_object_set_new(request, "dry_run", json_boolean(!writes)) == 0, ERR_NOMEM);
    if (writes && (file_make_directory(directory, 0700, &created) != ERR_OK ||
                   access(directory, W_OK) != 0)) {
        return cli_error(s, ERR_USAGE, "cannot write in %s: %s; give another --out", directory,
                         strerror(errno));
    }
    const enum err e = app_ask_gateway(s, "app", request, reply);
    if (e != ERR_OK && created) {
        (void)rmdir(directory);
    }
    TRY(e);
    if (handed_over && (json_array_size(json_object_get(*reply, "rows")) > 0 ||
                        (o->kubernetes != NULL && access(o->kubernetes, F_OK) != 0))) {
        return cli_error(s, ERR_USAGE, "%s belongs to another user now; give --out a new directory",
                         directory);
    }
    if (writes) {
        TRY(write_directory(s, *reply));
    }
    if (writes && o->owner != NULL) {
        TRY(app_hand_over(s, directory, &owner));
    }
    TRY(app_put_text(s, *reply, "secret", o->kubernetes));
    return app_put_text(s, *reply, "directory", directory);
}

/* -- the answer -- */

static void put_word(const struct cli *s, const char *before, const char *word, const char *after)
{
    (void)fputs(before, s->out);
    shell_word_put(s->out, word);
    (void)fputs(after, s->out);
}

static void print_first_use(const struct cli *s, const json_t *reply)
{
    char ca[CLI_PATH];
    const bool has_ca = has_file(s, "ca.crt", ca);
    json_auto_t *url =
        json_sprintf("%s/v1/%s/%s/%s", format_field(reply, "address"), format_field(reply, "mount"),
                     format_field(reply, "operation"), format_field(reply, "key"));
    put_word(s, "\n# Try the key:\ncurl -sS -H @", directory_of(s), "/header");
    if (has_ca) {
        put_word(s, " --cacert ", ca, "");
    }
    (void)fprintf(s->out, " -d '{\"%s\": \"aGVsbG8=\"%s}' \\\n",
                  format_is(reply, "operation", "encrypt") ? "plaintext" : "input",
                  json_is_true(json_object_get(reply, "derived")) ? ", \"context\": \"b25l\"" : "");
    put_word(s, "  ", url != NULL ? json_string_value(url) : "", "\n");
    put_word(s, "# For Vault's clients:\nexport VAULT_ADDR=", format_field(reply, "address"), "");
    if (has_ca) {
        put_word(s, " VAULT_CACERT=", ca, "");
    }
    put_word(s, " VAULT_TOKEN=\"$(cat ", directory_of(s), "/token)\"\n");
}

static void print_application(const struct cli *s, const json_t *reply)
{
    static const char *const fields[] = { "name",   "address", "mount",     "key",   "role",
                                          "policy", "rules",   "directory", "secret" };
    const json_t *tokens = json_object_get(reply, "tokens");
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        app_print_field(s, reply, fields[i]);
    }
    if (tokens != NULL) {
        (void)fprintf(s->out, "%-10s %lld\n", "tokens", json_integer_value(tokens));
    }
}

static enum err print_reply(struct cli *s, json_t *reply)
{
    static const struct output_column columns[] = { { "NAME", "name" },
                                                    { "MOUNT", "mount" },
                                                    { "KEY", "key" } };
    const json_t *rows = json_object_get(reply, "rows");
    if (command_is(s->command, "app list")) {
        return output_columns(s, rows, columns, sizeof columns / sizeof columns[0]);
    }
    if (s->command->effect == ANSWER_READS) {
        print_application(s, reply);
    } else if (!app_print_steps(s, reply)) {
        return ERR_OK;
    } else if (command_is(s->command, "app add")) {
        (void)fputs(json_array_size(rows) == 0 ? "nothing to change\n\n" : "\n", s->out);
        print_application(s, reply);
        print_first_use(s, reply);
    } else {
        (void)fputs("The key is kept, because data may still need it.\n", s->out);
    }
    return ERR_OK;
}

/* Refuses what would be ignored, above all an option that names some other cluster. */
static enum err check_options(struct cli *s)
{
    const struct cli_options *o = &s->options;
    REQUIRE(o->windows == NULL,
            cli_error(s, ERR_USAGE,
                      "a transit application has the same files on every system; omit --windows"));
    REQUIRE(o->kit == NULL, cli_error(s, ERR_USAGE,
                                      "a transit application is in the next backup, and adds "
                                      "nothing to the kit; omit --kit"));
    if (app_names_cluster(s)) {
        return cli_error(s, ERR_USAGE,
                         "--transit works through the gateway on this machine; omit 'seal', "
                         "--socket, --via, --member and --config");
    }
    if (s->argument_count > 1 || o->key_count > 1 || o->role != NULL || o->officer_file != NULL ||
        o->program != NULL || o->resettable || o->policy_count > 0 || o->policy_template != NULL) {
        return cli_error(s, ERR_USAGE,
                         "a transit application has one key, and no public key, --role, "
                         "--officer-file, --program, --resettable or keyring policy");
    }
    return ERR_OK;
}

enum err cli_app_transit(struct cli *s)
{
    const char *command = s->command->name + strlen("app ");
    const bool adds = strcmp(command, "add") == 0;
    if (strcmp(command, "rotate") == 0) {
        return cli_error(s, ERR_USAGE,
                         "a transit application has no password to rotate; add a second one with "
                         "'ringkeep app add NEW --transit --key KEY', deploy it, and then run "
                         "'ringkeep app remove NAME --transit'");
    }
    if (strcmp(command, "replace") == 0) {
        return cli_error(s, ERR_USAGE,
                         "a transit application has no client to replace; 'ringkeep app remove "
                         "NAME --transit' revokes its credentials, and 'ringkeep app add NAME "
                         "--transit --key KEY' issues new ones");
    }
    const bool as_client = strcmp(command, "list") == 0 && s->options.keyring != NULL &&
                           s->options.gateway == NULL && !s->seals;
    if (!as_client) {
        TRY(check_options(s));
    }
    transit_wipe_json();
    json_auto_t *reply = NULL;
    json_auto_t *request =
        json_pack("{ss sb s{}}", "command", command, "dry_run", s->options.dry_run, "files");
    const char *name = s->argument_count > 0 ? s->argument[0] : NULL;
    TRY(app_put_text(s, request, "name", name));
    if (adds) {
        TRY(add(s, request, &reply));
    } else if (as_client) {
        TRY(app_transit_list(s, &reply));
    } else {
        TRY(app_ask_gateway(s, "app", request, &reply));
    }
    (void)json_object_del(reply, "files");
    const json_t *rows = json_object_get(reply, "rows");
    if (s->command->effect != ANSWER_READS) {
        (void)json_object_set_new(reply, "changed",
                                  json_boolean(json_array_size(rows) > 0 && !s->options.dry_run));
    }
    return output_layout(s, json_incref(reply), print_reply);
}
