/* SPDX-License-Identifier: Apache-2.0 */
/* Imports keys and certificates from files, and exports public keys. The whole file is read and
 * checked against the keyring before any object is created. */
#include <assert.h>
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <jansson.h>

#include "base/crypt/x509_keyfile.h"
#include "base/file.h"
#include "client/base/key_id.h"
#include "client/base/limits.h"
#include "client/base/public_key.h"
#include "client/cli/key/match.h"
#include "client/cli/key/pairing.h"
#include "client/cli/key/template.h"
#include "client/cli/key/transit_file.h"
#include "client/cli/key/type.h"
#include "client/cli/key/version.h"
#include "proto/key/curve.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/pqc.h"
#include "proto/key/template.h"

#define KEY_FILE_MAX 131072u
#define OBJECTS ((size_t)2 * KEYFILE_ITEMS)

/* An object that the import will create. */
struct planned {
    uint64_t class;
    struct buf list;
    struct bytes material; /* key material from the file, if any; sent encrypted */
    bool exists;           /* the keyring already has this object */
};
struct import {
    struct cli *s;
    struct secret file;
    struct keyfile content;
    struct planned object[OBJECTS];
    size_t count;
    bool pairs; /* all objects are certificates, which take the CKA_ID of their stored keys */
};

static void end_import(struct import *im)
{
    for (size_t i = 0; i < im->count; i++) {
        buf_drop(&im->object[i].list);
    }
    x509_keyfile_drop(&im->content);
    secret_drop(&im->file);
}
#define IMPORT_SCOPED __attribute__((cleanup(end_import))) struct import

/* -- the file ----------------------------------------------------------------------------- */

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
    TRY(secret_alloc(out, KEY_FILE_MAX + 1));
    enum err e = file_read(fd, out->data, KEY_FILE_MAX + 1, &out->size);
    if (e == ERR_OK && transit != NULL && transit_file_detect(secret_bytes(out))) {
        e = buf_append(transit, secret_bytes(out), LIMIT_TRANSIT_FILE);
        if (e == ERR_OK && out->size > KEY_FILE_MAX) {
            e = buf_read(transit, fd, LIMIT_TRANSIT_FILE);
        }
        secret_drop(out);
    }
    const int why = e == ERR_TOO_LARGE ? EFBIG : errno;
    if (!standard) {
        (void)close(fd);
    }
    if (e != ERR_OK) {
        return cli_error(s, e, "%s: %s", path, strerror(why));
    }
    REQUIRE(out->size <= KEY_FILE_MAX,
            cli_error(s, ERR_TOO_LARGE, "cannot import %s: a key file has at most %u bytes", path,
                      KEY_FILE_MAX));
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

/* -- names ---------------------------------------------------------------------------------- */

/* The file's name without directory and extension. */
static struct bytes file_name(const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash == NULL ? path : slash + 1;
    const char *dot = strrchr(name, '.');
    return bytes_of(name, dot == NULL || dot == name ? strlen(name) : (size_t)(dot - name));
}

/* Adds the default label and CKA_ID. --label and --id replace them only for a `primary` item, which
 * is one that belongs to the file's first key. */
static enum err put_names(const struct import *im,
                          const struct keyfile_item *item,
                          bool primary,
                          struct buf *list)
{
    const struct cli_options *o = &im->s->options;
    const char *path = im->s->argument[1];
    const bool named = item->name[0] != '\0' && (!primary || strcmp(path, "-") == 0);
    if (!primary || o->label == NULL) {
        const struct bytes label = named ? bytes_of_text(item->name) : file_name(path);
        TRY(template_put(list, CKA_LABEL, label));
    }
    if (primary && o->id != NULL) {
        return ERR_OK;
    }
    return template_put(list, CKA_ID, bytes_of(item->id, KEYFILE_ID));
}

static struct planned *plan(struct import *im, uint64_t class)
{
    assert(im->count < OBJECTS);
    struct planned *p = &im->object[im->count++];
    p->class = class;
    return p;
}

/* -- keys --------------------------------------------------------------------------------- */

/* Returns the post-quantum parameter set whose OID is in pub->params, or NULL. */
static const struct pqc_row *pqc_set_of(const struct keyfile_public *pub)
{
    size_t count = 0;
    const struct pqc_row *rows = pqc_rows(&count);
    const struct buf *der = &pub->params;
    for (size_t i = 0; i < count; i++) {
        if (der->size == PQC_OID + 2 && memcmp(der->data + 2, rows[i].oid, PQC_OID) == 0) {
            return &rows[i];
        }
    }
    return NULL;
}

