/* SPDX-License-Identifier: Apache-2.0 */
/* Makes, stores and opens a member's unseal key. On a way's pipes the key is in hexadecimal. */
#include "cli/member/unseal_store.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/crypt/base64.h"
#include "base/file.h"

#define CREDENTIAL "unseal-key"
#define KEY_DIGITS ((size_t)2 * UNSEAL_KEY_SIZE)
#define FILE_MAX ((size_t)2 * UNSEAL_WAYS * WAY_OUTPUT_MAX)
#define TELLTALE 24u /* bytes of the key's text that give it away; they fit into a wrapped line */

struct key_text {
    char hex[KEY_DIGITS + 1], disguised[KEY_DIGITS + 1];
};
WIPE_FUNCTION(key_text_wipe, struct key_text)
#define KEY_TEXT_SCOPED __attribute__((cleanup(key_text_wipe))) struct key_text

/* -- the files -- */

const char *unseal_file_id(const json_t *file)
{
    const char *id = json_string_value(json_object_get(file, "id"));
    return id != NULL ? id : "";
}

static const char *ciphertext_of(const json_t *file, const struct way *way)
{
    return json_string_value(json_object_get(json_object_get(file, "ways"), way->name));
}

bool unseal_file_has(const json_t *file, const struct way *way)
{
    return ciphertext_of(file, way) != NULL;
}

bool unseal_file_has_exactly(const json_t *file, const struct ways *ways)
{
    bool has_all = json_object_size(json_object_get(file, "ways")) == ways->count;
    for (unsigned i = 0; i < ways->count; i++) {
        has_all = has_all && unseal_file_has(file, &ways->way[i]);
    }
    return has_all;
}

static bool decode(const json_t *file, const struct way *way, struct buf *out)
{
    const char *text = ciphertext_of(file, way);
    return text != NULL && base64_to(text, strlen(text), out, FILE_MAX) == ERR_OK;
}

bool unseal_file_is_measured(const json_t *file, const struct ways *ways)
{
    for (unsigned i = 0; i < ways->count; i++) {
        BUF_SCOPED credential = { 0 };
        if (ways->way[i].decrypt[0] == '\0' && decode(file, &ways->way[i], &credential)) {
            return way_systemd_pcrs(buf_bytes(&credential)) != 0;
        }
    }
    return false;
}

/* A damaged file yields an object without a key, which a renewal replaces. */
static enum err load(struct cli *s, const char *path, json_t **out)
{
    BUF_SCOPED text = { 0 };
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) {
        return ERR_OK;
    }
    REQUIRE(fd >= 0, cli_error(s, ERR_IO, "%s: %s", path, strerror(errno)));
    if (buf_read(&text, fd, FILE_MAX) == ERR_OK) {
        *out = json_loadb((const char *)text.data, text.size, 0, NULL);
    }
    if (*out == NULL) {
        *out = json_object();
    }
    return ERR_OK;
}

static enum err save(struct cli *s, const char *path, const json_t *file)
{
    char *text = json_dumps(file, JSON_INDENT(1));
    REQUIRE(text != NULL, ERR_NOMEM);
    const enum err e = file_replace(path, bytes_of_text(text), 0600);
    const int cause = errno;
    free(text);
    REQUIRE(e == ERR_OK, cli_error(s, e, "%s: %s", path, strerror(cause)));
    return ERR_OK;
}

static bool core_has(const struct cli_reply *status, const json_t *file)
{
    const char *id = unseal_file_id(file);
    return strlen(id) == UNSEAL_KEY_ID_TEXT - 1 &&
           strstr(admin_socket_text(status, "unseal_key"), id) != NULL;
}

