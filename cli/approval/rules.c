/* SPDX-License-Identifier: Apache-2.0 */
/* `approval rule`, which turns public key files into fingerprints, and `approval remove-rule`,
 * which can take the recovery shares in place of a quorum. */
#include <string.h>

#include "admin.pb-c.h"
#include "base/text.h"
#include "cli/ask.h"
#include "cli/backup/backup.h"
#include "client/base/limits.h"
#include "proto/account.h"

#define APPROVERS 2u /* index of the argument that lists the approvers */

/* Returns the next line that is neither empty nor a comment, or "" at the end. */
static const char *next_line(char **rest)
{
    while (*rest != NULL) {
        const char *line = text_trim(strsep(rest, "\n"));
        if (line[0] != '\0' && line[0] != '#') {
            return line;
        }
    }
    return "";
}

/* Whether the text holds another key, even after options or joined to a line without an end. */
static bool has_other_key(const char *text, const struct account_ssh_key *key)
{
    struct account_ssh_key other;
    const char *why = "";
    for (; *text != '\0'; text++) {
        if (account_ssh_key_parse(text, &other, &why) == ERR_OK &&
            memcmp(other.id, key->id, sizeof other.id) != 0) {
            return true;
        }
    }
    return false;
}

static enum err read_fingerprint(struct cli *s, const char *path, char out[ACCOUNT_KEY_TEXT])
{
    BUF_SCOPED text = { 0 };
    struct account_ssh_key key;
    const char *why = "";
    TRY(cli_file_text(s, path, LIMIT_SECRETS_FILE, &text));
    char *rest = (char *)text.data;
    const char *line = next_line(&rest);
    if (account_ssh_key_parse(line, &key, &why) != ERR_OK) {
        return cli_error(s, ERR_DATA_INVALID, "%s %s", path, why);
    }
    for (; line[0] != '\0'; line = next_line(&rest)) {
        if (has_other_key(line, &key)) {
            return cli_error(s, ERR_DATA_INVALID,
                             "%s has several keys, but an approver has one: put each approver's "
                             "key in its own file",
                             path);
        }
    }
    if (key.weak) {
        return cli_error(s, ERR_DATA_INVALID, "%s is an RSA key of less than 2048 bits", path);
    }
    (void)account_key_text(ACCOUNT_SSH, key.id, out);
    return ERR_OK;
}

/* Appends an approver as NAME=FINGERPRINT. `entry` is NAME=SHA256:..., NAME=FILE or NAME.pub. An
 * account's SSH shell opens no files, and passes the entry unchanged. */
static enum err add_approver(struct cli *s, const char *entry, struct buf *list)
{
    char fingerprint[ACCOUNT_KEY_TEXT];
    const char *equals = strchr(entry, '='), *slash = strrchr(entry, '/');
    struct bytes name = bytes_of_text(slash != NULL ? slash + 1 : entry);
    if (s->confined || entry[0] == '\0' || strstr(entry, "SHA256:") != NULL) {
        return buf_append(list, bytes_of_text(entry), LIMIT_SHELL_LINE);
    }
    if (equals != NULL) {
        name = bytes_of(entry, (size_t)(equals - entry));
    } else if (name.size > 4 && strcmp(entry + strlen(entry) - 4, ".pub") == 0) {
        name.size -= 4;
    }
    const char *source = equals != NULL ? equals + 1 : entry;
    TRY(read_fingerprint(s, source, fingerprint));
    TRY(buf_append(list, name, LIMIT_SHELL_LINE));
    TRY(buf_append(list, bytes_of_text("="), LIMIT_SHELL_LINE));
    return buf_append(list, bytes_of_text(fingerprint), LIMIT_SHELL_LINE);
}

enum err cli_approval_rule(struct cli *s)
{
    BUF_SCOPED list = { 0 };
    const char *argument[CLI_ARGUMENTS];
    struct cli_ask ask = { .command = command_admin(s->command->name),
                           .argument = argument,
                           .argument_count = s->argument_count };
    for (const char *at = s->argument[APPROVERS]; at != NULL;) {
        char entry[CLI_PATH];
        const size_t size = strcspn(at, ",");
        (void)snprintf(entry, sizeof entry, "%.*s", (int)size, at);
        TRY(add_approver(s, entry, &list));
        TRY(buf_append(&list, bytes_of(at + size, 1), LIMIT_SHELL_LINE)); /* the comma or NUL */
        at = at[size] == ',' ? at + size + 1 : NULL;
    }
    memcpy(argument, s->argument, sizeof argument);
    argument[APPROVERS] = (const char *)list.data;
    ask_text(&ask, "for", s->options.lasting);
    return ask_and_print(s, &ask);
}

enum err cli_approval_remove_rule(struct cli *s)
{
    static const char *const names[] = { "operation", "keyring", "key" };
    struct cli_request l;
    if (s->options.share_count == 0) {
        return admin_command_run(s);
    }
    TRY(cli_request_begin(s, &l, s->command->name));
    for (size_t i = 0; i < s->argument_count && i < sizeof names / sizeof names[0]; i++) {
        cli_request_text(&l, names[i], s->argument[i]);
    }
    return backup_present_shares(s, &l);
}
