/* SPDX-License-Identifier: Apache-2.0 */
/* Signs and verifies files, and computes their HMACs. A file that fits one request is sent
 * complete. For a larger one the CLI sends the digest if the mechanism hashes, or the file in
 * chunks for a MAC. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include <jansson.h>

#include "base/crypt/signature.h"
#include "base/file.h"
#include "base/os/command.h"
#include "base/shell_word.h"
#include "client/base/narrowing.h"
#include "client/external_mu.h"
#include "client/link/internal.h"
#include "cli/key/hash.h"
#include "cli/key/match.h"
#include "cli/key/owner.h"
#include "cli/key/version.h"
#include "cli/progress.h"
#include "proto/key/curve.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

struct use {
    struct progress progress; /* shown for files larger than one request */
    uint64_t done;
    uint8_t keyring_id[ID_SIZE];
    struct key_match match;
    uint64_t mechanism;
    struct buf data, parameter;
    bool ecdsa, hmac;
    const char *name; /* of the input */
    int file;         /* input descriptor, or -1 */
    bool multipart;   /* the file exceeds one request and is read during the operation */
};

static void end_use(struct use *u)
{
    if (u->file > STDIN_FILENO) {
        (void)close(u->file);
    }
    key_match_drop(&u->match);
    buf_drop(&u->data);
    buf_drop(&u->parameter);
}
#define USE_SCOPED __attribute__((cleanup(end_use))) struct use

/* Each key type's signing mechanism when --mechanism is not given. */
static const struct {
    uint64_t key_type, mechanism;
} defaults[] = {
    { CKK_RSA, CKM_SHA256_RSA_PKCS },
    { CKK_EC_EDWARDS, CKM_EDDSA },
    { CKK_ML_DSA, CKM_ML_DSA },
    { CKK_SLH_DSA, CKM_SLH_DSA },
    { CKK_GENERIC_SECRET, CKM_SHA256_HMAC },
};

static uint64_t default_mechanism(const struct key_match *m)
{
    uint64_t type = 0;
    (void)!template_get_u64(buf_bytes(&m->attributes), CKA_KEY_TYPE, &type);
    for (size_t i = 0; i < sizeof(defaults) / sizeof(defaults[0]); i++) {
        if (defaults[i].key_type == type) {
            return defaults[i].mechanism;
        }
    }
    const unsigned hash = hash_find(HASH_BY_KEY, type);
    if (hash == HASH_NONE) {
        return CKM_ECDSA_SHA256;
    }
    return hash_row(hash)->number[HASH_BY_HMAC];
}

enum err key_mechanism_option(struct cli *s, uint64_t *out)
{
    const char *name = s->options.mechanism;
    size_t count = 0;
    const struct mechanism_row *rows = mechanism_rows(&count);
    for (size_t i = 0; i < count; i++) {
        const char *full = rows[i].name;
        if (strcmp(full, name) == 0 ||
            (strncmp(full, "CKM_", 4) == 0 && strcmp(full + 4, name) == 0)) {
            *out = rows[i].number;
            return ERR_OK;
        }
    }
    return cli_error(s, ERR_MECHANISM, "unknown mechanism '%s'; see docs/reference/mechanisms.md",
                     name);
}

/* -- the file ---------------------------------------------------------------------------- */

static enum err add_rest(struct use *u, struct digest_run *run)
{
    uint8_t chunk[16384];
    size_t size = sizeof(chunk);
    enum err e = ERR_OK;
    while (e == ERR_OK && size == sizeof(chunk)) {
        e = file_read(u->file, chunk, sizeof(chunk), &size);
        digest_run_add(run, bytes_of(chunk, e == ERR_OK ? size : 0));
        u->done += size;
        (void)progress_show(&u->progress, u->done);
    }
    progress_end(&u->progress);
    return e;
}

/* Hashes u->data and the rest of the file, then switches `u` to signing that digest. */
static enum err hash_rest(const struct key_hash *h, struct use *u)
{
    uint8_t digest[DIGEST_KIND_SIZE];
    struct digest_run *run = digest_run_begin(h->hash->kind);
    digest_run_add(run, buf_bytes(&u->data));
    enum err e = add_rest(u, run);
    digest_run_end(run, digest);
    buf_clear(&u->data);
    u->mechanism = h->raw;
    if (e == ERR_OK) {
        e = key_hash_parameter(h, true, &u->parameter);
    }
    TRY(e);
    return key_hash_input(h, digest, &u->data);
}

