/* SPDX-License-Identifier: Apache-2.0 */
/* `key encapsulate` and `key decapsulate` establish a shared secret with ML-KEM. One side
 * encapsulates with the other's public key and sends a file; afterwards both keyrings hold the same
 * secret key. */

#include "client/base/key_id.h"
#include "cli/key/match.h"
#include "cli/key/owner.h"
#include "cli/key/template.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

/* Builds the shared secret's template. The default --type is aes:256. */
static enum err secret_template(struct cli *s, struct buf *list)
{
    uint64_t type = CKK_AES;
    size_t size = 32;
    if (s->options.type != NULL) {
        TRY(key_template_secret(s, &type, &size));
    }
    TRY(client_key_id_default(list, NULL)); /* -- id overrides this default -- */
    REQUIRE(
        size == 32,
        cli_error(s, ERR_USAGE, "ML-KEM produces 256-bit secrets; use --type aes:256 or hmac:256"));
    return key_template_begin(s, list, CKO_SECRET_KEY, type);
}

static enum err find_one(struct cli *s,
                         struct ringkeep_client **c,
                         uint8_t keyring_id[ID_SIZE],
                         struct key_match *m)
{
    TRY(key_use_keyring(s, c, keyring_id));
    return key_match_one(s, *c, keyring_id, m);
}

static enum err end_with(struct cli *s, struct key_listing *l, enum err e, const char *what)
{
    key_listing_end(l, e == ERR_OK);
    return cli_checked_as(s, e, what);
}

/* The shared secret as a sealed session object, before it is stored. */
struct session_secret {
    struct buf blob;
    enum err error;
};

static bool on_secret(void *arg, const struct ringkeep_object *o)
{
    struct session_secret *m = arg;
    m->error = buf_append(&m->blob, bytes_of(o->blob, o->blob_size), LIMIT_BLOB);
    return true;
}

/* Writes the ciphertext before storing the secret. The secret is useless without that file, and not
 * every role that may create a key may destroy it. */
static enum err send_and_store(struct cli *s,
                               struct ringkeep_client *c,
                               const uint8_t keyring_id[ID_SIZE],
                               const struct ringkeep_derivation *with)
{
    uint8_t ciphertext[LIMIT_ENCAPSULATED];
    size_t size = sizeof(ciphertext);
    struct session_secret m = { .error = ERR_OK };
    struct key_listing l = { .s = s };
    const struct entry_store store = key_entry_store(s, c, keyring_id, &l);
    const struct bytes list = bytes_of(with->template_tlv, with->template_size);
    enum err e = entry_check_new_label(&store, list); /* the file may be that of the label's key */
    if (e == ERR_OK) {
        e = (enum err)ringkeep_encapsulate(c, keyring_id, with, ciphertext, &size, on_secret, &m);
    }
    if (e == ERR_OK) {
        e = m.error;
    }
    if (e != ERR_OK) {
        buf_drop(&m.blob);
        return client_use_fail(s, e, "key encapsulate");
    }
    e = cli_file_write(s, s->options.out, bytes_of(ciphertext, size), 0644, true);
    if (e == ERR_OK) {
        l = key_listing_begin(s);
        const struct ringkeep_key secret = { .blob = m.blob.data, .blob_size = m.blob.size };
        e = end_with(s, &l, entry_store_secret(&store, &secret, list),
                     "storing the secret, without which the file that was written is of no use");
    }
    buf_drop(&m.blob);
    return e;
}

enum err cli_key_encapsulate(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    KEY_MATCH_SCOPED m = { .class = { CKO_PUBLIC_KEY, CKO_PUBLIC_KEY } };
    BUF_SCOPED list = { 0 };
    uint8_t keyring_id[ID_SIZE];
    if (s->options.out == NULL) {
        return cli_error(s, ERR_USAGE, "key encapsulate requires --out FILE for the ciphertext");
    }
    TRY(secret_template(s, &list));
    TRY(find_one(s, &c, keyring_id, &m));
    const struct ringkeep_derivation with = { .base = { .object_id = m.found[0] },
                                              .mechanism = CKM_ML_KEM,
                                              .template_tlv = list.data,
                                              .template_size = list.size };
    return send_and_store(s, c, keyring_id, &with);
}

enum err cli_key_decapsulate(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    KEY_MATCH_SCOPED m = { .class = { CKO_PRIVATE_KEY, CKO_PRIVATE_KEY } };
    BUF_SCOPED list = { 0 };
    BUF_SCOPED ciphertext = { 0 };
    uint8_t keyring_id[ID_SIZE];
    struct key_listing l = { .s = s };
    if (s->options.in == NULL) {
        return cli_error(
            s, ERR_USAGE,
            "key decapsulate requires --in FILE, the ciphertext from 'ringkeep key encapsulate'");
    }
    TRY(secret_template(s, &list));
    TRY(cli_file_read(s, s->options.in, LIMIT_ENCAPSULATED, &ciphertext));
    TRY(find_one(s, &c, keyring_id, &m));
    struct key_owned k = { .key = { .object_id = m.found[0] } };
    TRY(key_owner_authorize(s, c, keyring_id, &k));
    l = key_listing_begin(s);
    const struct ringkeep_unwrapping with = { .by = k.key,
                                              .mechanism = CKM_ML_KEM,
                                              .wrapped = ciphertext.data,
                                              .wrapped_size = ciphertext.size,
                                              .template_tlv = list.data,
                                              .template_size = list.size,
                                              .token = true };
    const struct entry_store store = key_entry_store(s, c, keyring_id, &l);
    const enum err e = entry_decapsulate(&store, &with);
    key_owner_release(c, keyring_id, &k);
    return end_with(s, &l, e, "key decapsulate");
}
