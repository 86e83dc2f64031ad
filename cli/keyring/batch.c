/* SPDX-License-Identifier: Apache-2.0 */
/* keyring create --count N: creates LABEL-1 to LABEL-N with one entry of the CO password, and with
 * one initial password for all or a file with one per line. Each request creates a chunk under one
 * login. Existing keyrings are skipped, so repeating the command resumes it. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <jansson.h>

#include "base/minimum.h"
#include "admin.pb-c.h"
#include "base/crypt/crypt.h"
#include "base/file.h"
#include "base/parse.h"
#include "base/random.h"
#include "proto/wire.h"
#include "cli/internal.h"
#include "cli/policy/text.h"
#include "cli/policy/warning.h"
#include "cli/progress.h"
#include "proto/role.h"

#define PART 64u /* keyrings per request */
#define ENVELOPES (PART + 1u)
#define FILE_LIMIT ((size_t)LIMIT_KEYRINGS * (LIMIT_PASSWORD + 2))
#define EXTRAS 2u /* the arguments "identity" and "policies" */

struct sealed {
    uint8_t challenge[ID_SIZE], envelope[LIMIT_PIN_ENVELOPE];
};

/* The state of the command, and the buffers of its current request. */
struct batch {
    struct cli *s;
    unsigned count, first; /* total keyrings; 1-based number of the current request's first */
    unsigned made, existing;
    struct progress progress;
    struct answer_login co, set;
    struct cli_password co_password, password;
    struct secret lines; /* the lines of --passwords, each NUL-terminated */
    const char *line;    /* the next keyring's password in `lines` */
    uint8_t policies[LIMIT_POLICY_CHANGES];
    struct bytes template;
    uint8_t ts[ENVELOPE_TS];
    struct sealed sealed[ENVELOPES];
    uint8_t id[PART][ID_SIZE];
    char label[PART][LIMIT_LABEL + 16];
    size_t envelopes;
    Ringkeep__AdminEnvelope envelope[ENVELOPES], *envelope_at[ENVELOPES];
    Ringkeep__AdminArgument argument[PART + EXTRAS], *argument_at[PART + EXTRAS];
};

static void batch_drop(struct batch *b)
{
    secret_drop(&b->lines);
    bytes_wipe(b, sizeof(*b));
    free(b);
}

static enum err take_count(struct batch *b)
{
    struct cli *s = b->s;
    const unsigned long n = decimal_or(s->options.count, LIMIT_KEYRINGS, 0);
    if (s->options.count[0] == '0' || n == 0) {
        return cli_error(s, ERR_USAGE, "keyring create: invalid --count '%s'; use 1 to %u",
                         s->options.count, LIMIT_KEYRINGS);
    }
    b->count = (unsigned)n;
    if ((unsigned)snprintf(b->label[0], sizeof(b->label[0]), "%s-%u", s->argument[0], b->count) >
        LIMIT_LABEL) {
        return cli_error(s, ERR_USAGE,
                         "keyring create: label '%s-%u' is too long: a label has at most %u bytes",
                         s->argument[0], b->count, LIMIT_LABEL);
    }
    return ERR_OK;
}

/* -- initial passwords -- */

/* Splits the password file into NUL-terminated lines. Reports ERR_USAGE unless there is one line
 * per keyring. */
static enum err take_lines(struct batch *b, struct bytes text)
{
    struct cli *s = b->s;
    unsigned lines = 0;
    TRY(secret_alloc(&b->lines, text.size + 1));
    memcpy(b->lines.data, text.data, text.size);
    for (size_t i = 0; i < text.size; i++) {
        const bool ends = text.data[i] == '\n';
        b->lines.data[i] = ends ? 0 : text.data[i];
        if (ends || i + 1 == text.size) {
            lines++;
        }
    }
    b->line = (const char *)b->lines.data;
    REQUIRE(lines == b->count, cli_error(s, ERR_USAGE,
                                         "keyring create: %s has %u lines, but needs one password "
                                         "for each of %u keyrings",
                                         s->options.passwords, lines, b->count));
    return ERR_OK;
}