static enum err read_data(struct cli *s, struct use *u)
{
    struct key_hash h = { 0 };
    uint8_t *at = NULL;
    size_t size = 0;
    const bool hashes = key_hash_find(u->mechanism, &h);
    u->ecdsa = u->mechanism == CKM_ECDSA || (hashes && h.raw == CKM_ECDSA);
    if (hashes) {
        TRY(key_hash_parameter(&h, false, &u->parameter));
    }
    TRY(buf_reserve(&u->data, LIMIT_DATA + 1, LIMIT_DATA + 1, &at));
    TRY(file_read(u->file, at, LIMIT_DATA + 1, &size));
    u->data.size = size;
    if (size <= LIMIT_DATA) {
        return ERR_OK;
    }
    u->progress =
        (struct progress){ .s = s, .what = "Reading", .total = progress_file_size(u->file) };
    u->done = size;
    if (u->mechanism == CKM_ML_DSA || (!hashes && ringkeep_continues(u->mechanism))) {
        u->multipart = true;
        return ERR_OK;
    }
    if (!hashes) {
        const char *other =
            u->mechanism == CKM_EDDSA
                ? "an EC, RSA or ML-DSA key"
                : "a mechanism that hashes (ECDSA_SHA256, SHA256_RSA_PKCS, HASH_SLH_DSA_SHA512)";
        return cli_error(s, ERR_TOO_LARGE,
                         "%s is larger than %u bytes, the limit of a single-part mechanism; use "
                         "%s, or sign a digest of the file",
                         u->name, LIMIT_DATA, other);
    }
    return hash_rest(&h, u);
}

static bool names_standard_input(const char *path)
{
    struct os_file_id file, input;
    return path != NULL && os_path_id(path, &file) && os_file_id(STDIN_FILENO, &input) &&
           file.volume == input.volume && file.number == input.number;
}

/* False if standard input carries something else: a password, the signature or a shell's lines. */
static bool has_standard_input(const struct cli *s)
{
    const struct cli_source *password = options_source(&s->options, "");
    if (password != NULL &&
        (password->fd == STDIN_FILENO || names_standard_input(password->file))) {
        return false;
    }
    return !os_is_terminal(STDIN_FILENO) && s->rights == NULL &&
           !names_standard_input(s->options.signature);
}

static enum err open_input(struct cli *s, struct use *u)
{
    if (s->options.in == NULL && !has_standard_input(s)) {
        return cli_error(
            s, ERR_USAGE,
            "the input file is missing; use --in FILE, or a pipe that carries only the data");
    }
    u->name = s->options.in;
    if (s->options.in == NULL || strcmp(s->options.in, "-") == 0) {
        u->name = "standard input";
        u->file = STDIN_FILENO;
    } else {
        u->file = open(s->options.in, O_RDONLY | O_CLOEXEC);
    }
    REQUIRE(u->file >= 0, cli_error(s, ERR_USAGE, "%s: %s", u->name, strerror(errno)));
    return ERR_OK;
}

static enum err read_input(struct cli *s, struct use *u)
{
    const enum err e = read_data(s, u);
    if (e != ERR_IO) {
        return e;
    }
    return cli_error(s, e, "%s: %s", u->name, strerror(errno));
}

/* Selects the version's HMAC secret, or else the key itself if it is an HMAC key. */
static enum err find_hmac_key(struct cli *s, struct ringkeep_client *c, struct use *u)
{
    struct key_match *m = &u->match;
    TRY(key_version_match(s, c, u->keyring_id, m));
    if (m->version.has_hmac) {
        return key_version_take(s, c, u->keyring_id, m->version.hmac_id, m);
    }
    const struct mechanism_row *row = mechanism_find(default_mechanism(m));
    REQUIRE(row != NULL && row->key_type[0] == CKK_GENERIC_SECRET,
            cli_error(s, ERR_KEY_TYPE,
                      "hmac: '%s' has no HMAC secret; add one with 'ringkeep key config %s %s'",
                      m->name, SHELL_WORD(s->argument[0], "KEYRING"),
                      SHELL_WORD(m->name, "LABEL")));
    return ERR_OK;
}

static enum err find_key(struct cli *s, struct ringkeep_client **c, struct use *u)
{
    u->match.attempts = true;
    TRY(key_use_keyring(s, c, u->keyring_id));
    if (u->hmac) {
        return find_hmac_key(s, *c, u);
    }
    return key_match_one(s, *c, u->keyring_id, &u->match);
}

