/* SPDX-License-Identifier: Apache-2.0 */
/* The step for clients: registers them or replaces their keys, and writes their directories. */
#include <libgen.h>
#include <unistd.h>

#include "base/crypt/base64.h"
#include "base/crypt/crypt.h"
#include "base/crypt/x509.h"
#include "base/crypt/x509_keyfile.h"
#include "base/shell_word.h"
#include "cli/apply/step.h"
#include "cli/ask.h"
#include "cli/client/register.h"
#include "cli/operations.h"
#include "client/config.h"

#define SPKI_MAX 1024u
#define KEY_FILE_MAX 65536u

bool apply_client_has(const struct declared_client *c, const char *name, char out[CLI_PATH])
{
    return c->directory != NULL && snprintf(out, CLI_PATH, "%s/%s", c->directory, name) > 0 &&
           access(out, F_OK) == 0;
}

static enum err no_password(void *arg, uint8_t *out, size_t capacity, size_t *size)
{
    (void)arg;
    bytes_wipe(out, capacity);
    *size = 0;
    return ERR_PIN_INCORRECT;
}

static enum err spki_of(const struct keyfile_public *key, struct buf *out)
{
    BUF_SCOPED pem = { 0 };
    TRY(x509_keyfile_public_pem(key, &pem));
    TRY(buf_append(&pem, bytes_of("", 1), KEY_FILE_MAX));
    for (char *rest = (char *)pem.data; rest != NULL;) {
        const char *line = strsep(&rest, "\n");
        if (line[0] != '-' && line[0] != '\0') {
            TRY(base64_to(line, strlen(line), out, SPKI_MAX));
        }
    }
    return ERR_OK;
}

enum err apply_public_key(struct cli *s, const char *path, struct buf *spki)
{
    BUF_SCOPED content = { 0 };
    KEYFILE_SCOPED f = { .count = 0 };
    TRY(cli_file_read(s, path, KEY_FILE_MAX, &content));
    if (x509_keyfile_read(buf_bytes(&content), no_password, NULL, &f) != ERR_OK || f.count != 1 ||
        f.item[0].kind == KEYFILE_PRIVATE || spki_of(&f.item[0].pub, spki) != ERR_OK) {
        return cli_error(s, ERR_CONFIG,
                         "%s is not one public key; use client.spki from 'ringkeep client init', "
                         "or a PEM file",
                         path);
    }
    return ERR_OK;
}

/* Leaves `spki` empty if the key is yet to be generated. */
static enum err read_key(struct cli *s, const struct declared_client *c, struct buf *spki)
{
    char path[CLI_PATH];
    uint8_t hash[X509_SPKI_HASH];
    TRY(crypt_init());
    if (c->public_key != NULL) {
        return apply_public_key(s, c->public_key, spki);
    }
    if (apply_client_has(c, "client.key", path) && x509_key_spki(path, spki, hash) != ERR_OK) {
        return cli_error(
            s, ERR_CONFIG,
            "cannot read %s as a PEM key; repair it, or declare the client's public_key", path);
    }
    return ERR_OK;
}

/* Registering overwrites the directory's certificates, which must not be another cluster's. */
static enum err check_directory(struct apply *a, const struct declared_client *c)
{
    char path[CLI_PATH], why[512], id[2 * ID_SIZE + 1];
    struct client_config config;
    if (a->serving == NULL || !apply_client_has(c, "ringkeep.conf", path)) {
        (void)snprintf(path, sizeof path, "%s", c->directory);
        const char *nearest;
        if (access(path, F_OK) == 0) {
            nearest = path;
        } else {
            nearest = dirname(path);
        }
        REQUIRE(access(nearest, W_OK | X_OK) == 0,
                cli_error(a->s, ERR_CONFIG,
                          "cannot write the files of client %s; create the directory %s, and "
                          "make it writable",
                          c->name, nearest));
        return ERR_OK;
    }
    char where[CLIENT_PATH];
    if (client_config_find(path, where, why, sizeof why) != ERR_OK ||
        client_config_read(where, 0, &config, why, sizeof why) != ERR_OK) {
        return cli_error(a->s, ERR_CONFIG, "%s", why);
    }
    REQUIRE(format_is(a->status[a->serving - a->d->members], "cluster_id",
                      hex_from(bytes_of(config.cluster_id, ID_SIZE), id)),
            cli_error(a->s, apply_obstacle(a),
                      "%s belongs to another cluster; give client %s another directory", path,
                      c->name));
    return ERR_OK;
}

