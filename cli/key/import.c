/* SPDX-License-Identifier: Apache-2.0 */
/* Imports keys and certificates from files, and exports public keys. */
#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include <jansson.h>

#include "base/crypt/base64.h"
#include "base/crypt/x509_keyfile.h"
#include "base/file.h"
#include "base/shell_word.h"
#include "base/text.h"
#include "client/base/limits.h"
#include "client/base/public_key.h"
#include "cli/key/match.h"
#include "cli/key/recording.h"
#include "cli/key/template.h"
#include "client/transit/key_file.h"
#include "cli/key/type.h"
#include "cli/key/version.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"

#define FIRST_READ 131072u

struct import {
    struct cli *s;
    struct secret file;
    struct keyfile content;
    uint64_t secret_type;
};

static void end_import(struct import *im)
{
    x509_keyfile_drop(&im->content);
    secret_drop(&im->file);
}
#define IMPORT_SCOPED __attribute__((cleanup(end_import))) struct import

/* -- the file ----------------------------------------------------------------------------- */

/* Continues after a read that filled *out, until it has more than a key file may. */
static enum err read_rest(int fd, struct secret *out)
{
    for (size_t full = FIRST_READ; out->size == full && full <= LIMIT_KEY_FILE; full *= 2) {
        SECRET_SCOPED start = secret_take(out);
        TRY(secret_alloc(out, 2 * full));
        bytes_copy(out->data, secret_bytes(&start));
        TRY(file_read(fd, out->data + full, full, &out->size));
        out->size += full;
    }
    return ERR_OK;
}

/* If `transit` is given and the file is a transit key, which can be much larger, it goes there. */
static enum err read_file(struct cli *s, const char *path, struct secret *out, struct buf *transit)
{
    const bool standard = strcmp(path, "-") == 0;
    int fd = STDIN_FILENO;
    if (!standard) {
        fd = open(path, O_RDONLY | O_CLOEXEC);
    }
    if (fd < 0) {
        return cli_error(s, ERR_USAGE, "%s: %s", path, strerror(errno));
    }
    TRY(secret_alloc(out, FIRST_READ));
    enum err e = file_read(fd, out->data, FIRST_READ, &out->size);
    if (e == ERR_OK && transit != NULL && transit_file_detect(secret_bytes(out))) {
        e = buf_append(transit, secret_bytes(out), LIMIT_TRANSIT_FILE);
        if (e == ERR_OK && out->size == FIRST_READ) {
            e = buf_read(transit, fd, LIMIT_TRANSIT_FILE);
        }
        secret_drop(out);
    } else if (e == ERR_OK) {
        e = read_rest(fd, out);
    }
    const int why = e == ERR_TOO_LARGE ? EFBIG : errno;
    if (!standard) {
        (void)close(fd);
    }
    if (e != ERR_OK) {
        return cli_error(s, e, "%s: %s", path, strerror(why));
    }
    REQUIRE(out->size <= LIMIT_KEY_FILE,
            cli_error(s, ERR_TOO_LARGE, "cannot import %s: a key file has at most %u bytes", path,
                      LIMIT_KEY_FILE));
    return ERR_OK;
}

enum err key_file_read(struct cli *s, const char *path, struct secret *out)
{
    return read_file(s, path, out, NULL);
}

enum err key_file_password(void *arg, uint8_t *out, size_t capacity, size_t *size)
{
    struct cli *s = arg;
    PASSWORD_SCOPED p = { .size = 0 };
    TRY(password_get(s, "file", "password of the file", false, &p));
    assert(p.size <= capacity);
    memcpy(out, p.data, p.size);
    *size = p.size;
    return ERR_OK;
}

static enum err read_content(struct import *im)
{
    struct cli *s = im->s;
    const char *path = s->argument[1];
    const enum err e =
        x509_keyfile_read(secret_bytes(&im->file), key_file_password, s, &im->content);
    if (e == ERR_OK || cli_last_error()[0] != '\0') {
        return e;
    }
    return cli_error(s, e, "%s: %s", path,
                     im->content.why[0] != '\0' ? im->content.why : err_text(e));
}

/* The file's name without directory and extension. */
static struct bytes file_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash == NULL ? path : slash + 1;
    const char *dot = strrchr(name, '.');
    return bytes_of(name, dot == NULL || dot == name ? strlen(name) : (size_t)(dot - name));
}

/* -- secret keys -------------------------------------------------------------------------- */

