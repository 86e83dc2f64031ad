/* SPDX-License-Identifier: Apache-2.0 */
/* Registers a client and writes its directory. The cluster receives the public key and returns the
 * certificate, CA, login key and identities. */
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <jansson.h>

#include "admin.pb-c.h"
#include "base/crypt/x509_chain.h"
#include "base/shell_word.h"
#include "base/syserr.h"
#include "client/base/owned_file.h"
#include "cli/operations.h"
#include "proto/wire.h"
#include "client/config.h"
#include "client/link/memory.h"
#include "client/link/pins.h"
#include "client/link/slots.h"
#include "cli/client/register.h"
#include "cli/client/stc.h"
#include "proto/answer_json.h"
#include "proto/suite.h"

#define SPKI_LIMIT 1024u

static enum err write_certificate(struct cli *s,
                                  const struct cli_reply *r,
                                  const char *field,
                                  const char *path)
{
    const Ringkeep__AdminField *f = admin_socket_field(r, field);
    if (f == NULL || !f->has_data || f->data.len == 0) {
        return admin_socket_lacks(s, field);
    }
    const enum err e = owned_file_certificate(path, wire_bytes(f->data));
    if (e == ERR_OK) {
        return e;
    }
    return cli_error(s, e, "%s: %s", path, syserr_text(e));
}

static enum err write_pins(struct cli *s, const struct cli_challenge *c, const char *path)
{
    struct envelope_pinned pins;
    uint8_t content[CLIENT_PINS_MAX], lk_pub[32];
    struct admin_link link = cli_link(s);
    TRY(cli_report(s, admin_challenge_login_key(&link, c, lk_pub), &link.failure));
    const enum err e =
        client_pins_first(buf_bytes(&c->login_key), buf_bytes(&c->identities), &pins);
    if (e != ERR_OK) {
        return cli_report(s, admin_challenge_too_early(&link), &link.failure);
    }
    /* Pin suite 2 only once it is required, because until then the client's host may lack it. */
    if (suite_offer_level(buf_bytes(&c->suite_offer)) == SUITE_REQUIRED) {
        pins.suite = SUITE_REQUIRED;
    }
    const size_t size = client_pins_encode(&pins, content);
    return client_setup_write(s, path, bytes_of(content, size), 0600);
}

static const char *row_address(const Ringkeep__AdminRow *row)
{
    for (size_t i = 0; i < row->n_fields; i++) {
        const Ringkeep__AdminField *f = row->fields[i];
        if (strcmp(f->name, "address") == 0 && f->text != NULL && strlen(f->text) < LIMIT_ADDRESS &&
            strchr(f->text, ':') != NULL && strpbrk(f->text, "\r\n# ") == NULL) {
            return f->text;
        }
    }
    return NULL;
}

/* Appends a "member =" line for each member in the reply, and collects the addresses. */
static enum err add_members(struct cli *s,
                            const struct cli_reply *r,
                            struct buf *out,
                            struct client_setup_members *members)
{
    for (size_t i = 0; i < r->reply->n_rows && members->count < LIMIT_MEMBERS; i++) {
        const char *address = row_address(r->reply->rows[i]);
        char line[LIMIT_ADDRESS + 16] = "";
        if (address != NULL) {
            (void)snprintf(line, sizeof(line), "member = %s\n", address);
            (void)snprintf(members->address[members->count++], LIMIT_ADDRESS, "%s", address);
        }
        TRY(buf_append(out, bytes_of_text(line), 16384));
    }
    REQUIRE(members->count > 0, cli_error(s, ERR_PROTOCOL,
                                          "the member reports no client address: see [member] "
                                          "client in its ringkeepd.conf"));
    return ERR_OK;
}

/* Returns true if the path `named` refers to the file `name` in the configuration's directory. */
static bool is_beside(const char *config, const char *name, const char *named)
{
    char own[PATH_MAX];
    struct stat a, b;
    const char *slash = strrchr(config, '/');
    (void)snprintf(own, sizeof(own), "%.*s%s", slash == NULL ? 0 : (int)(slash - config) + 1,
                   config, name);
    return strcmp(own, named) == 0 || (stat(own, &a) == 0 && stat(named, &b) == 0 &&
                                       a.st_dev == b.st_dev && a.st_ino == b.st_ino);
}

/* Returns true if the existing configuration names this cluster and the files that the registration
 * writes. Otherwise `why` receives the reason. */