static bool has_files(const struct declared_client *c)
{
    char path[CLI_PATH];
    return c->directory == NULL ||
           (apply_client_has(c, "ringkeep.conf", path) && apply_client_has(c, "client.crt", path) &&
            apply_client_has(c, "ca.crt", path) && apply_client_has(c, "login.state", path));
}

static bool is_revoked(const json_t *row)
{
    return state_client_of(format_field(row, "state")) == STATE_CLIENT_REVOKED;
}

/* A person may use a revoked client's name again. A file may not, because that would undo the
 * revocation unattended. A live client takes precedence over its replaced keys. */
static const json_t *find_name(const struct apply *a, const json_t *list, const char *name)
{
    const json_t *rows = json_object_get(list, "rows"), *revoked = NULL;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (!format_is(row, "name", name)) {
            continue;
        }
        if (!is_revoked(row)) {
            return row;
        }
        revoked = row;
    }
    return a->attended ? NULL : revoked;
}

/* `own` is the row with the client's key, if there is one. */
static enum err check_registration(struct apply *a,
                                   const struct declared_client *c,
                                   const json_t *list,
                                   const json_t *own)
{
    if (own != NULL && !format_is(own, "name", c->name)) {
        return cli_error(a->s, apply_obstacle(a),
                         "client %s has the key of client %s; give it its own", c->name,
                         format_field(own, "name"));
    }
    const json_t *row = own;
    if (own == NULL) {
        row = find_name(a, list, c->name);
    }
    if (is_revoked(row)) {
        return cli_error(
            a->s, ERR_REFUSED,
            a->attended
                ? "the key of client %s was revoked; use a new directory and key"
                : "client %s was revoked; remove its section, or give it a new name and key",
            c->name);
    }
    REQUIRE(row == own || (c->replace_key != NULL && strcmp(c->replace_key, "yes") == 0),
            cli_error(a->s, ERR_EXISTS,
                      "client %s is registered with another key; put that key back, or "
                      "give the new one another name; for a lost key, run 'ringkeep app replace'",
                      c->name));
    return ERR_OK;
}

static enum err send_registration(struct step *x)
{
    REPLY_SCOPED r = { 0 };
    return operation_register(&x->cli, x->arg, &r);
}

/* -- a new key for a registered name -- */

/* Returns a declared keyring with a password among the rows of `client keyrings`, or NULL. */
static const struct declared_keyring *find_assigned(const struct declaration *d, const json_t *list)
{
    for (size_t i = 0; i < d->keyring_count; i++) {
        const struct declared_keyring *k = &d->keyrings[i];
        if (k->pin_file != NULL && step_row(list, "label", k->label) != NULL) {
            return k;
        }
    }
    return NULL;
}

static enum err send_replacement(struct step *x)
{
    REPLY_SCOPED r = { 0 };
    BUF_SCOPED generated = { 0 };
    const struct client_registration *c = x->arg;
    struct cli_ask ask = x->ask;
    struct bytes spki = c->spki;
    if (c->generates) {
        TRY(client_setup_key(&x->cli, c->directory, c->name, &generated));
        spki = buf_bytes(&generated);
    }
    ask_data(&ask, "spki", spki);
    TRY(admin_command_ask(&x->cli, &ask, &r));
    x->a->s->problem = x->a->s->problem || x->cli.problem;
    if (c->directory != NULL) {
        TRY(client_setup_directory(&x->cli, c->directory, &r));
    }
    return ERR_OK;
}

/* A replacement ends the role's old password, which other applications may still use. */
static enum err check_no_rotation(struct apply *a, const char *client, const char *keyring)
{
    json_auto_t *passwords = NULL;
    TRY(step_read(a, a->serving, "app passwords", keyring, &passwords));
    if (strstr(format_field(passwords, "old_password"), role_name(ROLE_KRCO)) != NULL) {
        return cli_error(
            a->s, ERR_REFUSED,
            "replacing the key of client %s would end the KRCO's old password; first run "
            "'ringkeep app rotate %s --keyring %s --role krco --end-old --officer-file FILE'",
            client, SHELL_WORD(client, "NAME"), SHELL_WORD(keyring, "KEYRING"));
    }
    return ERR_OK;
}