/* Whether the file is text of hex digits and white space. *digits then has the digits and a NUL. */
static bool is_hex_text(struct bytes file, struct buf *digits)
{
    const char *why = NULL;
    size_t count = 0;
    if (buf_append(digits, file, LIMIT_KEY_FILE) != ERR_OK ||
        text_clean(digits, LIMIT_KEY_FILE, &why) != ERR_OK) {
        return false;
    }
    for (size_t i = 0; i < digits->size; i++) {
        if (isxdigit(digits->data[i])) {
            digits->data[count++] = digits->data[i];
        } else if (!isspace(digits->data[i])) {
            return false;
        }
    }
    digits->data[count] = '\0';
    digits->size = count;
    return count > 0;
}

/* Whether the text is hex in UTF-16 or after "0x", or base64 with padding. */
static bool is_other_encoding(struct bytes file)
{
    BUF_SCOPED value = { 0 }, narrow = { 0 };
    if (buf_append(&narrow, file, LIMIT_KEY_FILE) == ERR_OK &&
        2 * text_drop_zeros(&narrow) == file.size && is_hex_text(buf_bytes(&narrow), &value)) {
        return true;
    }
    buf_clear(&value);
    if (file.size > 2 && file.data[0] == '0' && tolower(file.data[1]) == 'x') {
        return is_hex_text(bytes_of(file.data + 2, file.size - 2), &value);
    }
    return file.size > 0 && file.data[file.size - 1] == '=' &&
           base64_to((const char *)file.data, file.size, &value, LIMIT_KEY_FILE) == ERR_OK;
}

/* Reads a key file of exactly `size` bytes, raw or in hex. */
static enum err read_sized(struct import *im, size_t size)
{
    BUF_SCOPED digits = { 0 };
    struct cli *s = im->s;
    const char *path = s->argument[1];
    TRY(key_file_read(s, path, &im->file));
    const bool is_hex = is_hex_text(secret_bytes(&im->file), &digits);
    if (is_hex && digits.size == 2 * size) {
        im->file.size = size;
        return hex_to((const char *)digits.data, im->file.data, size);
    }
    if (im->file.size != size) {
        return cli_error(s, ERR_DATA_INVALID,
                         "cannot import %s: --type requires exactly %zu bytes, raw or in hex", path,
                         size);
    }
    char other[sizeof "a 18446744073709551615-bit key in hex"] = "an encoded, shorter key";
    if (is_hex) {
        (void)snprintf(other, sizeof other, "a %zu-bit key in hex", 4 * digits.size);
    }
    REQUIRE(!is_hex && !is_other_encoding(secret_bytes(&im->file)),
            cli_error(s, ERR_DATA_INVALID,
                      "cannot import %s: it is ambiguous, because its %zu bytes are also %s; "
                      "correct --type or, if that text itself is the key, import the output of: "
                      "od -An -v -tx1 %s",
                      path, size, other, SHELL_WORD(path, "FILE")));
    return ERR_OK;
}

static enum err read_seed(struct import *im, const struct pqc_row *set)
{
    TRY(read_sized(im, set->private_size));
    const enum err e = x509_keyfile_seed(set->name, secret_bytes(&im->file), &im->content);
    if (e == ERR_OK) {
        return ERR_OK;
    }
    return cli_error(im->s, e, "%s: %s", im->s->argument[1], im->content.why);
}

static enum err read_secret(struct import *im)
{
    size_t size = 0;
    TRY(key_template_secret(im->s, &im->secret_type, &size));
    TRY(read_sized(im, size));
    return x509_keyfile_secret(secret_bytes(&im->file), &im->content);
}

/* -- the keyring -------------------------------------------------------------------------- */

static enum err begin_key(void *s, struct buf *list, uint64_t class, uint64_t type)
{
    return key_template_begin(s, list, class, type);
}

/* Refuses a file that is for the other command, and names what will be left out. */
static enum err check_content(const struct import *im, bool with_keys)
{
    struct cli *s = im->s;
    const struct keyfile *f = &im->content;
    const char *path = s->argument[1], *notes = (const char *)f->notes.data;
    const size_t keys = f->count - x509_keyfile_count(f, KEYFILE_CERTIFICATE);
    REQUIRE(!with_keys || keys > 0,
            cli_error(s, ERR_DATA_INVALID,
                      "%s: the file has certificates, but no key; use 'ringkeep cert import'",
                      path));
    REQUIRE(with_keys || keys < f->count,
            cli_error(s, ERR_DATA_INVALID,
                      "%s: the file has no certificate; to import keys, use 'ringkeep key import'",
                      path));
    for (size_t at = 0; at < f->notes.size; at += strlen(notes + at) + 1) {
        cli_remark(s, "%s: %s", path, notes + at);
    }
    if (!with_keys && keys > 0) {
        cli_warning(s, "%s: %zu %s left out; 'ringkeep key import' stores keys", path, keys,
                    keys == 1 ? "key is" : "keys are");
    }
    return ERR_OK;
}