/* The offer is read first, because a renewal writes the key's file before it removes the offer. */
enum err unseal_store_load(struct cli *s,
                           const char *directory,
                           const struct cli_reply *status,
                           struct unseal_store *out)
{
    const char *core = admin_socket_text(status, "core");
    REQUIRE(hex_to(core, out->core_id, ID_SIZE) == ERR_OK, admin_socket_lacks(s, "core"));
    (void)snprintf(out->path, CLI_PATH, "%s/unseal-key-%s", directory, core);
    REQUIRE((size_t)snprintf(out->offer_path, CLI_PATH, "%s/unseal-key-%s.offer", directory, core) <
                CLI_PATH,
            ERR_TOO_LARGE);
    TRY(load(s, out->offer_path, &out->offer));
    TRY(load(s, out->path, &out->key));
    if (!core_has(status, out->key) && core_has(status, out->offer)) {
        json_decref(out->key);
        out->key = json_incref(out->offer);
    }
    out->is_live = core_has(status, out->key);
    return ERR_OK;
}

void unseal_store_drop(struct unseal_store *st)
{
    json_decref(st->key);
    json_decref(st->offer);
    st->key = st->offer = NULL;
}

/* -- decrypting -- */

void unseal_file_decrypt(const json_t *file, const struct way *way, struct way_run *run)
{
    BUF_SCOPED ciphertext = { 0 };
    if (!decode(file, way, &ciphertext)) {
        way_drop(run);
        const char *other = json_object_iter_key(json_object_iter(json_object_get(file, "ways")));
        (void)snprintf(run->failure, WAY_FAILURE, "no key is stored for it%s%s",
                       other != NULL ? ", but for " : "", other != NULL ? other : "");
        output_clean(run->failure);
    } else if (way->decrypt[0] == '\0') {
        way_start_systemd_decrypt(run, CREDENTIAL, buf_bytes(&ciphertext));
    } else {
        way_start(run, way->decrypt, buf_bytes(&ciphertext));
    }
}

static bool parse_key(struct bytes text, struct unseal_key *out)
{
    KEY_TEXT_SCOPED key = { .hex = "" };
    size_t size = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (isspace(text.data[i])) {
            continue;
        }
        if (size == KEY_DIGITS) {
            return false;
        }
        key.hex[size++] = (char)text.data[i];
    }
    return hex_to(key.hex, out->bytes, UNSEAL_KEY_SIZE) == ERR_OK;
}

bool unseal_store_take(const struct unseal_store *st,
                       const json_t *file,
                       struct way_run *run,
                       struct unseal_key *out)
{
    char id[UNSEAL_KEY_ID_TEXT];
    if (!way_finish(run)) {
        return false;
    }
    if (parse_key(way_output(run), out) && unseal_key_id(out, st->core_id, id) == ERR_OK &&
        strcmp(id, unseal_file_id(file)) == 0) {
        return true;
    }
    (void)snprintf(run->failure, WAY_FAILURE, "its output is not the key");
    return false;
}

enum err unseal_store_test_offer(struct cli *s,
                                 const struct unseal_store *st,
                                 const struct ways *ways)
{
    for (unsigned i = 0; i < ways->count; i++) {
        WAY_RUN_SCOPED run = { 0 };
        UNSEAL_KEY_SCOPED key = { 0 };
        unseal_file_decrypt(st->offer, &ways->way[i], &run);
        REQUIRE(unseal_store_take(st, st->offer, &run, &key),
                cli_error(s, ERR_REFUSED, "the way %s cannot decrypt a new unseal key: %s",
                          ways->way[i].name, run.failure));
    }
    return ERR_OK;
}

/* -- a new key -- */

static bool contains(struct bytes all, const void *part, size_t size)
{
    return memmem(all.data, all.size, part, size) != NULL;
}

/* Recognizes commands that only copy or encode their input. */
static bool reveals(struct bytes output, const struct unseal_key *key, struct key_text *text)
{
    const struct bytes start = bytes_of(text->hex, TELLTALE);
    char *other = text->disguised;
    return contains(output, start.data, start.size) || contains(output, key->bytes, TELLTALE) ||
           contains(output, base64_from(start, other), TELLTALE) ||
           contains(output, hex_from(start, other), TELLTALE) ||
           contains(output, base64_from(bytes_of(key->bytes, TELLTALE), other), TELLTALE);
}

