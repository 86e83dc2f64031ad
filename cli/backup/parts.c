/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers for the backup commands: builds requests and replies, and inspects, uploads and opens
 * backup files. */
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "base/crypt/crypt.h"
#include "proto/state.h"
#include "proto/wire.h"

#include <admin.pb-c.h>

#include "cli/backup/backup.h"
#include "cli/ped/ped.h"
#include "cli/progress.h"
#include "proto/role.h"

#define POLL_MS 100

/* -- building a request -- */

enum err cli_request_begin(struct cli *s, struct cli_request *l, const char *command)
{
    memset(l, 0, sizeof(*l));
    ringkeep__admin_request__init(&l->m);
    l->m.command = wire_text(command);
    l->m.arguments = l->arguments;
    l->m.envelopes = l->envelopes;
    const bool works = crypt_init() == ERR_OK && crypt_random(l->ts, sizeof(l->ts)) == ERR_OK;
    REQUIRE(works, cli_error(s, ERR_CRYPTO, "cannot initialize OpenSSL"));
    return ERR_OK;
}

static Ringkeep__AdminArgument *add(struct cli_request *l, const char *name)
{
    Ringkeep__AdminArgument *a = &l->argument[l->m.n_arguments];
    ringkeep__admin_argument__init(a);
    a->name = wire_text(name);
    l->arguments[l->m.n_arguments++] = a;
    return a;
}

void cli_request_text(struct cli_request *l, const char *name, const char *text)
{
    if (text != NULL) {
        add(l, name)->text = wire_text(text);
    }
}

void cli_request_data(struct cli_request *l, const char *name, struct bytes data)
{
    Ringkeep__AdminArgument *a = add(l, name);
    a->has_data = 1;
    a->data = wire_array(data.data, data.size);
}

enum err cli_request_seal(struct cli *s,
                          struct cli_request *l,
                          const char *purpose,
                          unsigned role,
                          bool set,
                          const struct cli_password *p)
{
    CHALLENGE_SCOPED c = { 0 };
    PASSWORD_SCOPED none = { .size = 0 };
    const struct answer_login login = { .purpose = purpose, .role = role, .set = set };
    const size_t i = l->m.n_envelopes;
    Ringkeep__AdminEnvelope *e = &l->envelope[i];
    if (challenge_delegation(&login, p, l->sealed[i], l->ts)) {
        ringkeep__admin_envelope__init(e);
        e->purpose = wire_text(purpose);
        e->envelope = wire_array(l->sealed[i], DELEGATION_SIZE);
        l->envelopes[l->m.n_envelopes++] = e;
        return ERR_OK;
    }
    TRY(challenge_get(s, &c));
    if (!l->new_core) {
        TRY(known_cores_check(s, &c.core));
    }
    TRY(challenge_seal(s, &c, &login, p, &none, l->ts, l->keyring_id, l->sealed[i]));
    memcpy(l->challenge[i], c.challenge, ID_SIZE);
    ringkeep__admin_envelope__init(e);
    e->purpose = wire_text(purpose);
    e->challenge = wire_array(l->challenge[i], ID_SIZE);
    e->envelope = wire_array(l->sealed[i], c.envelope_size);
    l->envelopes[l->m.n_envelopes++] = e;
    return ERR_OK;
}

/* -- replies built by the CLI -- */

void cli_fields_begin(struct cli_fields *a)
{
    memset(a, 0, sizeof(*a));
    ringkeep__admin_reply__init(&a->reply);
    a->reply.fields = a->fields;
}

static Ringkeep__AdminField *add_field(struct cli_fields *a, const char *name)
{
    Ringkeep__AdminField *f = &a->field[a->reply.n_fields];
    ringkeep__admin_field__init(f);
    f->name = wire_text(name);
    a->fields[a->reply.n_fields++] = f;
    return f;
}

void cli_fields_text(struct cli_fields *a, const char *name, const char *text)
{
    add_field(a, name)->text = wire_text(text);
}

void cli_fields_number(struct cli_fields *a, const char *name, uint64_t number)
{
    Ringkeep__AdminField *f = add_field(a, name);
    f->has_number = 1;
    f->number = number;
}

enum err cli_fields_show(struct cli *s, struct cli_fields *a)
{
    const struct cli_reply r = { .reply = &a->reply };
    return output_reply(s, &r);
}

void backup_names_add(struct backup_names *n, const char *name)
{
    char *end = n->text + n->size;
    const size_t left = sizeof n->text - n->size;
    if (n->omitted > 0 || n->size + strlen(name) + 2 > BACKUP_NAMES) {
        (void)snprintf(end, left, " and %u more", ++n->omitted);
    } else {
        n->size += (size_t)snprintf(end, left, "%s%s", n->count > 0 ? ", " : "", name);
        output_clean(end);
    }
    n->count++;
}