static enum err import(const struct import *im, bool with_keys)
{
    CLIENT_SCOPED *c = NULL;
    BUF_SCOPED names = { 0 };
    KEY_RECORDING_SCOPED recording = { .error = ERR_OK };
    struct cli *s = im->s;
    uint8_t keyring_id[ID_SIZE];
    char name[NAME_MAX + 1];
    TRY(check_content(im, with_keys));
    TRY(key_template_names(s, &names));
    TRY(key_use_keyring(s, &c, keyring_id));
    const size_t private_keys = x509_keyfile_count(&im->content, KEYFILE_PRIVATE);
    const size_t secret_keys = x509_keyfile_count(&im->content, KEYFILE_AES) +
                               x509_keyfile_count(&im->content, KEYFILE_SECRET);
    TRY(key_recording_check(s, c, keyring_id, private_keys > 0));
    if (private_keys > 0) {
        TRY(key_template_check_extractable(s, c, keyring_id, CKO_PRIVATE_KEY));
    }
    if (secret_keys > 0) {
        TRY(key_template_check_extractable(s, c, keyring_id, CKO_SECRET_KEY));
    }
    struct key_listing l = key_listing_begin(s);
    struct entry_store store = key_entry_store(s, c, keyring_id, &l);
    key_recording_watch(&recording, &store);
    const struct entry_import request = {
        .file = &im->content,
        .names = buf_bytes(&names),
        .file_name = bytes_of_text(text_printable(file_name(s->argument[1]), name, sizeof name)),
        .secret_type = im->secret_type,
        .replace = s->options.replace,
        .begin_key = with_keys ? begin_key : NULL,
        .arg = s,
    };
    enum err e = entry_import(&store, &request);
    if (e == ERR_OK) {
        e = key_recording_start(s, &recording, private_keys);
    }
    key_listing_end(&l, e == ERR_OK);
    if (e == ERR_OK || cli_last_error()[0] != '\0') {
        return e;
    }
    return client_use_fail(s, e, "cannot import");
}

enum err cli_key_import(struct cli *s)
{
    BUF_SCOPED transit = { 0 };
    const struct cli_options *o = &s->options;
    IMPORT_SCOPED im = { .s = s, .secret_type = CKK_GENERIC_SECRET };
    x509_keyfile_guard();
    if (o->type == NULL) {
        TRY(read_file(s, s->argument[1], &im.file, &transit));
    }
    if (transit.size > 0) {
        return key_transit_import(s, &transit);
    }
    if (o->hmac_keys != NULL || o->derived || o->convergent || o->counter_kdf ||
        o->min_decryption != NULL || o->min_encryption != NULL || o->rotate_every != NULL ||
        o->deletion != NULL) {
        return cli_error(
            s, ERR_USAGE,
            "the options for versions, derivation and deletion require a transit backup or export, "
            "without --type; for other keys, use 'ringkeep key config'");
    }
    const struct pqc_row *set = NULL;
    if (s->options.type != NULL) {
        set = key_type_pqc(s->options.type);
    }
    if (set != NULL) {
        TRY(read_seed(&im, set));
    } else if (s->options.type != NULL) {
        TRY(read_secret(&im));
    } else {
        TRY(read_content(&im));
    }
    return import(&im, true);
}

enum err cli_cert_import(struct cli *s)
{
    IMPORT_SCOPED im = { .s = s };
    x509_keyfile_guard();
    TRY(key_file_read(s, s->argument[1], &im.file));
    TRY(read_content(&im));
    return import(&im, false);
}

/* -- public key export -- */

enum err key_public_pem(struct bytes list, struct buf *out)
{
    struct keyfile_public key = { 0 };
    enum err e = client_public_key(list, &key);
    if (e == ERR_OK) {
        e = x509_keyfile_public_pem(&key, out);
    }
    x509_keyfile_drop_public(&key);
    return e;
}

enum err cli_key_public(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    BUF_SCOPED pem = { 0 };
    KEY_MATCH_SCOPED m = { .class = { CKO_PUBLIC_KEY, CKO_PUBLIC_KEY } };
    uint8_t keyring_id[ID_SIZE];
    TRY(key_use_keyring(s, &c, keyring_id));
    TRY(key_match_one(s, c, keyring_id, &m));
    const enum err e = key_public_pem(buf_bytes(&m.attributes), &pem);
    if (e != ERR_OK) {
        return cli_error(s, e,
                         "key export-public: '%s' is not a public key; see 'ringkeep key list'",
                         s->argument[1]);
    }
    if (s->options.out != NULL) {
        TRY(cli_file_write(s, s->options.out, buf_bytes(&pem), 0644, true));
        return output_ok(s);
    }
    return output_result(s, json_pack("{ss%}", "public_key", (const char *)pem.data, pem.size),
                         "%.*s", (int)pem.size, (const char *)pem.data);
}
