/* SPDX-License-Identifier: Apache-2.0 */
/* `keyring request`, `export` and `import` migrate a keyring to another cluster. The officers
 * compare the cores' fingerprints with each other, and what they confirm here is passed to the core
 * as proof. */
#include <bsd/readpassphrase.h>
#include <string.h>
#include <strings.h>

#include "proto/wire.h"
#include "proto/backup/migration.h"

#include <admin.pb-c.h>

#include "cli/backup/backup.h"
#include "cli/format.h"

/* -- confirming the other cluster's core -- */

/* Authenticates the other cluster's core by its pin, by --core, or by asking the user. `what` is
 * "goes to" or "comes from", for the prompt. */
static enum err confirm(struct cli *s,
                        const char *what,
                        const char *cluster,
                        const uint8_t core_id[ID_SIZE],
                        const uint8_t id_pub[32])
{
    char shown[FINGERPRINT_TEXT], prompt[FINGERPRINT_TEXT + 256], answer[16] = "";
    uint8_t known[32];
    format_fingerprint(id_pub, shown);
    if (known_cores_has(s, core_id, known)) {
        REQUIRE(memcmp(known, id_pub, 32) == 0,
                cli_error(s, ERR_IDENTITY,
                          "the other cluster's core is NOT the one "
                          "pinned under this id; nothing was done"));
        return ERR_OK;
    }
    if (s->options.core != NULL) {
        REQUIRE(fingerprint_matches(s->options.core, shown),
                cli_error(s, ERR_IDENTITY,
                          "the other cluster's core is %s, which does not match --core; "
                          "nothing was done",
                          shown));
        return ERR_OK;
    }
    (void)snprintf(prompt, sizeof(prompt),
                   "The keyring %s cluster %s, core\n"
                   "  %s\n"
                   "Confirm this fingerprint with that cluster's operator over a trusted channel. "
                   "Does it match? [yes/no]: ",
                   what, cluster, shown);
    if (readpassphrase(prompt, answer, sizeof(answer), RPP_ECHO_ON | RPP_REQUIRE_TTY) == NULL) {
        return cli_error(s, ERR_USAGE,
                         "no terminal for confirmation: give --core WORDS, the fingerprint from "
                         "the other cluster's operator");
    }
    REQUIRE(strcasecmp(answer, "yes") == 0,
            cli_error(s, ERR_REFUSED, "canceled; nothing was done"));
    return ERR_OK;
}

/* Adds the CO's password, and a proof that binds this login to the confirmed data, so that a daemon
 * cannot substitute other data. */
static enum err authorize(struct cli *s,
                          struct cli_request *l,
                          struct bytes confirmed,
                          uint8_t proof[MIGRATION_PROOF])
{
    PASSWORD_SCOPED co = { .size = 0 };
    TRY(password_get(s, "co", "CO password", false, &co));
    TRY(cli_request_seal(s, l, "co", 4, false, &co));
    if (migration_proof(l->ts, confirmed, proof) != ERR_OK) {
        return cli_error(s, ERR_CRYPTO, "cannot initialize OpenSSL");
    }
    cli_request_data(l, "proof", bytes_of(proof, MIGRATION_PROOF));
    return ERR_OK;
}

/* -- request ------------------------------------------------------------------------------ */

enum err cli_keyring_request(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    struct cli_request l;
    struct cli_fields a;
    struct migration_request q;
    char core[FINGERPRINT_TEXT];
    if (s->options.out == NULL) {
        return cli_error(s, ERR_USAGE, "give an output file for the request: --out FILE");
    }
    TRY(cli_request_begin(s, &l, "keyring request"));
    TRY(admin_socket_ask(s, &l.m, &r));
    const Ringkeep__AdminField *f = admin_socket_field(&r, "request");
    if (f == NULL || migration_request_read(wire_bytes(f->data), &q) != ERR_OK) {
        return cli_error(s, ERR_PROTOCOL, "the member returned a malformed request");
    }
    TRY(cli_file_write(s, s->options.out, wire_bytes(f->data), 0644, false));
    format_fingerprint(q.id_pub, core);
    cli_fields_begin(&a);
    cli_fields_text(&a, "request", s->options.out);
    cli_fields_text(&a, "core", core);
    cli_fields_number(&a, "until", q.until);
    cli_fields_text(
        &a, "next",
        "send the file to the other cluster, and give its CO this fingerprint over a trusted "
        "channel; there, run 'ringkeep keyring export KEYRING --to FILE --out FILE'");
    return cli_fields_show(s, &a);
}

/* -- export ------------------------------------------------------------------------------- */

