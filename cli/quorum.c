/* SPDX-License-Identifier: Apache-2.0 */
/* Gives a command a random credential in place of a password, and waits until the key holders have
 * answered the requests that the core opens for it. */
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "cli/quorum.h"
#include "client/base/limits.h"

#define ID_TEXT (2 * ID_SIZE + 1)

static struct {
    struct secret credential; /* empty until the command needs one */
    char prefix[2 * PED_ID_PREFIX + 1];
    unsigned rounds;
} requester;

/* -- options -- */

/* Returns what follows ROLE in "ROLE" or "ROLE=FILE", or NULL if ROLE is not `purpose`. */
static const char *match(const char *option, const char *purpose)
{
    if (strcmp(purpose, "secret") == 0) {
        purpose = "domain";
    }
    if (strncmp(option, "hsm-so", 6) == 0) {
        option += 4;
    }
    const size_t size = strcspn(option, "=");
    if (size == strlen(purpose) && strncmp(option, purpose, size) == 0) {
        return option + size;
    }
    return NULL;
}

static const char *find_option(const struct cli *s, const char *purpose)
{
    const char *rest = NULL;
    for (size_t i = 0; i < s->options.ped_count && rest == NULL; i++) {
        rest = match(s->options.ped[i], purpose);
    }
    return rest;
}

enum err ped_check_options(struct cli *s)
{
    for (size_t i = 0; i < s->options.ped_count; i++) {
        const char *o = s->options.ped[i], *domain = match(o, "domain");
        const bool drills = strcmp(o, "krco") == 0 && strcmp(s->command->name, "backup drill") == 0;
        if (!drills && match(o, "so") == NULL && match(o, "auditor") == NULL &&
            match(o, "po") == NULL && match(o, "co") == NULL &&
            (domain == NULL || domain[0] != '=')) {
            return cli_error(s, ERR_USAGE,
                             "--ped takes so, auditor, po, co or domain=FILE; for a keyring's "
                             "role, run ringkeep ped login first");
        }
        if (s->options.count != NULL) {
            return cli_error(s, ERR_USAGE,
                             "a quorum allows one keyring at a time: for --count, use a token from "
                             "ringkeep co delegate");
        }
    }
    return ERR_OK;
}

bool ped_replaces(const struct cli *s, const char *purpose)
{
    return find_option(s, purpose) != NULL;
}

/* -- the credential -- */

static enum err load_credential(struct cli *s, struct ped_credential *c)
{
    const char *path = s->options.ped_credential;
    PASSWORD_SCOPED text = { .size = PED_CREDENTIAL_TEXT };
    if (path != NULL && access(path, F_OK) == 0) {
        TRY(password_read_file(s, path, &text));
        REQUIRE(ped_credential_parse(bytes_of(text.data, text.size), c),
                cli_error(s, ERR_USAGE, "%s is not a quorum credential: name a new file", path));
        return ERR_OK;
    }
    if (path == NULL && s->seals) {
        return cli_error(s, ERR_USAGE,
                         "a REST request must be sent again once its quorum is complete: add "
                         "--ped-credential FILE both times");
    }
    TRY(crypt_random(c->secret, sizeof c->secret));
    ped_credential_text(c, (char *)text.data);
    if (path == NULL) {
        return ERR_OK;
    }
    return cli_file_write(s, path, bytes_of(text.data, text.size), 0600, false);
}

enum err ped_credential_for(struct cli *s, const struct ped_quorum *q, struct cli_password *out)
{
    PED_CREDENTIAL_SCOPED c = { 0 };
    uint8_t prefix[PED_ID_PREFIX];
    if (requester.credential.size == 0) {
        TRY(crypt_init());
        TRY(load_credential(s, &c));
        TRY(secret_copy(&requester.credential, bytes_of(&c, sizeof c)));
        ped_credential_prefix(&c, prefix);
        (void)hex_from(bytes_of(prefix, sizeof prefix), requester.prefix);
        if (s->seals) {
            (void)fprintf(s->err, "Your request's ID begins with %s.\n", requester.prefix);
        }
    }
    memcpy(&c, requester.credential.data, sizeof c);
    if (q != NULL) {
        ped_credential_bind(&c, q);
    }
    ped_credential_text(&c, (char *)out->data);
    out->size = PED_CREDENTIAL_TEXT;
    return ERR_OK;
}

enum err ped_replacement(struct cli *s,
                         const char *purpose,
                         struct cli_password *out,
                         uint8_t *owner_id)
{
    const char *rest = find_option(s, purpose);
    BUF_SCOPED encoded = { 0 };
    REPLY_SCOPED r = { 0 };
    struct ped_quorum q;
    if (rest == NULL || rest[0] != '=') {
        return ped_credential_for(s, NULL, out);
    }
    TRY(ped_read_file(s, rest + 1, PED_KIND_QUORUM, &encoded));
    if (ped_quorum_decode(buf_bytes(&encoded), &q) != ERR_OK ||
        (q.role == PED_DOMAIN) != (match("domain", purpose) != NULL)) {
        return cli_error(
            s, ERR_USAGE,
            "%s is not this role's quorum file: give the one that ringkeep ped enroll wrote for it",
            rest + 1);
    }
    const struct cli_ask ask = { .command = command_admin("ped load"),
                                 .extra = { { "quorum", buf_bytes(&encoded), NULL } },
                                 .extra_count = 1 };
    TRY(ped_query(s, &ask, &r));
    if (owner_id != NULL) {
        memcpy(owner_id, q.owner_id, ID_SIZE);
    }
    return ped_credential_for(s, &q, out);
}