static enum err find_key_type(struct import *im, const struct keyfile_public *pub, uint64_t *type)
{
    const struct pqc_row *set = pqc_set_of(pub);
    if (set != NULL) {
        *type = set->key_type;
        return ERR_OK;
    }
    const struct curve_row *curve = curve_of_params(buf_bytes(&pub->params));
    if (pub->modulus.size > 0) {
        *type = CKK_RSA;
    } else if (curve == NULL) {
        *type = 0;
    } else {
        *type = curve->key_type;
    }
    REQUIRE(pub->modulus.size > 0 || curve != NULL,
            cli_error(im->s, ERR_CURVE, "%s: %s", im->s->argument[1], err_text(ERR_CURVE)));
    return ERR_OK;
}

static enum err plan_public(struct import *im, const struct keyfile_item *item, bool primary)
{
    struct planned *p = plan(im, CKO_PUBLIC_KEY);
    uint64_t type = 0;
    TRY(find_key_type(im, &item->pub, &type));
    TRY(key_template_begin(im->s, &p->list, CKO_PUBLIC_KEY, type));
    TRY(put_names(im, item, primary, &p->list));
    if (type == CKK_RSA) {
        TRY(template_put(&p->list, CKA_MODULUS, buf_bytes(&item->pub.modulus)));
        return template_put(&p->list, CKA_PUBLIC_EXPONENT, buf_bytes(&item->pub.exponent));
    }
    const struct pqc_row *set = pqc_set_of(&item->pub);
    if (set != NULL) {
        TRY(template_put_u64(&p->list, CKA_PARAMETER_SET, set->number));
        return template_put(&p->list, CKA_VALUE, buf_bytes(&item->pub.point));
    }
    TRY(template_put(&p->list, CKA_EC_PARAMS, buf_bytes(&item->pub.params)));
    return template_put(&p->list, CKA_EC_POINT, buf_bytes(&item->pub.point));
}

static enum err plan_private(struct import *im, const struct keyfile_item *item, bool primary)
{
    struct planned *p = plan(im, CKO_PRIVATE_KEY);
    uint64_t type = 0;
    TRY(find_key_type(im, &item->pub, &type));
    TRY(key_template_begin(im->s, &p->list, CKO_PRIVATE_KEY, type));
    TRY(put_names(im, item, primary, &p->list));
    const struct pqc_row *set = pqc_set_of(&item->pub);
    if (set != NULL) {
        TRY(template_put_u64(&p->list, CKA_PARAMETER_SET, set->number));
    } else if (type != CKK_RSA) {
        TRY(template_put(&p->list, CKA_EC_PARAMS, buf_bytes(&item->pub.params)));
    }
    p->material = secret_bytes(&item->material);
    return plan_public(im, item, primary);
}

static enum err plan_certificate(struct import *im, const struct keyfile_item *item, bool primary)
{
    struct planned *p = plan(im, CKO_CERTIFICATE);
    TRY(template_put_u64(&p->list, CKA_CLASS, CKO_CERTIFICATE));
    TRY(template_put_u64(&p->list, CKA_CERTIFICATE_TYPE, CKC_X_509));
    TRY(template_put_bool(&p->list, CKA_TOKEN, true));
    TRY(template_put_bool(&p->list, CKA_PRIVATE, false));
    if (primary) {
        TRY(key_template_names(im->s, &p->list));
    }
    TRY(put_names(im, item, primary, &p->list));
    TRY(template_put(&p->list, CKA_SUBJECT, buf_bytes(&item->subject)));
    TRY(template_put(&p->list, CKA_ISSUER, buf_bytes(&item->issuer)));
    TRY(template_put(&p->list, CKA_SERIAL_NUMBER, buf_bytes(&item->serial)));
    return template_put(&p->list, CKA_VALUE, buf_bytes(&item->der));
}

static const struct keyfile_item *find_primary(const struct keyfile *f, bool keys)
{
    for (size_t i = 0; i < f->count; i++) {
        if ((f->item[i].kind == KEYFILE_CERTIFICATE) != keys) {
            return &f->item[i];
        }
    }
    return NULL;
}

