/* SPDX-License-Identifier: Apache-2.0 */
/* Reads passwords from a file, a descriptor, the secrets file or the terminal, never from an
 * argument or the environment. A password stays in one struct that is wiped on every return. */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/crypt/crypt.h"
#include "base/file.h"
#include "base/os/command.h"
#include "base/os/os.h"
#include "base/text.h"
#include "cli/internal.h"
#include "cli/quorum.h"
#include "cli/secrets_file.h"
#include "proto/envelope.h"
#include "proto/password.h"

/* -- likely mistakes in a file ---------------------------------------------------------- */

static const char *find_oddity(struct bytes given)
{
    if (!text_is_utf8(given)) {
        return "has a byte that is not UTF-8";
    }
    return password_oddity(given);
}

static void report_oddity(struct cli *s, const char *name, const char *oddity)
{
    if (oddity != NULL) {
        cli_note(s, "%s %s, which counts as part of the password", name, oddity);
    }
}

#define SUSPECTS 8u /* more than the passwords of any command */
#define SOURCE_NAME 320u

/* This command's passwords that looked like a mistake, for password_hint. */
static struct {
    struct {
        char name[SOURCE_NAME];
        const char *oddity;
    } source[SUSPECTS];
    unsigned count;
    bool from_secrets; /* a password came from the secrets file */
} suspect;

static bool was_typed; /* during this command; a shell runs several */

bool password_was_typed(void)
{
    return was_typed;
}

static void note_oddity(const char *name, const struct cli_password *p)
{
    const char *oddity = find_oddity(bytes_of(p->data, p->size));
    unsigned at = 0;
    while (at < suspect.count && strncmp(suspect.source[at].name, name, SOURCE_NAME - 1) != 0) {
        at++;
    }
    if (oddity != NULL && at < SUSPECTS) {
        (void)snprintf(suspect.source[at].name, SOURCE_NAME, "%s", name);
        suspect.source[at].oddity = oddity;
        suspect.count += at == suspect.count;
    }
}

#define PURPOSE_TEXT 32u

/* Where this command's passwords came from, for password_name_refused. */
static struct {
    struct {
        char purpose[PURPOSE_TEXT], what[96], origin[SOURCE_NAME];
    } source[SUSPECTS];
    unsigned count;
    char refused[PURPOSE_TEXT];
} origins;

static unsigned find_origin(const char *purpose)
{
    unsigned at = 0;
    while (at < origins.count && strcmp(origins.source[at].purpose, purpose) != 0) {
        at++;
    }
    return at;
}

static void note_origin(const char *purpose, const char *what, const char *origin)
{
    const unsigned at = find_origin(purpose);
    if (at < SUSPECTS) {
        (void)snprintf(origins.source[at].purpose, PURPOSE_TEXT, "%s", purpose);
        (void)snprintf(origins.source[at].what, sizeof origins.source[at].what, "%s", what);
        (void)snprintf(origins.source[at].origin, SOURCE_NAME, "%s", origin);
        origins.count += at == origins.count;
    }
}

void password_note_refusal(const char *purpose)
{
    (void)snprintf(origins.refused, sizeof origins.refused, "%s", purpose);
}

const char *password_name_refused(struct cli *s, enum err e)
{
    if ((e != ERR_PIN_INCORRECT && e != ERR_PIN_WAIT) || origins.refused[0] == '\0') {
        return "";
    }
    unsigned at = find_origin(origins.refused);
    if (at == origins.count && strcmp(origins.refused, "password") == 0) {
        at = find_origin(""); /* a keyring's password, from --pin-file */
    }
    if (at < origins.count) {
        output_clean(origins.source[at].what);
        output_clean(origins.source[at].origin);
        cli_remark(s, "the %s was refused; it came from %s", origins.source[at].what,
                   origins.source[at].origin);
    }
    return origins.refused;
}

/* A job that keeps failing ends up being delayed, and its log should still name the cause. */
void password_hint(struct cli *s, enum err e)
{
    was_typed = false;
    for (unsigned i = 0; i < suspect.count && (e == ERR_PIN_INCORRECT || e == ERR_PIN_WAIT); i++) {
        report_oddity(s, suspect.source[i].name, suspect.source[i].oddity);
    }
    if (e == ERR_PIN_INCORRECT && suspect.from_secrets) {
        cli_note(
            s,
            "if a password has changed, update its line in the secrets file before you try again");
    }
    origins.count = 0;
    origins.refused[0] = '\0';
    suspect.count = 0;
    suspect.from_secrets = false;
}