static bool is_of_cluster(const char *path,
                          const uint8_t cluster_id[ID_SIZE],
                          struct client_config *old,
                          char why[512])
{
    char where[CLIENT_PATH];
    enum err e = client_config_find(path, where, why, 512);
    if (e == ERR_OK) {
        e = client_config_read(where, 0, old, why, 512);
    }
    output_clean(why);
    if (e != ERR_OK) {
        return false;
    }
    const bool same = memcmp(old->cluster_id, cluster_id, ID_SIZE) == 0;
    (void)snprintf(why, 512,
                   same ? "it refers to a certificate, key, ca or state in another directory"
                        : "it belongs to another cluster");
    return same && is_beside(path, "client.crt", old->certificate) &&
           is_beside(path, "client.key", old->key) && is_beside(path, "ca.crt", old->ca) &&
           is_beside(path, "login.state", old->state);
}

/* Renames the file to the first free name, since it may contain a user's edits. */
static enum err put_aside(struct cli *s, const char *path, const char *why)
{
    char kept[PATH_MAX + 16];
    struct stat info;
    unsigned number = 0;
    do {
        (void)snprintf(kept, sizeof(kept), "%s.%u", path, ++number);
    } while (lstat(kept, &info) == 0);
    if (rename(path, kept) != 0) {
        return cli_error(s, ERR_IO, "%s: %s", path, strerror(errno));
    }
    cli_remark(s, "the old configuration is kept as %s: %s", kept, why);
    return ERR_OK;
}

enum err client_setup_config(struct cli *s,
                             const char *path,
                             const uint8_t cluster_id[ID_SIZE],
                             struct bytes content,
                             struct client_setup_members *members)
{
    char why[512] = "";
    struct client_config old;
    struct stat info;
    if (lstat(path, &info) == 0) {
        if (is_of_cluster(path, cluster_id, &old, why)) {
            /* Save the current addresses, because all members in the file may have been
             * replaced. */
            client_memory_save(old.members_file, members->address, members->count);
            cli_remark(s, "%s already refers to this cluster and is unchanged", path);
            return ERR_OK;
        }
        TRY(put_aside(s, path, why));
    }
    return client_setup_write(s, path, content, 0644);
}

static enum err write_config(struct cli *s,
                             const struct cli_challenge *c,
                             const struct cli_reply *r,
                             const char *path)
{
    BUF_SCOPED text = { 0 };
    struct client_setup_members members = { .count = 0 };
    char head[CLIENT_CONFIG_HEAD];
    client_config_head(c->cluster_id, s->options.stc, head);
    TRY(buf_append(&text, bytes_of_text(head), 16384));
    TRY(add_members(s, r, &text, &members));
    return client_setup_config(s, path, c->cluster_id, buf_bytes(&text), &members);
}

enum err client_setup_directory(struct cli *s, const char *directory, const struct cli_reply *r)
{
    CHALLENGE_SCOPED c = { 0 };
    char path[PATH_MAX];
    TRY(cli_file_directory(s, directory));
    TRY(challenge_get(s, &c));
    TRY(known_cores_check(s, &c.core)); /* the client's pins will come from this core */
    TRY(client_setup_path(s, directory, "client.crt", path));
    TRY(write_certificate(s, r, "certificate", path));
    TRY(client_setup_path(s, directory, "ca.crt", path));
    TRY(write_certificate(s, r, "ca", path));
    TRY(client_setup_path(s, directory, "login.state", path));
    TRY(write_pins(s, &c, path));
    TRY(client_setup_path(s, directory, "ringkeep.conf", path));
    return write_config(s, &c, r, path);
}

static enum err take_slots(const struct cli_reply *r, struct client_slots *list)
{
    json_auto_t *reply = answer_json("client show", r->reply);
    REQUIRE(reply != NULL, ERR_NOMEM);
    REQUIRE(json_object_get(reply, "as_of") == NULL, ERR_NO_QUORUM);
    const json_t *rows = json_object_get(reply, "rows");
    REQUIRE(json_array_size(rows) <= LIMIT_ASSIGNMENTS_PER_CLIENT, ERR_PROTOCOL);
    for (; list->count < json_array_size(rows); list->count++) {
        struct ringkeep_slot *slot = &list->slot[list->count];
        const char *label = "", *id = "";
        json_int_t number = 0;
        REQUIRE(json_unpack(json_array_get(rows, list->count), "{ss,ss,sI}", "label", &label,
                            "keyring", &id, "slot", &number) == 0,
                ERR_PROTOCOL);
        TRY(hex_to(id, slot->keyring_id, ID_SIZE));
        (void)snprintf(slot->label, sizeof slot->label, "%s", label);
        slot->slot = (uint64_t)number;
    }
    return ERR_OK;
}