/* Plans the objects for one item of the file. Keys are skipped unless `keys` is set. */
static enum err plan_item(struct import *im,
                          const struct keyfile_item *item,
                          bool keys,
                          bool primary)
{
    switch (item->kind) {
        case KEYFILE_CERTIFICATE: return plan_certificate(im, item, primary);
        case KEYFILE_PRIVATE:
            if (!keys) {
                return ERR_OK;
            }
            return plan_private(im, item, primary);
        case KEYFILE_PUBLIC:
            if (!keys) {
                return ERR_OK;
            }
            return plan_public(im, item, primary);
        default: abort();
    }
}

static enum err plan_content(struct import *im, bool keys)
{
    const struct keyfile *f = &im->content;
    const struct keyfile_item *first = find_primary(f, keys);
    if (first == NULL) {
        return cli_error(
            im->s, ERR_DATA_INVALID, "%s: %s", im->s->argument[1],
            keys ? "the file has certificates, but no key; use 'ringkeep cert import'"
                 : "the file has no certificate; to import keys, use 'ringkeep key import'");
    }
    for (size_t i = 0; i < f->count; i++) {
        TRY(plan_item(im, &f->item[i], keys, memcmp(f->item[i].id, first->id, KEYFILE_ID) == 0));
    }
    return ERR_OK;
}

/* -- secret keys -------------------------------------------------------------------------- */

/* Decodes hex text in place, ignoring white space. It must yield exactly `size` bytes. */
static bool from_hex(struct secret *text, size_t size)
{
    size_t digits = 0;
    for (size_t i = 0; i < text->size; i++) {
        if (!isspace(text->data[i])) {
            text->data[digits++] = text->data[i];
        }
    }
    SECRET_SCOPED copy = { 0 };
    if (digits != 2 * size || secret_alloc(&copy, digits + 1) != ERR_OK) {
        return false;
    }
    assert(text->data != NULL);
    memcpy(copy.data, text->data, digits);
    text->size = size;
    return hex_to((const char *)copy.data, text->data, size) == ERR_OK;
}

/* Reads a key file of exactly `size` bytes, raw or in hex. */
static enum err read_sized(struct import *im, size_t size)
{
    struct cli *s = im->s;
    TRY(key_file_read(s, s->argument[1], &im->file));
    if (im->file.size != size && !from_hex(&im->file, size)) {
        return cli_error(s, ERR_DATA_INVALID,
                         "cannot import %s: --type requires exactly %zu bytes, raw or in hex",
                         s->argument[1], size);
    }
    return ERR_OK;
}

static enum err plan_seed(struct import *im, const struct pqc_row *set)
{
    TRY(read_sized(im, set->private_size));
    const enum err e = x509_keyfile_seed(set->name, secret_bytes(&im->file), &im->content);
    if (e == ERR_OK) {
        return plan_content(im, true);
    }
    return cli_error(im->s, e, "%s: %s", im->s->argument[1], im->content.why);
}

static enum err plan_secret(struct import *im)
{
    struct cli *s = im->s;
    uint64_t type = 0;
    size_t size = 0;
    TRY(key_template_secret(s, &type, &size));
    TRY(read_sized(im, size));
    struct planned *p = plan(im, CKO_SECRET_KEY);
    TRY(key_template_begin(s, &p->list, CKO_SECRET_KEY, type));
    if (s->options.label == NULL) {
        TRY(template_put(&p->list, CKA_LABEL, file_name(s->argument[1])));
    }
    p->material = secret_bytes(&im->file);
    return client_key_id_default(&p->list, NULL);
}

/* -- the keyring -------------------------------------------------------------------------- */

/* A stored object matches a planned one by class and CKA_ID, and a certificate also by value. */
static bool on_present(void *arg, const struct ringkeep_object *o)
{
    struct import *im = arg;
    const struct bytes list = bytes_of(o->attributes, o->attributes_size);
    for (size_t i = 0; i < im->count; i++) {
        struct planned *p = &im->object[i];
        const bool fits = template_equal_in(list, buf_bytes(&p->list), CKA_CLASS) &&
                          template_equal_in(list, buf_bytes(&p->list), CKA_ID);
        p->exists =
            p->exists || (fits && (p->class != CKO_CERTIFICATE ||
                                   template_equal_in(list, buf_bytes(&p->list), CKA_VALUE)));
    }
    return true;
}

/* Marks the planned objects that the keyring has already. */
static enum err find_present(struct import *im, struct ringkeep_client *c, const uint8_t *keyring)
{
    for (size_t i = 0; i < im->count; i++) {
        BUF_SCOPED wanted = { 0 };
        struct bytes id = { NULL, 0 };
        if (template_get(buf_bytes(&im->object[i].list), CKA_ID, &id) != ERR_OK) {
            continue;
        }
        TRY(template_put_u64(&wanted, CKA_CLASS, im->object[i].class));
        TRY(template_put(&wanted, CKA_ID, id));
        TRY((enum err)ringkeep_find_matching(c, keyring, wanted.data, wanted.size, on_present, im));
    }
    return ERR_OK;
}