void password_warn_exact(struct cli *s, const char *path, const struct cli_password *p)
{
    PASSWORD_SCOPED text = { .size = 0 };
    const struct bytes given = bytes_of(p->data, p->size);
    const bool plain = password_text(given, text.data) == p->size;
    report_oddity(s, path,
                  plain ? find_oddity(given) : "has a byte-order mark, a CR or an empty line");
}

/* -- files and descriptors ---------------------------------------------------------- */

/* A password file's raw content. The buffer exceeds the longest password, because the file may be
 * in UTF-16. */
struct raw {
    uint8_t data[4 * LIMIT_PASSWORD];
    size_t size;
};
WIPE_FUNCTION(raw_wipe, struct raw)

static enum err read_all(struct cli *s, int fd, const char *name, struct raw *out)
{
    while (out->size < sizeof(out->data)) {
        const ssize_t n = read(fd, out->data + out->size, sizeof(out->data) - out->size);
        if (n == 0) {
            break;
        }
        if (n > 0) {
            out->size += (size_t)n;
        } else if (errno != EINTR) {
            return cli_error(s, ERR_USAGE, "cannot read a password from %s: %s", name,
                             strerror(errno));
        }
    }
    return ERR_OK;
}

/* Reads a password, and keeps its bytes except for one final newline, because an old password may
 * contain bytes that normalization removes (proto/password.h). UTF-16 and overlong input is
 * normalized here. */
static enum err read_fd(struct cli *s, int fd, const char *name, struct cli_password *out)
{
    __attribute__((cleanup(raw_wipe))) struct raw raw = { .size = 0 };
    TRY(read_all(s, fd, name, &raw));
    const struct bytes given = bytes_of(raw.data, raw.size);
    const bool wide = raw.size >= 2 && (raw.data[0] ^ raw.data[1]) == 1 && raw.data[0] >= 0xfe;
    out->size = raw.size - (raw.size > 0 && raw.data[raw.size - 1] == '\n' ? 1 : 0);
    if (wide || out->size > LIMIT_PASSWORD) {
        out->size = password_text(given, out->data);
    } else {
        memcpy(out->data, raw.data, out->size);
    }
    if (out->size == 0) {
        return cli_error(s, ERR_PIN_LENGTH, "%s: a password must have 1 to %u bytes", name,
                         LIMIT_PASSWORD);
    }
    note_oddity(name, out);
    return ERR_OK;
}

static enum err check_file(struct cli *s, int fd, const char *path)
{
    uint64_t size = 0;
    if (!os_file_size(fd, &size)) {
        return cli_error(s, ERR_USAGE,
                         "password file %s is not a regular file; pass a pipe or terminal by "
                         "descriptor, as in --pin-fd N",
                         path);
    }
    if (!os_file_is_private(fd)) {
        return cli_error(s, ERR_USAGE, "cannot use password file %s: others may read it; %s", path,
                         os_wording.restrict_password);
    }
    if (!os_password_owner_is_trusted(fd, path)) {
        return cli_error(
            s, ERR_USAGE,
            "password file %s belongs neither to you nor to root; copy it or change its owner",
            path);
    }
    return ERR_OK;
}

enum err password_open_file(struct cli *s, const char *path, int *fd)
{
    *fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
    REQUIRE(*fd >= 0,
            cli_error(s, ERR_USAGE, "cannot open password file %s: %s", path, strerror(errno)));
    return check_file(s, *fd, path);
}

void password_normalize(struct cli_password *p)
{
    PASSWORD_SCOPED given = *p;
    p->size = password_text(bytes_of(given.data, given.size), p->data);
}

bool password_same(const struct cli_password *a, const struct cli_password *b)
{
    PASSWORD_SCOPED first = *a, second = *b;
    password_normalize(&first);
    password_normalize(&second);
    return secret_equal(bytes_of(first.data, first.size), bytes_of(second.data, second.size));
}

enum err password_read_file(struct cli *s, const char *path, struct cli_password *out)
{
    FD_SCOPED fd = -1;
    TRY(password_open_file(s, path, &fd));
    return read_fd(s, fd, path, out);
}

