/* SPDX-License-Identifier: Apache-2.0 */
/* Commands for a keyring's STC identities. They always use a channel themselves, and take keys only
 * from local files and arguments, so that no daemon can substitute one. */
#include "cli/client/stc.h"

#include <string.h>

#include <jansson.h>

#include "base/crypt/x509.h"
#include "cli/attempts.h"
#include "client/stc_identities.h"

#define FILE_MAX 65536u
#define HEX (2 * STC_FINGERPRINT + 1)

static enum err log_in(struct cli *s,
                       const char *keyring,
                       struct ringkeep_client **c,
                       uint8_t id[ID_SIZE])
{
    PASSWORD_SCOPED p = { .size = 0 };
    TRY(client_use_open(s, c));
    client_stc_enable(*c);
    TRY(client_use_keyring(s, *c, keyring, id));
    TRY(password_get(s, "", "KRSO password", false, &p));
    const enum err e = (enum err)ringkeep_login(*c, id, ROLE_KRSO, p.data, p.size);
    if (e == ERR_OK) {
        return e;
    }
    return attempts_fail(s, *c, id, ROLE_KRSO, e, "login");
}

/* A SubjectPublicKeyInfo begins SEQUENCE, SEQUENCE, OBJECT IDENTIFIER. */
static bool is_spki(struct bytes der)
{
    if (der.size < 32 || der.data[0] != 0x30 || der.data[1] > 0x82) {
        return false;
    }
    const size_t at = der.data[1] < 0x80 ? 2 : 2u + (der.data[1] & 3u);
    size_t size;
    if (at == 4) {
        size = (size_t)der.data[2] << 8 | der.data[3];
    } else {
        size = der.data[at - 1];
    }
    return at + size == der.size && der.data[at] == 0x30 && der.data[at + 2] == 0x06;
}

static enum err read_fingerprint(struct cli *s, const char *named, uint8_t out[STC_FINGERPRINT])
{
    BUF_SCOPED file = { 0 };
    BUF_SCOPED certificate = { 0 };
    if (hex_to(named, out, STC_FINGERPRINT) == ERR_OK) {
        return ERR_OK;
    }
    TRY(cli_file_read(s, named, FILE_MAX, &file));
    if (is_spki(buf_bytes(&file))) {
        x509_spki_hash(buf_bytes(&file), out);
        return ERR_OK;
    }
    if (x509_cert_read(named, &certificate) == ERR_OK) {
        return x509_cert_spki_hash(buf_bytes(&certificate), out);
    }
    return cli_error(s, ERR_USAGE,
                     "%s is neither a DER public key nor a PEM certificate in ASCII: give the "
                     "client's client.spki, client.crt or key hash",
                     named);
}

enum err cli_stc_add(struct cli *s, const char *keyring, const char *name, const char *key)
{
    CLIENT_SCOPED *c = NULL;
    uint8_t id[ID_SIZE], fingerprint[STC_FINGERPRINT];
    char clean[LIMIT_NAME + 1];
    json_t *text = json_string(name);
    const bool is_utf8 = text != NULL;
    json_decref(text);
    (void)snprintf(clean, sizeof clean, "%s", name);
    output_clean(clean);
    if (name[0] == '\0' || !is_utf8 || strcmp(clean, name) != 0) {
        return cli_error(s, ERR_USAGE,
                         "an STC identity's name must have 1 to %u bytes of printable UTF-8",
                         LIMIT_NAME);
    }
    if (key != NULL) {
        TRY(read_fingerprint(s, key, fingerprint));
    }
    TRY(log_in(s, keyring, &c, id));
    const enum err e =
        client_stc_set(c, id, key != NULL ? fingerprint : client_stc_fingerprint(c, id), name);
    if (e == ERR_EXISTS) {
        return cli_error(
            s, e, "another key is registered as '%s': revoke it, or choose another name", name);
    }
    if (e == ERR_FULL) {
        return cli_error(
            s, e, "keyring %s has no space for another STC identity (at most %u): revoke one",
            keyring, LIMIT_STC_IDENTITIES);
    }
    return cli_checked_as(s, e, "stc register");
}

enum err cli_stc_register(struct cli *s)
{
    const char *third = s->argument_count > 2 ? s->argument[2] : NULL;
    TRY(cli_stc_add(s, s->argument[0], s->argument[1], third));
    return output_ok(s);
}

static enum err fetch(struct cli *s,
                      struct ringkeep_client **c,
                      uint8_t id[ID_SIZE],
                      struct stc_identities *out)
{
    TRY(log_in(s, s->argument[0], c, id));
    return cli_checked_as(s, client_stc_list(*c, id, out), "stc list");
}

enum err cli_stc_revoke(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    struct stc_identities all = { .count = 0 };
    uint8_t id[ID_SIZE];
    char hex[HEX];
    TRY(fetch(s, &c, id, &all));
    for (size_t i = 0; i < all.count; i++) {
        const struct stc_identity *row = &all.row[i];
        if (strcmp(row->name, s->argument[1]) != 0 &&
            strcmp(hex_from(bytes_of(row->fingerprint, STC_FINGERPRINT), hex), s->argument[1]) !=
                0) {
            continue;
        }
        if (s->options.dry_run) {
            return output_preview(s, "revoke STC identity %s and close its channels",
                                  s->argument[1]);
        }
        TRY(cli_checked_as(s, client_stc_set(c, id, row->fingerprint, NULL), "stc revoke"));
        return output_ok(s);
    }
    return cli_error(s, ERR_NOTFOUND,
                     "keyring %s has no STC identity '%s'; see 'ringkeep stc list'", s->argument[0],
                     s->argument[1]);
}

enum err cli_stc_list(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    struct stc_identities all = { .count = 0 };
    const char *cells[2 * (LIMIT_STC_IDENTITIES + 1)] = { "NAME", "KEY HASH" };
    char hex[LIMIT_STC_IDENTITIES][HEX];
    uint8_t id[ID_SIZE];
    TRY(fetch(s, &c, id, &all));
    json_t *rows = json_array();
    for (size_t i = 0; i < all.count; i++) {
        output_clean(all.row[i].name);
        cells[2 * i + 2] = all.row[i].name;
        cells[2 * i + 3] = hex_from(bytes_of(all.row[i].fingerprint, STC_FINGERPRINT), hex[i]);
        (void)json_array_append_new(
            rows,
            json_pack("{so? ss}", "name", json_string(all.row[i].name), "spki_sha256", hex[i]));
    }
    output_table(s, cells, 2, all.count + 1);
    return output_values(s, "{so}", "rows", rows);
}
