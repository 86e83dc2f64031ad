/* SPDX-License-Identifier: Apache-2.0 */
/* `encrypt` and `decrypt`. The cluster only wraps or unwraps each file's secret; the data streams
 * through this process (proto/encrypted_file.h). */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/os/command.h"
#include "cli/key/hash.h"
#include "cli/key/owner.h"
#include "cli/key/version.h"
#include "cli/progress.h"
#include "cli/staged_file.h"
#include "client/guard.h"
#include "client/named/restrict.h"
#include "proto/encrypted_file.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define SEALED_CHUNK (ENCRYPTED_CHUNK + CRYPT_TAG)

static const struct {
    uint64_t key_type, mechanism;
} methods[] = {
    [ENCRYPTED_AES_GCM] = { CKK_AES, CKM_AES_GCM },
    [ENCRYPTED_CHACHA] = { CKK_CHACHA20, CKM_CHACHA20_POLY1305 },
    [ENCRYPTED_RSA_OAEP] = { CKK_RSA, CKM_RSA_PKCS_OAEP },
};

struct job {
    struct cli *s;
    bool encrypts;
    const char *input_name;
    int input;
    struct staged_file output;
    struct encrypted_header header;
    struct encrypted_stream stream;
};
static void job_drop(struct job *j)
{
    file_close(&j->input);
    staged_drop(&j->output);
    encrypted_stream_drop(&j->stream);
}
#define JOB_SCOPED __attribute__((cleanup(job_drop))) struct job

static enum err open_files(struct job *j)
{
    struct cli *s = j->s;
    const bool standard = s->options.in == NULL || strcmp(s->options.in, "-") == 0;
    if (s->options.in == NULL && os_is_terminal(STDIN_FILENO)) {
        return cli_error(s, ERR_USAGE, "the input is missing; use --in FILE or a pipe");
    }
    if (s->options.out == NULL && (output_is_json(s) || (j->encrypts && output_is_terminal(s)))) {
        return cli_error(s, ERR_USAGE, "the output is binary; use --out FILE");
    }
    j->input_name = standard ? "standard input" : s->options.in;
    if (standard) {
        j->input = os_file_duplicate(STDIN_FILENO);
    } else {
        j->input = open(s->options.in, O_RDONLY | O_CLOEXEC);
    }
    if (j->input < 0) {
        return cli_error(s, ERR_USAGE, "%s: %s", j->input_name, strerror(errno));
    }
    return staged_open(s, s->options.out, &j->output);
}

static enum err read_input(const struct job *j, uint8_t *out, size_t size, size_t *got)
{
    if (file_read(j->input, out, size, got) == ERR_OK) {
        return ERR_OK;
    }
    return cli_error(j->s, errno == EISDIR ? ERR_USAGE : ERR_IO, "%s: %s", j->input_name,
                     strerror(errno));
}

static enum err read_header(struct job *j)
{
    uint8_t data[ENCRYPTED_HEADER_MAX];
    size_t got = 0, more = 0, size = 0;
    TRY(read_input(j, data, ENCRYPTED_FIXED, &got));
    enum err e = encrypted_header_parse(bytes_of(data, got), &j->header, &size);
    if (e == ERR_DATA_LENGTH) {
        TRY(read_input(j, data + got, size - got, &more));
        e = encrypted_header_parse(bytes_of(data, got + more), &j->header, &size);
    }
    REQUIRE(e == ERR_OK,
            cli_error(j->s, ERR_BAD_CONTENT, "%s %s", j->input_name,
                      e == ERR_DATA_LENGTH   ? "is truncated; get a complete copy"
                      : e == ERR_UNSUPPORTED ? "has a newer format; upgrade ringkeep"
                                             : "was not written by 'ringkeep encrypt'"));
    return e;
}

/* -- the file's secret ----------------------------------------------------------------------- */

static enum err choose_method(struct job *j, const struct key_match *m)
{
    struct encrypted_header *h = &j->header;
    uint64_t type = CKK_GENERIC_SECRET;
    (void)!template_get_u64(buf_bytes(&m->attributes), CKA_KEY_TYPE, &type);
    for (unsigned i = ENCRYPTED_AES_GCM; i <= ENCRYPTED_RSA_OAEP; i++) {
        if (methods[i].key_type == type) {
            h->method = i;
        }
    }
    if (h->method == 0 || (type == CKK_RSA && !m->version.has_public)) {
        return cli_error(j->s, ERR_KEY_TYPE,
                         "encrypt: '%s' cannot encrypt files; use an AES or ChaCha20 key that is "
                         "not derived, or an RSA key pair with a unique label",
                         m->name);
    }
    h->key_version = m->named == NULL ? 1 : m->version.version;
    memcpy(h->key_id, m->found[0], ID_SIZE);
    return ERR_OK;
}