/* Without --mechanism the key must be known before the file is read. */
static enum err begin_use(struct cli *s, struct ringkeep_client **c, struct use *u)
{
    if (s->options.mechanism != NULL) {
        TRY(key_mechanism_option(s, &u->mechanism));
    }
    TRY(open_input(s, u));
    if (s->options.mechanism != NULL) {
        TRY(read_input(s, u));
        return find_key(s, c, u);
    }
    TRY(find_key(s, c, u));
    u->mechanism = default_mechanism(&u->match);
    return read_input(s, u);
}

/* Sends a large file in parts, leaving u->data empty for the final call. */
static enum err send_parts(struct ringkeep_client *c,
                           struct use *u,
                           enum ringkeep_operation operation,
                           const struct ringkeep_key *key,
                           struct ringkeep_parts *state)
{
    size_t size = u->data.size;
    while (size > 0) {
        TRY((enum err)ringkeep_part(c, u->keyring_id, operation, key, u->mechanism, u->data.data,
                                    size, state));
        TRY(file_read(u->file, u->data.data, LIMIT_DATA, &size));
        u->data.size = size;
        u->done += size;
        (void)progress_show(&u->progress, u->done);
    }
    progress_end(&u->progress);
    return ERR_OK;
}

static enum err operate_on_mu(struct ringkeep_client *c,
                              struct use *u,
                              const struct ringkeep_use *use,
                              uint8_t *out,
                              size_t *size)
{
    struct digest_run *hash = NULL;
    TRY(client_mu_begin(c, u->keyring_id, use, &hash));
    const enum err e = add_rest(u, hash);
    if (e != ERR_OK) {
        digest_run_drop(hash);
        return e;
    }
    return client_mu_end(c, u->keyring_id, use, hash, out, size);
}

static enum err operate(struct ringkeep_client *c,
                        struct use *u,
                        enum ringkeep_operation operation,
                        const struct ringkeep_key *key,
                        struct bytes signature,
                        uint8_t *out,
                        size_t *size)
{
    struct ringkeep_parts state = { .size = 0 };
    const bool by_mu = u->multipart && u->mechanism == CKM_ML_DSA;
    if (u->multipart && !by_mu) {
        TRY(send_parts(c, u, operation, key, &state));
    }
    const struct ringkeep_use use = { .operation = operation,
                                      .key = *key,
                                      .mechanism = u->mechanism,
                                      .parameter = u->parameter.data,
                                      .parameter_size = u->parameter.size,
                                      .data = u->data.data,
                                      .data_size = u->data.size,
                                      .signature = signature.data,
                                      .signature_size = signature.size };
    if (by_mu) {
        return operate_on_mu(c, u, &use, out, size);
    }
    return (enum err)ringkeep_finish(c, u->keyring_id, &use, &state, out, size);
}

/* -- sign ---------------------------------------------------------------------------------- */

static enum err output_signature(struct cli *s, struct bytes signature)
{
    char hex[2 * LIMIT_SIGNATURE + 1];
    if (s->options.out != NULL) {
        TRY(cli_file_write(s, s->options.out, signature, 0644, true));
        return output_ok(s);
    }
    (void)hex_from(signature, hex);
    return output_result(
        s, json_pack("{ss}", command_is(s->command, "hmac") ? "hmac" : "signature", hex), "%s\n",
        hex);
}

static enum err sign_file(struct cli *s, bool hmac)
{
    CLIENT_SCOPED *c = NULL;
    USE_SCOPED u = { .file = -1,
                     .hmac = hmac,
                     .match = { .class = { CKO_PRIVATE_KEY, CKO_SECRET_KEY }, .produces = true } };
    uint8_t raw[LIMIT_SIGNATURE], der[ECDSA_DER_MAX];
    size_t size = sizeof(raw);
    TRY(begin_use(s, &c, &u));
    struct key_owned k = { .key = { .object_id = u.match.found[0] } };
    TRY(key_owner_authorize(s, c, u.keyring_id, &k));
    const enum err e = operate(c, &u, RINGKEEP_SIGN, &k.key, bytes_of(NULL, 0), raw, &size);
    if (e == ERR_KEY_USAGE && u.hmac && !client_narrowing_explains()) {
        return cli_error(
            s, e,
            "%s, or it refuses this message to protect its derived keys; see 'ringkeep key show'",
            err_text(e));
    }
    TRY(cli_checked(s, e));
    key_owner_release(c, u.keyring_id, &k);
    if (!u.ecdsa || s->options.raw) {
        return output_signature(s, bytes_of(raw, size));
    }
    size = ecdsa_to_der(bytes_of(raw, size), der);
    REQUIRE(size != 0, ERR_PROTOCOL);
    return output_signature(s, bytes_of(der, size));
}