/* -- waiting -- */

struct tally {
    char id[ID_TEXT];
    uint64_t presented, need;
};

/* Parses a `ped list` row. Returns true if the request's id has this credential's prefix. */
static bool read_row(const Ringkeep__AdminRow *row, struct tally *out)
{
    uint8_t id[ID_SIZE];
    *out = (struct tally){ .need = 0 };
    for (size_t i = 0; i < row->n_fields; i++) {
        const Ringkeep__AdminField *f = row->fields[i];
        if (strcmp(f->name, "request") == 0 && f->text != NULL &&
            hex_to(f->text, id, sizeof id) == ERR_OK) {
            (void)hex_from(bytes_of(id, sizeof id), out->id);
        }
        if (strcmp(f->name, "presented") == 0) {
            out->presented = f->number;
        }
        if (strcmp(f->name, "need") == 0) {
            out->need = f->number;
        }
    }
    return strncmp(out->id, requester.prefix, sizeof requester.prefix - 1) == 0;
}

static enum err list(struct cli *s, struct cli_reply *r)
{
    const struct cli_ask ask = { .command = command_admin("ped list") };
    return ped_query(s, &ask, r);
}

/* Updates the share counts in *p. If p has no id, finds this credential's incomplete request. */
static enum err refresh(struct cli *s, struct tally *p)
{
    REPLY_SCOPED r = { 0 };
    TRY(list(s, &r));
    for (size_t i = 0; i < r.reply->n_rows; i++) {
        struct tally row;
        if (read_row(r.reply->rows[i], &row) &&
            (p->id[0] == '\0' ? row.presented < row.need : strcmp(row.id, p->id) == 0)) {
            *p = row;
            return ERR_OK;
        }
    }
    REQUIRE(p->id[0] == '\0', cli_error(s, ERR_PED_EXPIRED,
                                        "request %s expired or was closed with %u of %u shares; "
                                        "nothing was changed: run the command again",
                                        p->id, (unsigned)p->presented, (unsigned)p->need));
    return ERR_OK;
}

static enum err await(struct cli *s)
{
    struct tally p = { .need = 0 };
    unsigned pause_ms = 50, waited_ms = 0;
    TRY(refresh(s, &p));
    if (p.id[0] == '\0') {
        return ERR_OK;
    }
    (void)fprintf(s->err,
                  "Ask %u of the key holders to run this at the same member within %u minutes:\n  "
                  "ringkeep ped present %s --holder-key FILE\n",
                  (unsigned)p.need, LIMIT_PED_REQUEST_S / 60, p.id);
    (void)fflush(s->err);
    if (s->options.ped_credential != NULL) {
        requester.rounds = LIMIT_PED_ROUNDS;
        return cli_error(s, ERR_PED_PENDING,
                         "request %s has %u of %u shares: repeat this command when it is complete",
                         p.id, (unsigned)p.presented, (unsigned)p.need);
    }
    while (p.presented < p.need && waited_ms < 2000u * LIMIT_PED_REQUEST_S) {
        const uint64_t before = p.presented;
        (void)poll(NULL, 0, (int)pause_ms);
        waited_ms += pause_ms;
        if (pause_ms < LIMIT_PED_POLL_MS) {
            pause_ms += 50;
        }
        TRY(refresh(s, &p));
        if (p.presented != before) {
            (void)fprintf(s->err, "%u of %u shares\n", (unsigned)p.presented, (unsigned)p.need);
        }
    }
    REQUIRE(p.presented >= p.need, ERR_PED_EXPIRED);
    return ERR_OK;
}

bool ped_expects(enum err e)
{
    return e == ERR_PED_PENDING && requester.credential.size > 0 &&
           requester.rounds < LIMIT_PED_ROUNDS;
}

bool ped_repeats(struct cli *s, enum err *e)
{
    if (!ped_expects(*e)) {
        return false;
    }
    requester.rounds++;
    *e = await(s);
    return *e == ERR_OK;
}

/* Requests of a --ped-credential file stay open until the command succeeds. Errors in closing are
 * ignored, because a request expires anyway. */
void ped_finish(struct cli *s, enum err e)
{
    REPLY_SCOPED r = { 0 };
    struct admin_link link = cli_link(s);
    const bool closes =
        requester.credential.size > 0 &&
        (s->options.ped_credential == NULL || (e == ERR_OK && !command_is(s->command, "seal")));
    size_t rows = 0;
    if (closes && admin_query(&link, "ped list", NULL, &r) == ERR_OK) {
        rows = r.reply->n_rows;
    }
    for (size_t i = 0; i < rows; i++) {
        REPLY_SCOPED closed = { 0 };
        struct tally p;
        if (read_row(r.reply->rows[i], &p) &&
            admin_query(&link, "ped cancel", p.id, &closed) != ERR_OK) {
            break;
        }
    }
    secret_drop(&requester.credential);
    requester.rounds = 0;
}