static enum err read_request(struct cli *s, struct buf *file, struct migration_request *q)
{
    if (s->options.to == NULL || s->options.out == NULL) {
        return cli_error(
            s, ERR_USAGE,
            "give the other cluster's request and an output file: --to FILE --out FILE");
    }
    TRY(cli_file_read(s, s->options.to, (size_t)LIMIT_TEMPLATE, file));
    enum err e = ERR_CRYPTO;
    if (crypt_init() == ERR_OK) {
        e = migration_request_read(buf_bytes(file), q);
    }
    REQUIRE(e == ERR_OK,
            cli_error(s, ERR_DATA_INVALID, "%s: %s", s->options.to,
                      e == ERR_BAD_TAG ? "it was modified after it was created"
                      : e == ERR_UNSUPPORTED
                          ? "it comes from a newer release: use that release's ringkeep"
                          : "it is not a request from 'ringkeep keyring request'"));
    return e;
}

static enum err export_keyring(struct cli *s,
                               struct cli_request *l,
                               const struct migration_request *q,
                               int fd)
{
    REPLY_SCOPED r = { 0 };
    struct cli_fields a;
    CHALLENGE_SCOPED own = { 0 };
    char path[BACKUP_OUT] = "", core[FINGERPRINT_TEXT], fingerprint[FINGERPRINT_TEXT];
    TRY(challenge_get(s, &own));
    format_fingerprint(own.core.id_pub, fingerprint);
    TRY(admin_socket_ask_at(s, fd, &l->m, &r));
    output_notices(s, &r);
    TRY(backup_follow(s, fd, &r));
    TRY(backup_move_to_output(s, fd, admin_socket_text(&r, "backup"), path));
    if (path[0] == '\0') {
        (void)fprintf(s->err, "fingerprint  %s\n", fingerprint);
        return ERR_OK;
    }
    format_fingerprint(q->id_pub, core);
    cli_fields_begin(&a);
    cli_fields_text(&a, "keyring", s->argument[0]);
    cli_fields_text(&a, "file", path);
    cli_fields_text(&a, "cluster", q->label);
    cli_fields_text(&a, "core", core);
    cli_fields_text(&a, "fingerprint", fingerprint);
    cli_fields_text(&a, "next",
                    "give the other cluster's CO this fingerprint; there, on the member that "
                    "created the request, run 'ringkeep keyring import FILE'");
    return cli_fields_show(s, &a);
}

enum err cli_keyring_export(struct cli *s)
{
    BUF_SCOPED file = { 0 };
    struct migration_request q;
    struct cli_request l;
    struct admin_relay listener;
    uint8_t proof[MIGRATION_PROOF];
    TRY(read_request(s, &file, &q));
    TRY(confirm(s, "goes to", q.label, q.core_id, q.id_pub));
    TRY(cli_request_begin(s, &l, "keyring export"));
    TRY(authorize(s, &l, buf_bytes(&file), proof));
    cli_request_text(&l, "keyring", s->argument[0]);
    cli_request_data(&l, "to", buf_bytes(&file));
    TRY(admin_socket_hold(s, &listener));
    const enum err e = export_keyring(s, &l, &q, listener.fd);
    admin_relay_close(&listener);
    return e;
}

/* -- import ------------------------------------------------------------------------------- */

/* Imports the keyring. The file is uploaded before the password is sealed, because a challenge
 * expires after a minute. */
static enum err import_keyring(struct cli *s,
                               const struct backup_input *in,
                               const struct backup_file_info *b,
                               int fd)
{
    REPLY_SCOPED r = { 0 };
    struct cli_fields a;
    struct cli_request l;
    uint8_t proof[MIGRATION_PROOF];
    TRY(backup_send(s, in, fd));
    TRY(cli_request_begin(s, &l, "keyring import"));
    TRY(authorize(s, &l, bytes_of(b->last, BACKUP_END), proof));
    cli_request_text(&l, "label", s->options.label);
    TRY(admin_socket_ask_at(s, fd, &l.m, &r));
    TRY(backup_follow(s, fd, &r));
    cli_fields_begin(&a);
    cli_fields_text(&a, "cluster", b->head.label);
    cli_fields_number(&a, "objects", b->end.objects);
    cli_fields_text(&a, "result", admin_socket_text(&r, "text"));
    return cli_fields_show(s, &a);
}

enum err cli_keyring_import(struct cli *s)
{
    BACKUP_INPUT_SCOPED in = { .fd = -1 };
    struct backup_file_info b;
    struct admin_relay listener;
    if (s->confined) {
        return cli_error(s, ERR_USAGE,
                         "this command uses a local file: run 'ringkeep --member HOST keyring "
                         "import' on your own machine");
    }
    TRY(backup_input_open(s, s->argument[0], &in));
    TRY(backup_inspect_migration(s, &in, &b));
    TRY(confirm(s, "comes from", b.head.label, b.head.core_id, b.head.id_pub));
    TRY(admin_socket_hold(s, &listener));
    const enum err e = import_keyring(s, &in, &b, listener.fd);
    admin_relay_close(&listener);
    return e;
}
