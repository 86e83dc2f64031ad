/* SPDX-License-Identifier: Apache-2.0 */
/* Writes and parses the secrets file, and describes each secret that it can hold. */
#include "cli/secrets_file.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/ini.h"
#include "base/text.h"
#include "client/base/limits.h"

static const struct secret_kind kinds[] = {
    { "so", "HSM SO password",
      "The HSM Security Officer sets a member's HSM policies and can zeroize it.",
      "Change: 'ringkeep hsm password'. It cannot be reset." },
    { "po", "PO password", "The Partition Officer adds and removes members and clients.",
      "Change: 'ringkeep po password'. Reset only after 'po allow-reset on'." },
    { "co", "CO password", "The cluster Crypto Officer unseals members and creates keyrings.",
      "Change: 'ringkeep co password'. Reset by the PO only with so_reset on." },
    { "domain", "cluster secret", "A new member needs it to join, in addition to its invite.",
      "It cannot be changed, reset or shown again." },
    { "auditor", "Auditor password", "The Auditor configures and rotates a member's audit log.",
      "Change: 'ringkeep auditor password'. It cannot be reset if it is lost." },
};
#define KINDS (sizeof(kinds) / sizeof(kinds[0]))

const struct secret_kind *secret_kind_of(const char *purpose)
{
    for (size_t i = 0; i < KINDS; i++) {
        if (strcmp(kinds[i].purpose, purpose) == 0) {
            return &kinds[i];
        }
    }
    return NULL;
}

/* -- reading ---------------------------------------------------------------------------------- */

#define TITLE "# Secrets of the Ringkeep cluster '"

static struct buf input;

enum err secrets_file_take_input(struct cli *s)
{
    if (s->options.secrets == NULL || strcmp(s->options.secrets, "-") != 0) {
        return ERR_OK;
    }
    REQUIRE(
        isatty(STDIN_FILENO) == 0 && buf_read(&input, STDIN_FILENO, LIMIT_SECRETS_FILE) == ERR_OK &&
            input.size > 0,
        cli_error(s, ERR_USAGE, "with --secrets -, redirect standard input from a secrets file"));
    return ERR_OK;
}

void secrets_file_drop_input(void)
{
    buf_drop(&input);
}

static enum err read_text(struct cli *s, const char *path, struct buf *text)
{
    FD_SCOPED fd = -1;
    const char *why = "contains a zero byte: save it as UTF-8";
    enum err e;
    if (input.size > 0) {
        e = buf_append(text, buf_bytes(&input), LIMIT_SECRETS_FILE);
    } else {
        TRY(password_open_file(s, path, &fd));
        e = buf_read(text, fd, LIMIT_SECRETS_FILE);
    }
    if (e == ERR_OK) {
        e = text_clean(text, LIMIT_SECRETS_FILE, &why);
    }
    if (e == ERR_OK && memchr(text->data, 0, text->size) == NULL) {
        return ERR_OK;
    }
    if (e != ERR_OK && e != ERR_DATA_INVALID) {
        if (e == ERR_IO) {
            why = strerror(errno);
        } else {
            why = err_text(e);
        }
    }
    return cli_error(s, ERR_USAGE, "cannot read secrets file %s: %s", path, why);
}

/* Stores the line's value in value[] by kind. Returns NULL, or what is wrong with the line. */
static const char *take_line(const struct ini *ini, const char *value[KINDS])
{
    const struct secret_kind *kind = ini->kind == INI_SETTING ? secret_kind_of(ini->name) : NULL;
    if (kind == NULL) {
        return "expected NAME = VALUE, where NAME is so, po, co, domain or auditor";
    }
    if (value[kind - kinds] != NULL) {
        return "an earlier line has the same name; remove one of them";
    }
    value[kind - kinds] = ini->value;
    if (ini->value[0] == '\0' || strlen(ini->value) > LIMIT_PASSWORD) {
        return "the value is empty or too long";
    }
    return NULL;
}