static enum err read_lines(struct batch *b)
{
    BUF_SCOPED text = { 0 };
    struct stat info;
    const char *path = b->s->options.passwords;
    if (stat(path, &info) == 0 && !file_is_private(&info)) {
        return cli_error(b->s, ERR_USAGE,
                         "cannot use password file %s: others may read it; chmod 0600 it", path);
    }
    enum err e = cli_file_text(b->s, path, FILE_LIMIT, &text);
    if (e == ERR_OK) {
        e = take_lines(b, buf_bytes(&text));
    }
    bytes_wipe(text.data, text.size);
    return e;
}

/* Loads the next keyring's password. An existing keyring also consumes its line, so that a resumed
 * run stays aligned. */
static enum err next_password(struct batch *b)
{
    if (b->line == NULL) {
        return ERR_OK; /* all keyrings share one password */
    }
    size_t size = strlen(b->line);
    const char *line = b->line;
    b->line += size + 1;
    if (size > 0 && line[size - 1] == '\r') {
        size--;
    }
    if (size < LIMIT_PASSWORD_MIN || size > LIMIT_PASSWORD) {
        return cli_error(b->s, ERR_PIN_LENGTH,
                         "keyring create: every password in %s must have %u to %u bytes",
                         b->s->options.passwords, LIMIT_PASSWORD_MIN, LIMIT_PASSWORD);
    }
    memcpy(b->password.data, line, size);
    b->password.size = size;
    return ERR_OK;
}

/* -- one request -- */

static enum err seal(struct batch *b,
                     const struct answer_login *login,
                     const struct cli_password *p,
                     const uint8_t *keyring_id)
{
    static const Ringkeep__AdminEnvelope empty = RINGKEEP__ADMIN_ENVELOPE__INIT;
    static const struct cli_password none;
    CHALLENGE_SCOPED c = { 0 };
    const size_t i = b->envelopes;
    TRY(challenge_get(b->s, &c));
    TRY(known_cores_check(b->s, &c.core));
    TRY(challenge_seal(b->s, &c, login, p, &none, b->ts, keyring_id, b->sealed[i].envelope));
    memcpy(b->sealed[i].challenge, c.challenge, ID_SIZE);
    b->envelope[i] = empty;
    b->envelope[i].purpose = (char *)(uintptr_t)login->purpose;
    b->envelope[i].challenge = wire_array(b->sealed[i].challenge, ID_SIZE);
    b->envelope[i].envelope = wire_array(b->sealed[i].envelope, c.envelope_size);
    b->envelope_at[i] = &b->envelope[i];
    b->envelopes++;
    return ERR_OK;
}

/* Seals the CO's password or delegation token. */
static enum err seal_co(struct batch *b, const uint8_t token[DELEGATION_SIZE], bool delegation)
{
    static const Ringkeep__AdminEnvelope empty = RINGKEEP__ADMIN_ENVELOPE__INIT;
    const size_t i = b->envelopes;
    if (!delegation) {
        return seal(b, &b->co, &b->co_password, NULL);
    }
    memcpy(b->sealed[i].envelope, token, DELEGATION_SIZE);
    b->envelope[i] = empty;
    b->envelope[i].purpose = wire_text(b->co.purpose);
    b->envelope[i].envelope = wire_array(b->sealed[i].envelope, DELEGATION_SIZE);
    b->envelope_at[i] = &b->envelope[i];
    b->envelopes++;
    return ERR_OK;
}

static void add_argument(
    struct batch *b, size_t *count, const char *name, const char *text, struct bytes data)
{
    static const Ringkeep__AdminArgument empty = RINGKEEP__ADMIN_ARGUMENT__INIT;
    Ringkeep__AdminArgument *a = &b->argument[*count];
    *a = empty;
    a->name = (char *)(uintptr_t)name; /* protobuf-c only reads it */
    a->text = (char *)(uintptr_t)text;
    a->has_data = data.size > 0;
    a->data = wire_array(data.data, data.size);
    b->argument_at[(*count)++] = a;
}

static enum err take_part(struct batch *b, const struct cli_reply *r, unsigned count)
{
    const Ringkeep__AdminField *problem = admin_socket_field(r, "trouble");
    const unsigned made = (unsigned)admin_socket_number(r, "made");
    b->made += made;
    if (problem != NULL) {
        return cli_error(b->s, err_from_wire((unsigned)admin_socket_number(r, "error")),
                         "keyring create stopped after creating %u keyrings: %s: %s. Run the same "
                         "command again to resume",
                         b->made,
                         err_text(err_from_wire((unsigned)admin_socket_number(r, "error"))),
                         problem->text == NULL ? "" : problem->text);
    }
    b->existing += count - made;
    if (!progress_show(&b->progress, b->made + b->existing)) {
        cli_remark(b->s, "%u of %u", b->made + b->existing, b->count);
    }
    return ERR_OK;
}