void backup_names_show(struct cli_fields *a, const char *field, const struct backup_names *n)
{
    if (n->count > 0) {
        cli_fields_text(a, field, n->text);
    }
}

/* -- waiting for a job -- */

enum err backup_follow(struct cli *s, int fd, struct cli_reply *r)
{
    struct cli_request l;
    PROGRESS_SCOPED progress = { .s = s, .what = s->command->name, .unit = "rows" };
    char id[64];
    (void)snprintf(id, sizeof(id), "%s", admin_socket_text(r, "job_id"));
    TRY(cli_request_begin(s, &l, "backup progress"));
    cli_request_text(&l, "job_id", id);
    for (;;) {
        TRY(admin_socket_ask_at(s, fd, &l.m, r));
        const bool over = state_job_of(admin_socket_text(r, "state")) != STATE_JOB_RUNNING;
        progress.total = admin_socket_number(r, "total");
        (void)progress_show(&progress, admin_socket_number(r, "done"));
        if (over) {
            const enum err e = err_from_wire((unsigned)admin_socket_number(r, "error"));
            if (e == ERR_OK) {
                return e;
            }
            return cli_error(s, e, "%s", admin_socket_text(r, "text"));
        }
        (void)poll(NULL, 0, POLL_MS);
    }
}

/* -- checking and uploading a file -- */

static enum err check_at(struct cli *s, int fd, struct backup_file_info *out, const char **why)
{
    PROGRESS_SCOPED progress = { .s = s,
                                 .what = "Checking the file",
                                 .total = progress_file_size(fd) };
    uint64_t done = 0;
    struct backup_reader *file = NULL;
    struct bytes chunk;
    bool last = false;
    enum err e = backup_reader_open(fd, &file, why);
    while (e == ERR_OK) {
        (void)progress_show(&progress, done);
        e = backup_reader_next(file, &chunk, &last, why);
        if (e == ERR_OK) {
            done += chunk.size;
        }
    }
    if (e == ERR_NOTFOUND) {
        out->head = *backup_reader_head(file);
        out->share_manifest = *backup_reader_share_manifest(file);
        out->end = *backup_reader_end(file);
        e = backup_read_end(fd, out->last);
    }
    backup_reader_close(file);
    return e;
}

static enum err inspect_file(struct cli *s,
                             const struct backup_input *in,
                             struct backup_file_info *out)
{
    const char *why = NULL;
    enum err e = ERR_IO;
    if (lseek(in->fd, 0, SEEK_SET) == 0) {
        e = crypt_init();
    }
    if (e == ERR_OK) {
        e = check_at(s, in->fd, out, &why);
    }
    if (e == ERR_IO) {
        why = strerror(errno);
    } else if (why == NULL) {
        why = err_text(e);
    }
    if (e == ERR_OK) {
        return e;
    }
    return cli_error(s, e, "%s: %s", in->name, why);
}

enum err backup_inspect(struct cli *s, const struct backup_input *in, struct backup_file_info *out)
{
    TRY(inspect_file(s, in, out));
    REQUIRE(!out->head.migration,
            cli_error(s, ERR_USAGE,
                      "%s is an exported keyring, not a backup: use ringkeep keyring import",
                      in->name));
    return ERR_OK;
}

enum err backup_inspect_migration(struct cli *s,
                                  const struct backup_input *in,
                                  struct backup_file_info *out)
{
    TRY(inspect_file(s, in, out));
    REQUIRE(out->head.migration,
            cli_error(s, ERR_USAGE,
                      "%s is a backup, not an exported keyring: use ringkeep backup restore",
                      in->name));
    return ERR_OK;
}

enum err backup_send(struct cli *s, const struct backup_input *in, int fd)
{
    static uint8_t chunk[LIMIT_BACKUP_READ];
    PROGRESS_SCOPED progress = { .s = s, .what = "Uploading", .total = progress_file_size(in->fd) };
    uint64_t offset = 0;
    ssize_t n = 0;
    while ((n = pread(in->fd, chunk, sizeof(chunk), (off_t)offset)) > 0) {
        REPLY_SCOPED r = { 0 };
        struct cli_request l;
        char at[24];
        (void)snprintf(at, sizeof(at), "%llu", (unsigned long long)offset);
        TRY(cli_request_begin(s, &l, "backup put"));
        cli_request_text(&l, "offset", at);
        cli_request_data(&l, "data", bytes_of(chunk, (size_t)n));
        TRY(admin_socket_ask_at(s, fd, &l.m, &r));
        offset += (uint64_t)n;
        (void)progress_show(&progress, offset);
    }
    REQUIRE(n == 0, cli_error(s, ERR_IO, "cannot read the backup: %s", strerror(errno)));
    return ERR_OK;
}

/* -- opening a backup in a core -- */