enum err secrets_file_get(struct cli *s, const char *purpose, struct cli_password *out)
{
    BUF_SCOPED text = { 0 };
    const char *value[KINDS] = { NULL }, *path = s->options.secrets;
    const struct secret_kind *kind = secret_kind_of(purpose);
    out->size = 0;
    if (path == NULL || kind == NULL) {
        return ERR_OK;
    }
    TRY(read_text(s, path, &text));
    for (struct ini ini = { .rest = (char *)text.data }; ini_next(&ini);) {
        const char *problem = take_line(&ini, value);
        if (problem != NULL) {
            return cli_error(s, ERR_USAGE, "invalid secrets file %s, line %u: %s", path, ini.line,
                             problem);
        }
    }
    const char *found = value[kind - kinds];
    if (found != NULL) {
        out->size = strlen(found);
        memcpy(out->data, found, out->size);
    }
    return ERR_OK;
}

bool secrets_file_recognize(char *text)
{
    const char *value[KINDS] = { NULL };
    bool found = false;
    if (bytes_start_with(bytes_of_text(text), TITLE)) {
        return true;
    }
    for (struct ini ini = { .rest = text }; ini_next(&ini);) {
        if (take_line(&ini, value) != NULL) {
            return false;
        }
    }
    for (size_t i = 0; i < KINDS; i++) {
        found = found || value[i] != NULL;
    }
    return found;
}

enum err secrets_file_warn_of_reuse(struct cli *s)
{
    BUF_SCOPED text = { 0 };
    char cluster[LIMIT_LABEL + 1];
    if (s->options.secrets == NULL) {
        return ERR_OK;
    }
    TRY(read_text(s, s->options.secrets, &text));
    if (!bytes_start_with(buf_bytes(&text), TITLE)) {
        return ERR_OK;
    }
    const char *name = (const char *)text.data + strlen(TITLE);
    (void)snprintf(cluster, sizeof cluster, "%.*s", (int)strcspn(name, "'\n"), name);
    output_clean(cluster);
    cli_warning(s,
                "%s was generated by an earlier setup, for the cluster '%s'. "
                "If that is another cluster, both have the same passwords and cluster secret; "
                "keep a copy of the file for each before you change a password",
                s->options.secrets, cluster);
    return ERR_OK;
}

/* -- writing ---------------------------------------------------------------------------------- */

static enum err append_all(struct buf *text, const char *const *parts)
{
    for (; *parts != NULL; parts++) {
        TRY(buf_append(text, bytes_of_text(*parts), LIMIT_SECRETS_FILE));
    }
    return ERR_OK;
}

/* Generates a secret, 128 random bits written as words, and appends it with its description. */
static enum err append_secret(struct cli *s, struct buf *text, const struct secret_kind *kind)
{
    PASSWORD_SCOPED p = { .size = 0 };
    TRY(password_generate(s, kind->name, &p));
    return append_all(text, (const char *const[]){ "\n# ", kind->name, "\n# ", kind->use, "\n# ",
                                                   kind->replacement, "\n", kind->purpose, " = ",
                                                   (const char *)p.data, "\n", NULL });
}

enum err secrets_file_create(
    struct cli *s, const char *path, const char *cluster, const char *const *purposes, size_t count)
{
    BUF_SCOPED text = { 0 };
    TRY(append_all(&text, (const char *const[]){
                              TITLE, cluster,
                              "'. Keep this file offline.\n# Commands read it with --secrets FILE. "
                              "After a password change, edit its line.\n"
                              "# Quotes and comments after '=' count as part of the password.\n",
                              NULL }));
    for (size_t i = 0; i < count; i++) {
        const struct secret_kind *kind = secret_kind_of(purposes[i]);
        REQUIRE(kind != NULL, ERR_USAGE);
        TRY(append_secret(s, &text, kind));
    }
    return cli_file_write(s, path, buf_bytes(&text), 0600, false);
}