/* Wraps a new secret into the header, or unwraps the header's, and starts the stream with it. */
static enum err use_key(struct job *j,
                        struct ringkeep_client *c,
                        const uint8_t *id,
                        struct ringkeep_key key)
{
    SECRET_SCOPED secret = { 0 };
    struct encrypted_header *h = &j->header;
    struct ringkeep_data p = { 0 };
    const struct bytes label = bytes_of_text(ENCRYPTED_LABEL);
    size_t size = j->encrypts ? sizeof h->wrapped : CRYPT_KEY;
    TRY(secret_alloc(&secret, CRYPT_KEY));
    if (j->encrypts) {
        TRY(crypt_random(secret.data, secret.size));
    }
    int error;
    if (h->method == ENCRYPTED_RSA_OAEP) {
        error = ringkeep_parameter_oaep(&p, CKM_SHA256, CKG_MGF1_SHA256, label.data, label.size);
    } else {
        error = ringkeep_parameter_gcm(&p, NULL, 0, label.data, label.size, 8 * CRYPT_TAG);
    }
    struct bytes in;
    if (j->encrypts) {
        in = secret_bytes(&secret);
    } else {
        in = bytes_of(h->wrapped, h->wrapped_size);
    }
    const struct ringkeep_use use = { .operation =
                                          j->encrypts ? RINGKEEP_ENCRYPT : RINGKEEP_DECRYPT,
                                      .key = key,
                                      .mechanism = methods[h->method].mechanism,
                                      .parameter = p.data,
                                      .parameter_size = p.size,
                                      .data = in.data,
                                      .data_size = in.size };
    if (error == 0) {
        error = ringkeep_operate_with(c, id, &use, j->encrypts ? h->wrapped : secret.data, &size);
    }
    ringkeep_data_free(&p);
    TRY((enum err)error);
    if (j->encrypts) {
        h->wrapped_size = size;
    } else if (size != CRYPT_KEY) {
        return ERR_BAD_TAG;
    }
    return encrypted_begin(&j->stream, secret_bytes(&secret), j->encrypts, h);
}

/* Gets approval for a guarded key. The request covers the file's hash, because the secret to be
 * wrapped differs on every run. */
static enum err obtain_approval(const struct job *j,
                                struct ringkeep_client *c,
                                const uint8_t *id,
                                const struct key_match *m,
                                struct client_grant *grant)
{
    CLIENT_GUARDS_SCOPED guards = { 0 };
    struct client_intent intent = { .action = APPROVAL_TO_ENCRYPT_FILE,
                                    .ids = bytes_of(m->found[0], ID_SIZE),
                                    .guards = &guards };
    struct client_guard guard;
    uint8_t hash[DIGEST_KIND_SIZE];
    TRY(client_guards_read(c, id, &guards));
    if (!client_guard_of(&guards, m->found[0], buf_bytes(&m->attributes), &guard) ||
        guard.module[0] != '\0') {
        return ERR_OK;
    }
    if (progress_file_size(j->input) > 0) { /* a stream cannot be read twice */
        TRY(key_hash_file(j->input, DIGEST_SHA256, hash));
        intent.argument = bytes_of(hash, DIGEST_SIZE);
    }
    return client_grant_begin(grant, c, id, &intent);
}

struct retry {
    struct job *j;
    struct record_store store;
};

static bool opens_with(void *arg, const struct ringkeep_named_version *v)
{
    const struct retry *r = arg;
    encrypted_stream_drop(&r->j->stream);
    return use_key(r->j, r->store.client, r->store.keyring_id,
                   (struct ringkeep_key){ .object_id = v->key_id }) == ERR_OK;
}

/* After a failed unwrap, tries the conflict copies of this key version, which arise when a key is
 * rotated independently in two keyrings. If none works, reports the likely cause. */
static enum err try_other_keys(struct retry r, const struct key_match *m)
{
    const struct job *j = r.j;
    if (m->named != NULL && m->version.version == j->header.key_version &&
        named_try_conflict_copies(&r.store, m->named->name, j->header.key_version, opens_with,
                                  &r)) {
        return ERR_OK;
    }
    if (memcmp(m->found[0], j->header.key_id, ID_SIZE) != 0) {
        return cli_error(j->s, ERR_BAD_TAG,
                         "%s names another key, in its version %u; omit the key argument to use "
                         "that one or, if it was imported here, name that version as KEY@%u",
                         j->input_name, j->header.key_version, j->header.key_version);
    }
    if (m->named == NULL || m->version.version == 1) {
        return cli_error(j->s, ERR_BAD_TAG, "%s has a damaged header; get an intact copy",
                         j->input_name);
    }
    return cli_error(
        j->s, ERR_BAD_TAG,
        "%s was encrypted by a different key named '%s@%u', or has a damaged header; if the key "
        "was also rotated in another keyring or before a restore, clone or restore it from there",
        j->input_name, m->named->name, m->version.version);
}