static enum err seal_all(struct cli *s, const struct backup_opening *o, struct cli_request *l)
{
    PASSWORD_SCOPED so = { .size = 0 };
    const struct backup_keyring *k = o->keyring;
    if (o->so == NULL) {
        TRY(admin_command_so_password(s, &so));
    }
    const struct cli_password *password = o->so != NULL ? o->so : &so;
    TRY(cli_request_seal(s, l, "so", 1, false, password));
    TRY(cli_request_seal(s, l, "shares", 0, true, o->shares));
    if (k == NULL) {
        return ERR_OK;
    }
    cli_request_text(l, "keys", k->keys);
    TRY(cli_request_seal(s, l, "co", 4, false, &k->co));
    l->keyring_id = k->id;
    if (k->krco.size > 0) {
        return cli_request_seal(s, l, "password", 6, false, &k->krco);
    }
    return ERR_OK;
}

/* Adds the backup's id to the request. A member holds one upload at a time, and uses the id to
 * detect that another command has replaced this one. */
static void name_upload(const struct backup_input *in, struct backup_head *h, struct cli_request *l)
{
    uint8_t head[BACKUP_HEAD];
    if (pread(in->fd, head, sizeof(head), 0) == (ssize_t)sizeof(head) &&
        backup_head_parse(bytes_of(head, sizeof(head)), h) == ERR_OK) {
        cli_request_data(l, "backup_id", bytes_of(h->backup_id, ID_SIZE));
    }
}

static enum err upload_and_open(struct cli *s,
                                const struct backup_opening *o,
                                char *message,
                                size_t message_size)
{
    REPLY_SCOPED r = { 0 };
    struct cli_request l;
    struct admin_relay listener;
    struct backup_head head;
    TRY(admin_socket_hold(s, &listener));
    enum err e = backup_send(s, o->input, listener.fd);
    if (e == ERR_OK) {
        e = cli_request_begin(s, &l, "backup open");
    }
    l.new_core = o->new_core;
    if (e == ERR_OK) {
        e = seal_all(s, o, &l);
    }
    if (e == ERR_OK) {
        name_upload(o->input, &head, &l);
        cli_request_text(&l, "kind", o->kind);
        cli_request_text(&l, "keyring", s->options.keyring);
        cli_request_text(&l, "label", s->options.label);
        cli_request_text(&l, "with_destroyed", s->options.with_destroyed ? "yes" : NULL);
        cli_request_text(&l, "with_purged", s->options.with_purged ? "yes" : NULL);
        cli_request_text(&l, "drill", o->drill ? "yes" : NULL);
        e = admin_socket_ask_at(s, listener.fd, &l.m, &r);
    }
    if (e == ERR_OK && o->keyring != NULL) {
        (void)snprintf(o->keyring->warning, sizeof(o->keyring->warning), "%s",
                       admin_socket_text(&r, "warning"));
    }
    if (e == ERR_OK) {
        e = backup_follow(s, listener.fd, &r);
    }
    (void)snprintf(message, message_size, "%s", e == ERR_OK ? admin_socket_text(&r, "text") : "");
    admin_relay_close(&listener);
    return e;
}

/* The shares alone restore a cluster, so a wrong CO password would otherwise show only when the
 * member next restarts. It is tried afterwards, so that it never keeps anyone from the keys. */
enum err backup_check_restored_co(struct cli *s, bool strict)
{
    PASSWORD_SCOPED co = { .size = 0 };
    REPLY_SCOPED r = { 0 };
    struct cli_request l;
    struct admin_link link = cli_link(s);
    TRY(password_get(s, "co", "CO password", false, &co));
    TRY(cli_request_begin(s, &l, "cluster authorize"));
    TRY(cli_request_seal(s, &l, "co", ROLE_CO, false, &co));
    const enum err e = admin_link_ask(&link, &l.m, &r);
    REQUIRE(e == ERR_OK,
            cli_error(s, e == ERR_PIN_MUST_CHANGE && !strict ? ERR_OK : e,
                      "the cluster is restored and serves, but it did not accept the CO password: "
                      "%s. Do not restart this member until 'ringkeep cluster unseal' accepts the "
                      "password from the time of the backup. If that is lost and the cluster "
                      "allows resets, replace it with 'ringkeep co reset' and 'ringkeep co "
                      "password'; " BACKUP_CHANGES_UNDONE "; " BACKUP_REVOCATIONS_UNKNOWN,
                      err_text(e)));
    return ERR_OK;
}

enum err backup_open(struct cli *s,
                     const struct backup_opening *o,
                     char *message,
                     size_t message_size)
{
    bool has_co = false;
    if (strcmp(o->kind, "cluster") == 0 && !o->drill && !ped_replaces(s, "co")) {
        TRY(password_is_given(s, "co", &has_co));
    }
    TRY(upload_and_open(s, o, message, message_size));
    if (!has_co) {
        return ERR_OK;
    }
    return backup_check_restored_co(s, false);
}