/* -- the terminal ---------------------------------------------------------------------- */

/* `option` gives the same secret in a file, for a process that has no terminal. */
static enum err ask(struct cli *s, const char *option, const char *prompt, struct cli_password *out)
{
    char line[LIMIT_PASSWORD + 2] = "";
    const bool read = os_read_password(prompt, line, sizeof(line));
    was_typed = was_typed || read;
    const size_t size = strlen(line);
    const bool good = read && size > 0 && size <= LIMIT_PASSWORD;
    if (good) {
        memcpy(out->data, line, size);
        out->size = size;
    }
    bytes_wipe(line, sizeof(line));
    if (!read) {
        return cli_error(s, ERR_USAGE,
                         "cannot prompt for a password without a terminal; use --%s FILE", option);
    }
    REQUIRE(good,
            cli_error(s, ERR_PIN_LENGTH, "the password must have 1 to %u bytes", LIMIT_PASSWORD));
    return ERR_OK;
}

static enum err ask_new(struct cli *s,
                        const char *option,
                        const char *what,
                        struct cli_password *out)
{
    PASSWORD_SCOPED again = { .size = 0 };
    char prompt[96];
    (void)snprintf(prompt, sizeof(prompt), "New %s: ", what);
    TRY(ask(s, option, prompt, out));
    (void)snprintf(prompt, sizeof(prompt), "New %s again: ", what);
    TRY(ask(s, option, prompt, &again));
    const struct bytes a = bytes_of(out->data, out->size), b = bytes_of(again.data, again.size);
    REQUIRE(secret_equal(a, b),
            cli_error(s, ERR_USAGE, "the two passwords do not match; run the command again"));
    return ERR_OK;
}

/* Normalizes a new password or a cluster secret, and refuses control and invisible characters. What
 * is stored must not depend on a file's encoding or line endings. */
static enum err normalize_text(struct cli *s, const char *what, struct cli_password *p)
{
    PASSWORD_SCOPED given = *p;
    p->size = password_text(bytes_of(given.data, given.size), p->data);
    REQUIRE(password_check(bytes_of(p->data, p->size)) == ERR_OK,
            cli_error(s, ERR_REFUSED,
                      "the %s has a control character or an invisible character; retype it "
                      "instead of pasting it",
                      what));
    return ERR_OK;
}

/* A generated cluster secret is words that people copy by hand. If the text is such words, in any
 * letter case and with any blanks, hyphens or line breaks between them, it becomes the generated
 * form. Any other text is a secret of the user's own choice and stays as it is. Double quotes
 * keep the words exactly as written, for a cluster that was created with them in that form. */
static void normalize_domain(struct cli_password *p)
{
    PASSWORD_SCOPED text = { .size = 0 };
    char words[ENVELOPE_DOMAIN_TEXT + 1] = "";
    uint8_t value[ENVELOPE_DOMAIN_SECRET];
    size_t used = 0;
    text.size = password_text(bytes_of(p->data, p->size), text.data);
    const size_t quote = text.size > 2 && text.data[0] == '"' && text.data[text.size - 1] == '"';
    for (size_t i = quote; i < text.size - quote && used < sizeof(words) - 1; i++) {
        const uint8_t c = text.data[i];
        if (c == '-' || c == 0xc2 || c == 0xa0 || isspace(c)) { /* c2 a0: a no-break space */
            continue;
        }
        if (used % 6 == 5) {
            words[used++] = '-';
        }
        if (used < sizeof(words) - 1) {
            words[used++] = (char)tolower(c);
        }
    }
    if (used == sizeof(words) - 2 && envelope_words_parse(words, value, sizeof(value)) == ERR_OK) {
        p->size = quote ? text.size - 2 : used;
        memcpy(p->data, quote ? (const void *)(text.data + 1) : words, p->size);
    }
    bytes_wipe(words, sizeof(words));
    bytes_wipe(value, sizeof(value));
}

enum err password_generate(struct cli *s, const char *what, struct cli_password *out)
{
    _Static_assert(LIMIT_PASSWORD >= ENVELOPE_DOMAIN_TEXT, "the words fit a password");
    enum err e = crypt_init();
    if (e == ERR_OK) {
        e = envelope_domain_secret((char *)out->data);
    }
    if (e != ERR_OK) {
        return cli_error(s, e, "cannot generate the %s: %s", what, err_text(e));
    }
    out->size = strlen((const char *)out->data);
    return ERR_OK;
}