/* `app replace` moves the name, keyrings and slots to the new key atomically. It also sets a
 * password, so it is given the KRCO's present one as the new one. */
static enum err replace_key(struct apply *a, struct client_registration *c)
{
    json_auto_t *assigned = NULL;
    json_auto_t *roles = NULL;
    struct step x;
    uint8_t id[ID_SIZE];
    TRY(apply_list(a, "client keyrings", c->name, &assigned));
    const struct declared_keyring *k = find_assigned(a->d, assigned);
    REQUIRE(k != NULL,
            cli_error(a->s, ERR_CONFIG,
                      "replacing the key of client %s needs the password of a keyring that it "
                      "already has; declare one with its pin_file, or give the client another name",
                      c->name));
    const char *keyring = format_field(step_row(assigned, "label", k->label), "keyring");
    TRY(hex_to(keyring, id, sizeof id));
    TRY(step_read(a, a->serving, "keyring roles", keyring, &roles));
    TRY(step_check_attempts(a, roles, "krco", k->label));
    TRY(check_no_rotation(a, c->name, keyring));
    step_begin(&x, a, a->serving, "app replace", c->name, NULL);
    step_password(&x, "password", k->pin_file);
    step_password(&x, "new", k->pin_file);
    ask_text(&x.ask, "keyring", keyring);
    ask_text(&x.ask, "role", "krco");
    x.ask.keyring_id = id;
    x.ask.set_role = ROLE_KRCO;
    x.run = send_replacement;
    x.arg = c;
    TRY(step_take(&x, "%s", c->name));
    if (!a->planning || a->s->options.dry_run) {
        cli_note(a->s,
                 "this ends the KRCO's logins to keyring %s, and changes no password; after a "
                 "theft, also run 'ringkeep app replace'",
                 k->label);
    }
    return ERR_OK;
}

/* -- the sequence -- */

static enum err register_client(struct apply *a, const struct declared_client *c, json_t *list)
{
    BUF_SCOPED spki = { 0 };
    struct step x;
    uint8_t hash[X509_SPKI_HASH];
    char id[2 * X509_SPKI_HASH + 1];
    TRY(read_key(a->s, c, &spki));
    x509_spki_hash(buf_bytes(&spki), hash);
    const json_t *own = step_row(list, "client", hex_from(bytes_of(hash, sizeof hash), id));
    TRY(check_registration(a, c, list, own));
    if (c->directory != NULL) {
        TRY(check_directory(a, c));
    }
    if (own != NULL && has_files(c)) {
        return ERR_OK;
    }
    const bool replaces = own == NULL && find_name(a, list, c->name) != NULL;
    if (spki.size > 0) { /* so that a later client with the same key is noticed */
        (void)json_array_append_new(json_object_get(list, "rows"),
                                    json_pack("{ss,ss}", "client", id, "name", c->name));
    }
    struct client_registration registration = { .name = c->name,
                                                .generates = c->public_key == NULL,
                                                .spki = buf_bytes(&spki),
                                                .directory = c->directory };
    if (replaces) {
        return replace_key(a, &registration);
    }
    step_begin(&x, a, a->serving, "client register", c->name, NULL);
    x.run = send_registration;
    x.arg = &registration;
    return step_take(&x, "%s", c->name);
}

enum err apply_clients(struct apply *a)
{
    json_auto_t *list = json_object();
    if (a->d->client_count != 0) {
        TRY(apply_list(a, "client list", NULL, &list));
    }
    if (json_object_get(list, "rows") == NULL) {
        (void)json_object_set_new(list, "rows", json_array());
    }
    for (size_t i = 0; i < a->d->client_count; i++) {
        TRY(register_client(a, &a->d->clients[i], list));
    }
    return ERR_OK;
}

void apply_client_slots(struct apply *a)
{
    for (size_t i = 0; i < a->d->client_count; i++) {
        if (a->d->clients[i].directory != NULL) {
            struct step x;
            step_begin(&x, a, a->serving, "client show", NULL, NULL);
            client_setup_slots(&x.cli, a->d->clients[i].directory);
        }
    }
}