/* -- verify ---------------------------------------------------------------------------------- */

/* Returns the size in bytes of each of r and s for this key, or 0 if it has no curve. */
static size_t scalar_size(const struct key_match *m)
{
    struct bytes params = { NULL, 0 };
    const struct curve_row *curve = NULL;
    if (template_get(buf_bytes(&m->attributes), CKA_EC_PARAMS, &params) == ERR_OK) {
        curve = curve_of_params(params);
    }
    if (curve == NULL) {
        return 0;
    }
    return curve->private_size;
}

/* Accepts an ECDSA signature in DER, as `openssl dgst` writes it, or as raw r and s. */
static enum err verify(struct ringkeep_client *c, struct use *u, struct bytes signature)
{
    uint8_t raw[LIMIT_SIGNATURE];
    size_t none = 0;
    const size_t half = scalar_size(&u->match);
    const struct ringkeep_key key = { .object_id = u->match.found[0] };
    enum err e = ERR_SIGNATURE_INVALID;
    if (u->ecdsa && half > 0 && ecdsa_from_der(signature, half, raw)) {
        e = operate(c, u, RINGKEEP_VERIFY, &key, bytes_of(raw, 2 * half), NULL, &none);
        if (e != ERR_SIGNATURE_INVALID || signature.size != 2 * half) {
            return e;
        }
    }
    return operate(c, u, RINGKEEP_VERIFY, &key, signature, NULL, &none);
}

/* A signature does not name its key's version, so each allowed one is tried, newest first. */
static enum err verify_versions(struct cli *s,
                                struct ringkeep_client *c,
                                struct use *u,
                                struct bytes signature)
{
    struct key_match *m = &u->match;
    struct ringkeep_named_version *v = &m->version;
    enum err e = verify(c, u, signature);
    bool invalid = false, skipped = false;
    while ((e == ERR_SIGNATURE_INVALID || e == ERR_KEY_DISABLED) && m->any_version &&
           v->version > m->named->settings.min_decryption_version) {
        invalid = invalid || e == ERR_SIGNATURE_INVALID;
        skipped = skipped || e == ERR_KEY_DISABLED;
        if (u->multipart &&
            (os_file_seek(u->file, -(int64_t)u->done, SEEK_CUR) < 0 || read_data(s, u) != ERR_OK)) {
            return cli_error(s, e,
                             "%s: no match with version %u; a pipe cannot be read again, so name "
                             "an older version as NAME@N",
                             s->command->name, v->version);
        }
        TRY((enum err)ringkeep_named_select(m->named, v->version - 1, RINGKEEP_VERIFY, v));
        memcpy(m->found[0],
               u->hmac         ? v->hmac_id
               : v->has_public ? v->public_id
                               : v->key_id,
               ID_SIZE);
        e = verify(c, u, signature);
        if (e == ERR_OK && !u->hmac && v->has_public) {
            TRY(key_version_check_public(s, c, u->keyring_id, m));
        }
    }
    if (e == ERR_OK) {
        return e;
    }
    if ((e == ERR_KEY_DISABLED && invalid) || (e == ERR_SIGNATURE_INVALID && skipped)) {
        return cli_error(s, ERR_SIGNATURE_INVALID,
                         "%s: the signature is invalid, or was made by a disabled version; see "
                         "'ringkeep key show'",
                         s->command->name);
    }
    return client_use_fail(s, e, s->command->name);
}

static enum err verify_file(struct cli *s, bool hmac)
{
    CLIENT_SCOPED *c = NULL;
    BUF_SCOPED signature = { 0 };
    USE_SCOPED u = { .file = -1,
                     .hmac = hmac,
                     .match = {
                         .class = { hmac ? CKO_PRIVATE_KEY : CKO_PUBLIC_KEY, CKO_SECRET_KEY } } };
    if (s->options.signature == NULL) {
        return cli_error(s, ERR_USAGE,
                         "verify requires --signature FILE, as written by 'ringkeep sign'");
    }
    TRY(cli_file_read(s, s->options.signature, LIMIT_SIGNATURE, &signature));
    TRY(begin_use(s, &c, &u));
    TRY(verify_versions(s, c, &u, buf_bytes(&signature)));
    return output_ok(s);
}

enum err cli_sign(struct cli *s)
{
    return sign_file(s, false);
}

enum err cli_verify(struct cli *s)
{
    return verify_file(s, false);
}

enum err cli_hmac(struct cli *s)
{
    if (s->options.signature != NULL) {
        return verify_file(s, true);
    }
    return sign_file(s, true);
}