enum err password_is_given(struct cli *s, const char *purpose, bool *given)
{
    PASSWORD_SCOPED p = { .size = 0 };
    *given = options_source(&s->options, purpose) != NULL || ped_replaces(s, purpose);
    if (!*given) {
        TRY(secrets_file_get(s, purpose, &p));
    }
    *given = *given || p.size > 0;
    return ERR_OK;
}

/* Reads a password from its own option if that is given, else from the secrets file, else from the
 * terminal. If it comes from a file or a line of one, `origin` names that. */
static enum err obtain(struct cli *s,
                       const char *purpose,
                       const char *what,
                       bool is_new,
                       char origin[SOURCE_NAME],
                       struct cli_password *out)
{
    const struct cli_source *source = options_source(&s->options, purpose);
    char text[96];
    if (source != NULL && source->known != NULL) {
        *out = *source->known;
        return ERR_OK;
    }
    if (source != NULL && source->file != NULL) {
        (void)snprintf(origin, SOURCE_NAME, "%s", source->file);
        return password_read_file(s, source->file, out);
    }
    if (source != NULL) {
        (void)snprintf(text, sizeof(text), "descriptor %d", source->fd);
        return read_fd(s, source->fd, text, out);
    }
    /* A reset must not silently reinstate the password that it is meant to replace. */
    const bool resets =
        is_new && (command_is(s->command, "co reset") || command_is(s->command, "po reset"));
    out->size = 0;
    if (!resets) {
        TRY(secrets_file_get(s, purpose, out));
    }
    if (out->size > 0) {
        (void)snprintf(origin, SOURCE_NAME, "the value of '%s' in the secrets file %s", purpose,
                       s->options.secrets);
        if (!is_new && strcmp(purpose, "domain") != 0) { /* password_get reports those at once */
            note_oddity(origin, out);
        }
        suspect.from_secrets = true;
        return ERR_OK;
    }
    char option[64];
    (void)snprintf(option, sizeof option, "%s%spin-file", purpose, purpose[0] == '\0' ? "" : "-");
    (void)snprintf(text, sizeof(text), "%s: ", what);
    if (is_new) {
        return ask_new(s, option, what, out);
    }
    return ask(s, option, text, out);
}

enum err password_get(
    struct cli *s, const char *purpose, const char *what, bool is_new, struct cli_password *out)
{
    const struct cli_source *source = options_source(&s->options, purpose);
    const bool known = source != NULL && source->known != NULL;
    if (!known && ped_replaces(s, purpose)) {
        return ped_replacement(s, purpose, out, NULL);
    }
    char origin[SOURCE_NAME] = "";
    TRY(obtain(s, purpose, what, is_new, origin, out));
    if (!known && origin[0] != '\0') {
        note_origin(purpose, what, origin);
    } else if (!known) {
        note_origin(purpose, what, source != NULL ? "a file descriptor" : "the prompt");
    }
    if (memchr(out->data, 0, out->size) != NULL) {
        return cli_error(s, ERR_USAGE,
                         "the %s contains zero bytes; if its file is UTF-16 without a byte-order "
                         "mark, save it as UTF-8",
                         what);
    }
    const bool domain = strcmp(purpose, "domain") == 0;
    if (domain && !known) { /* a second pass would undo the effect of quotes */
        normalize_domain(out);
    }
    if (is_new || domain) {
        TRY(normalize_text(s, what, out));
    }
    if ((is_new || domain) && origin[0] != '\0') {
        report_oddity(s, origin, find_oddity(bytes_of(out->data, out->size)));
    }
    if (is_new && out->size < LIMIT_PASSWORD_MIN) {
        return cli_error(s, ERR_PIN_LENGTH, "the new %s must have at least %u bytes", what,
                         LIMIT_PASSWORD_MIN);
    }
    return ERR_OK;
}

enum err password_get_for_option(struct cli *s,
                                 const char *option,
                                 const char *what,
                                 struct cli_password *out)
{
    char prompt[96];
    bool given = false;
    TRY(password_is_given(s, "", &given));
    if (given) {
        return password_get(s, "", what, false, out);
    }
    (void)snprintf(prompt, sizeof prompt, "%s: ", what);
    return ask(s, option, prompt, out);
}