/* The file's path does not come from the configuration, whose owner could point it anywhere. */
static enum err write_slots(struct cli *s, const char *directory, struct client_slots *list)
{
    REPLY_SCOPED r = { 0 };
    BUF_SCOPED certificate = { 0 };
    struct client_config config;
    struct admin_link link = cli_link(s);
    uint8_t hash[X509_SPKI_HASH];
    char path[PATH_MAX], where[CLIENT_PATH], why[512], hex[2 * X509_SPKI_HASH + 1];
    REQUIRE(list->slot != NULL, ERR_NOMEM);
    TRY(client_setup_path(s, directory, "ringkeep.conf", path));
    TRY(client_config_find(path, where, why, sizeof why));
    TRY(client_config_read(where, 0, &config, why, sizeof why));
    TRY(client_setup_path(s, directory, "client.crt", path));
    TRY(x509_cert_read(path, &certificate));
    TRY(x509_cert_spki_hash(buf_bytes(&certificate), hash));
    const char *client = hex_from(bytes_of(hash, sizeof hash), hex);
    TRY(admin_query(&link, "client show", client, &r));
    TRY(take_slots(&r, list));
    TRY(client_setup_path(s, directory, "login.state", path));
    return client_slots_write(path, config.cluster_id, hash, list);
}

void client_setup_slots(struct cli *s, const char *directory)
{
    struct client_slots list = { .slot = calloc(LIMIT_ASSIGNMENTS_PER_CLIENT, sizeof(*list.slot)) };
    const enum err e = write_slots(s, directory, &list);
    free(list.slot);
    if (e != ERR_OK) {
        cli_warning(
            s,
            "cannot save the slot list in %s: %s; to save it, run 'ringkeep slots' as that client",
            directory, syserr_text(e));
    }
}

/* Reads a DER SubjectPublicKeyInfo. `named` is either its hex encoding or a file name. */
static enum err read_spki(struct cli *s, const char *named, struct buf *out)
{
    uint8_t *at = NULL;
    const size_t size = strlen(named) / 2;
    if (size >= 59 && size <= SPKI_LIMIT && strlen(named) == 2 * size &&
        strchr(named, '/') == NULL) {
        TRY(buf_reserve(out, size, SPKI_LIMIT, &at));
        if (hex_to(named, at, size) == ERR_OK) {
            out->size = size;
            return ERR_OK;
        }
    }
    return cli_file_read(s, named, SPKI_LIMIT, out);
}

enum err operation_register(struct cli *s, const struct client_registration *c, struct cli_reply *r)
{
    BUF_SCOPED generated = { 0 };
    struct cli_ask ask = { .command = command_admin("client register"),
                           .argument = &c->name,
                           .argument_count = 1,
                           .extra = { { "spki", c->spki, NULL },
                                      { .name = "affinity", .text = c->affinity } },
                           .extra_count = c->affinity != NULL ? 2 : 1 };
    if (c->generates) {
        TRY(client_setup_key(s, c->directory, c->name, &generated));
        ask.extra[0].data = buf_bytes(&generated);
    }
    TRY(admin_command_ask(s, &ask, r));
    if (c->directory != NULL) {
        TRY(client_setup_directory(s, c->directory, r));
    }
    return ERR_OK;
}

enum err cli_client_register(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    BUF_SCOPED spki = { 0 };
    const char *directory = s->options.out;
    struct client_registration c = { .name = s->argument[0],
                                     .generates = s->argument_count < 2,
                                     .directory = directory,
                                     .affinity = s->options.affinity };
    if (c.generates && directory == NULL) {
        return cli_error(s, ERR_USAGE,
                         "give --out DIR to generate the client's key here, or give its spki file");
    }
    TRY(client_setup_check_name(s, c.name));
    if (!c.generates) {
        TRY(read_spki(s, s->argument[1], &spki));
        c.spki = buf_bytes(&spki);
    }
    TRY(operation_register(s, &c, &r));
    if (directory != NULL && s->options.stc) {
        TRY(cli_stc_set_up(s, directory));
    }
    if (directory != NULL) {
        client_setup_slots(s, directory);
    }
    if (directory != NULL && s->options.keyring == NULL) {
        cli_remark(s,
                   "%s/ringkeep.conf is ready (--config, or RINGKEEP_CONF); give the client a "
                   "keyring: ringkeep keyring assign KEYRING %s",
                   directory, SHELL_WORD_QUOTED(s->argument[0], "CLIENT"));
    }
    return output_reply(s, &r);
}