static enum err ask_part(struct batch *b, unsigned count)
{
    REPLY_SCOPED r = { 0 };
    Ringkeep__AdminRequest request = RINGKEEP__ADMIN_REQUEST__INIT;
    static char command[] = "keyring batch";
    size_t arguments = 0;
    b->envelopes = 0;
    uint8_t token[DELEGATION_SIZE];
    TRY(crypt_random(b->ts, sizeof(b->ts)));
    const bool delegation = challenge_delegation(&b->co, &b->co_password, token, b->ts);
    for (unsigned i = 0; i < count; i++) {
        random_fill(random_system(), b->id[i], ID_SIZE);
        (void)snprintf(b->label[i], sizeof(b->label[i]), "%s-%u", b->s->argument[0], b->first + i);
        add_argument(b, &arguments, "keyring", b->label[i], bytes_of(b->id[i], ID_SIZE));
        TRY(next_password(b));
        TRY(seal(b, &b->set, &b->password, b->id[i]));
    }
    TRY(seal_co(b, token, delegation));
    if (b->s->options.identity != NULL) {
        add_argument(b, &arguments, "identity", b->s->options.identity, bytes_of(NULL, 0));
    }
    if (b->template.size > 0) {
        add_argument(b, &arguments, "policies", NULL, b->template);
    }
    request.command = command;
    request.n_arguments = arguments;
    request.arguments = b->argument_at;
    request.n_envelopes = b->envelopes;
    request.envelopes = b->envelope_at;
    TRY(admin_socket_ask(b->s, &request, &r));
    return take_part(b, &r, count);
}

/* -- the command -- */

static enum err prepare(struct batch *b)
{
    struct cli *s = b->s;
    const struct answer_login *login = command_admin("keyring batch")->logins;
    struct policy_changes changes;
    TRY(take_count(b));
    b->co = login[0];
    b->set = login[1];
    if (s->options.identity != NULL && strcmp(s->options.identity, "dual") == 0) {
        b->set.role = ROLE_KRSO; /* the KRSO creates the KRCO later */
    }
    TRY(policy_text_given(s, POLICY_OF_KEYRING, &changes));
    if (changes.count > 0) {
        TRY(policy_commands_check_initial(s, &changes));
        policy_warning_initial(s, POLICY_OF_KEYRING, &changes);
        b->template = bytes_of(b->policies, policy_change_encode(&changes, b->policies));
    }
    TRY(crypt_init());
    TRY(password_get(s, b->co.purpose, password_name(&b->co), false, &b->co_password));
    if (s->options.passwords != NULL) {
        return read_lines(b);
    }
    return password_get(s, b->set.purpose, password_name(&b->set), true, &b->password);
}

static void show(const struct batch *b)
{
    struct cli *s = b->s;
    (void)output_result(
        s, json_pack("{s:i,s:i}", "made", (int)b->made, "there_already", (int)b->existing),
        "made           %u\nthere already  %u\nlabels         %s-1 .. %s-%u\n", b->made,
        b->existing, s->argument[0], s->argument[0], b->count);
}

static enum err make_all(struct batch *b)
{
    TRY(prepare(b));
    b->progress =
        (struct progress){ .s = b->s, .what = "Creating", .unit = "keyrings", .total = b->count };
    (void)progress_show(&b->progress, 0);
    for (b->first = 1; b->first <= b->count; b->first += PART) {
        const unsigned left = b->count - b->first + 1;
        TRY(ask_part(b, (unsigned)minimum(left, PART)));
    }
    progress_end(&b->progress);
    show(b);
    return ERR_OK;
}

enum err cli_keyring_many(struct cli *s)
{
    struct batch *b = calloc(1, sizeof(*b));
    if (b == NULL) {
        return ERR_NOMEM;
    }
    b->s = s;
    const enum err e = make_all(b);
    batch_drop(b);
    return e;
}