/* Advises enabling only the version, unless the whole key is restricted. */
static enum err refuse_disabled(struct cli *s,
                                const struct record_store *store,
                                const struct key_match *m)
{
    struct restriction state = { 0 };
    char option[sizeof " --key-version 4294967295"] = "";
    if (record_read_state(store, m->version.key_id, &state) == ERR_OK &&
        (state.flags & RESTRICTION_DEACTIVATED) != 0 &&
        (restriction_shown(state) & RESTRICTION_DISABLED) == 0) {
        return cli_error(s, ERR_KEY_DISABLED,
                         "%s: a KMIP client has deactivated version %u of the key, so it only "
                         "decrypts and verifies; use another key, or rotate this one",
                         s->command->name, m->version.version);
    }
    if (named_restriction(store, m->named, 0, &state) != ERR_OK ||
        (state.flags & RESTRICTION_USE) == 0) {
        (void)snprintf(option, sizeof option, " --key-version %u", m->version.version);
    }
    return cli_error(s, ERR_KEY_DISABLED,
                     "%s: version %u of the key is disabled for this operation; the KRCO can "
                     "change that with 'ringkeep key config' and --state enabled%s",
                     s->command->name, m->version.version, option);
}

static enum err begin_stream(struct job *j)
{
    CLIENT_SCOPED *c = NULL;
    CLIENT_GRANT_SCOPED grant = { 0 };
    KEY_MATCH_SCOPED m = { .class = { CKO_PRIVATE_KEY, CKO_SECRET_KEY },
                           .produces = j->encrypts,
                           .version.version = j->header.key_version };
    struct cli *s = j->s;
    uint8_t id[ID_SIZE];
    TRY(key_use_keyring(s, &c, id));
    if (s->argument_count < 2) {
        TRY(key_version_take(s, c, id, j->header.key_id, &m));
    }
    TRY(key_version_match(s, c, id, &m));
    if (j->encrypts) {
        TRY(choose_method(j, &m));
    }
    const bool by_public = j->encrypts && m.version.has_public;
    struct key_owned k = { .key = { .object_id = by_public ? m.version.public_id : m.found[0] } };
    if (by_public) {
        TRY(key_version_check_public(s, c, id, &m));
    } else {
        TRY(key_owner_authorize(s, c, id, &k));
    }
    enum err e = ERR_OK;
    if (j->encrypts && !by_public) {
        e = obtain_approval(j, c, id, &m, &grant);
    }
    if (e == ERR_OK) {
        e = use_key(j, c, id, k.key);
    }
    if (!j->encrypts &&
        (e == ERR_DATA_INVALID || e == ERR_DATA_LENGTH || e == ERR_BAD_TAG || e == ERR_KEY_TYPE)) {
        e = try_other_keys((struct retry){ j, { c, id } }, &m);
    } else if (e == ERR_KEY_DISABLED && m.named != NULL) {
        e = refuse_disabled(s, &(struct record_store){ c, id }, &m);
    } else if (e != ERR_OK) {
        e = client_use_fail(s, e, s->command->name);
    }
    key_owner_release(c, id, &k);
    return e;
}

/* -- the data -------------------------------------------------------------------------------- */

static enum err copy_chunks(struct job *j)
{
    SECRET_SCOPED in = { 0 };
    SECRET_SCOPED out = { 0 };
    PROGRESS_SCOPED progress = { .s = j->s,
                                 .what = j->encrypts ? "Encrypting" : "Decrypting",
                                 .total = progress_file_size(j->input) };
    const size_t chunk_size = j->encrypts ? ENCRYPTED_CHUNK : SEALED_CHUNK;
    TRY(secret_alloc(&in, chunk_size));
    TRY(secret_alloc(&out, SEALED_CHUNK));
    for (uint64_t done = 0; !j->stream.done; done += ENCRYPTED_CHUNK) {
        size_t size = 0;
        TRY(read_input(j, in.data, in.size, &size));
        const enum err e = (j->encrypts ? encrypted_seal : encrypted_open)(
            &j->stream, bytes_of(in.data, size), out.data);
        if (e == ERR_BAD_TAG) {
            return cli_error(j->s, e,
                             "decrypt: %s is truncated or modified after %llu bytes of data; %s",
                             j->input_name, (unsigned long long)done,
                             j->output.direct ? "discard the output" : "nothing was written");
        }
        TRY(e);
        const size_t written = j->encrypts ? size + CRYPT_TAG : size - CRYPT_TAG;
        TRY(staged_write(j->s, &j->output, bytes_of(out.data, written)));
        (void)progress_show(&progress, done + size);
    }
    return ERR_OK;
}

static enum err run(struct cli *s, bool encrypts)
{
    JOB_SCOPED j = { .s = s, .encrypts = encrypts, .input = -1, .output.writer.fd = -1 };
    uint8_t header[ENCRYPTED_HEADER_MAX];
    TRY(open_files(&j));
    if (!encrypts) {
        TRY(read_header(&j));
    }
    TRY(begin_stream(&j));
    if (encrypts) {
        TRY(staged_write(s, &j.output,
                         bytes_of(header, encrypted_header_write(&j.header, header))));
    }
    TRY(copy_chunks(&j));
    file_close(&j.input); /* the output may replace it, which Windows refuses while it is open */
    j.input = -1;
    return staged_finish(s, &j.output);
}

enum err cli_encrypt(struct cli *s)
{
    return run(s, true);
}

enum err cli_decrypt(struct cli *s)
{
    return run(s, false);
}