static enum err encrypt_by(struct cli *s,
                           const struct way *way,
                           uint64_t pcrs,
                           const struct unseal_key *key,
                           json_t *ciphertexts)
{
    WAY_RUN_SCOPED run = { 0 };
    KEY_TEXT_SCOPED text = { .hex = "" };
    char encoded[BASE64_SIZE(WAY_OUTPUT_MAX)];
    const struct bytes plain =
        bytes_of_text(hex_from(bytes_of(key->bytes, UNSEAL_KEY_SIZE), text.hex));
    if (way->encrypt[0] == '\0') {
        way_start_systemd_encrypt(&run, CREDENTIAL, pcrs, plain);
    } else {
        way_start(&run, way->encrypt, plain);
    }
    if (way_finish(&run) && reveals(way_output(&run), key, &text)) {
        (void)snprintf(run.failure, WAY_FAILURE, "its output reveals the key");
    }
    REQUIRE(run.failure[0] == '\0',
            cli_error(s, ERR_REFUSED, "the way %s cannot encrypt a new unseal key: %s", way->name,
                      run.failure));
    (void)base64_from(way_output(&run), encoded);
    REQUIRE(json_object_set_new(ciphertexts, way->name, json_string(encoded)) == 0, ERR_NOMEM);
    return ERR_OK;
}

static enum err make_offer(struct cli *s,
                           const struct unseal_renewal *n,
                           struct unseal_store *st,
                           struct unseal_key *key)
{
    char id[UNSEAL_KEY_ID_TEXT];
    TRY(crypt_init());
    TRY(crypt_random(key->bytes, UNSEAL_KEY_SIZE));
    TRY(unseal_key_id(key, st->core_id, id));
    json_decref(st->offer);
    st->offer = json_pack("{ss s{}}", "id", id, "ways");
    REQUIRE(st->offer != NULL, ERR_NOMEM);
    for (unsigned i = 0; i < n->ways->count; i++) {
        TRY(encrypt_by(s, &n->ways->way[i], n->pcrs, key, json_object_get(st->offer, "ways")));
    }
    return unseal_store_test_offer(s, st, n->ways);
}

static enum err set_offer(struct cli *s,
                          const struct unseal_renewal *n,
                          const struct unseal_store *st,
                          const struct unseal_key *key)
{
    TRY(save(s, st->offer_path, st->offer));
    if (n->approve != NULL) {
        TRY(n->approve(n->arg, st));
    }
    return unseal_key_set(s, n->co, key);
}

enum err unseal_store_renew(struct cli *s, const struct unseal_renewal *n, struct unseal_store *out)
{
    REPLY_SCOPED status = { 0 };
    UNSEAL_KEY_SCOPED key = { 0 };
    const struct cli_ask ask = { .command = command_admin("status") };
    FD_SCOPED lock = open(n->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    REQUIRE(lock >= 0, cli_error(s, ERR_IO, "%s: %s", n->directory, strerror(errno)));
    REQUIRE(flock(lock, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK,
            cli_error(s, ERR_BUSY, "another command is making an unseal key; try again"));
    TRY(admin_command_send(s, &ask, &status));
    TRY(unseal_store_load(s, n->directory, &status, out));
    if (out->is_live && out->key == out->offer) {
        TRY(save(s, out->path, out->key));
    }
    TRY(make_offer(s, n, out, &key));
    const enum err e = set_offer(s, n, out, &key);
    if (e != ERR_OK) {
        (void)unlink(out->offer_path);
        return e;
    }
    TRY(unseal_key_use(s, &key));
    TRY(save(s, out->path, out->offer));
    (void)unlink(out->offer_path);
    return ERR_OK;
}