static enum err check_present(struct import *im,
                              struct ringkeep_client *c,
                              const uint8_t keyring_id[ID_SIZE])
{
    char hex[129] = "";
    struct bytes id = { NULL, 0 };
    size_t fresh = 0;
    const enum err e = find_present(im, c, keyring_id);
    if (e != ERR_OK) {
        return client_use_fail(im->s, e, "find");
    }
    for (size_t i = 0; i < im->count; i++) {
        const struct planned *p = &im->object[i];
        if (!p->exists) {
            fresh++;
        }
        if ((p->exists && p->class != CKO_PUBLIC_KEY && p->class != CKO_CERTIFICATE) ||
            (i + 1 == im->count && fresh == 0)) {
            (void)!template_get(buf_bytes(&p->list), CKA_ID, &id);
            return cli_error(
                im->s, ERR_EXISTS,
                "cannot import: the keyring already contains this object, with CKA_ID %s",
                id.size <= 64 ? hex_from(id, hex) : "");
        }
    }
    return ERR_OK;
}

static enum err create_objects(struct import *im,
                               struct ringkeep_client *c,
                               const uint8_t keyring_id[ID_SIZE],
                               struct key_listing *l)
{
    for (size_t i = 0; i < im->count; i++) {
        const struct planned *p = &im->object[i];
        if (p->exists) {
            continue;
        }
        bool is_private = false; /* also true for a public wrapping key */
        (void)!template_get_bool(buf_bytes(&p->list), CKA_PRIVATE, &is_private);
        const enum err e = (enum err)(
            p->material.size > 0 || is_private
                ? ringkeep_import(c, keyring_id, p->list.data, p->list.size, p->material.data,
                                  p->material.size, true, key_listing_object, l)
                : ringkeep_create_public(c, keyring_id, p->list.data, p->list.size,
                                         key_listing_object, l));
        if (e != ERR_OK) {
            return client_use_fail(im->s, e,
                                   p->class == CKO_CERTIFICATE ? "import of a certificate"
                                                               : "import of a key");
        }
    }
    return ERR_OK;
}

static enum err pair_certificates(struct import *im,
                                  struct ringkeep_client *c,
                                  const uint8_t keyring_id[ID_SIZE])
{
    struct buf *templates[OBJECTS] = { NULL };
    for (size_t i = 0; i < im->count; i++) {
        templates[i] = &im->object[i].list;
    }
    return key_pair_certificates(im->s, c, keyring_id, templates, im->count);
}

static enum err import(struct import *im)
{
    CLIENT_SCOPED *c = NULL;
    uint8_t keyring_id[ID_SIZE];
    struct key_listing l = { .s = im->s };
    TRY(key_use_keyring(im->s, &c, keyring_id));
    if (im->pairs) {
        TRY(pair_certificates(im, c, keyring_id));
    }
    TRY(check_present(im, c, keyring_id));
    if (im->s->options.json) {
        l.rows = json_array();
    } else {
        l.rows = NULL;
    }
    const enum err e = create_objects(im, c, keyring_id, &l);
    key_listing_end(&l, e == ERR_OK);
    return e;
}

enum err cli_key_import(struct cli *s)
{
    BUF_SCOPED transit = { 0 };
    const struct cli_options *o = &s->options;
    IMPORT_SCOPED im = { .s = s };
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
        TRY(plan_seed(&im, set));
    } else if (s->options.type != NULL) {
        TRY(plan_secret(&im));
    } else {
        TRY(read_content(&im));
        TRY(plan_content(&im, true));
    }
    return import(&im);
}

enum err cli_cert_import(struct cli *s)
{
    IMPORT_SCOPED im = { .s = s, .pairs = s->options.id == NULL };
    x509_keyfile_guard();
    TRY(key_file_read(s, s->argument[1], &im.file));
    TRY(read_content(&im));
    TRY(plan_content(&im, false));
    return import(&im);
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
        client_use_ok(s);
    } else if (s->options.json) {
        output_json(
            s, json_pack("{sbss#}", "ok", 1, "public_key", (const char *)pem.data, (int)pem.size));
    } else {
        (void)fwrite(pem.data, 1, pem.size, s->out);
    }
    return ERR_OK;
}
