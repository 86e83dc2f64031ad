/* SPDX-License-Identifier: Apache-2.0 */
/* Loads the key files of --encrypt-to and --decrypt-key. */
#include "cli/audit/keys.h"

#include <string.h>

#include "cli/internal.h"

#define LOADED_SCOPED __attribute__((cleanup(cms_key_drop))) struct keyfile_objects

struct record_key {
    char id[AUDIT_KEY_TEXT];
    uint8_t private_key[32];
    struct audit_cipher cipher;
};

static enum err report(struct cli *s, enum err e, const char *path, const char *wanted)
{
    if (e == ERR_PIN_INCORRECT) {
        return cli_error(s, e, "%s: wrong password for this key", path);
    }
    if (e == ERR_DATA_INVALID || e == ERR_ALGORITHM) {
        return cli_error(s, ERR_DATA_INVALID,
                         "%s has no usable %s: audit exports need RSA (2048 bits or more) or EC on "
                         "a NIST curve, and audit encryption needs X25519",
                         path, wanted);
    }
    return e;
}

enum err audit_keys_recipient(struct cli *s, struct keyfile_objects *out)
{
    SECRET_SCOPED file = { 0 };
    TRY(key_file_read(s, s->options.encrypt_to, &file));
    return report(s, cms_key_load(secret_bytes(&file), false, key_file_password, s, out),
                  s->options.encrypt_to, "certificate or public key");
}

enum err audit_keys_public(struct cli *s, uint8_t out[32])
{
    static const char label[] = "PRIVATE KEY";
    SECRET_SCOPED file = { 0 };
    LOADED_SCOPED key = { NULL, NULL };
    TRY(key_file_read(s, s->options.encrypt_to, &file));
    const bool is_private =
        file.size > 0 && memmem(file.data, file.size, label, strlen(label)) != NULL;
    const enum err e = cms_key_load(secret_bytes(&file), is_private, key_file_password, s, &key);
    if (cms_key_x25519(&key, out, NULL)) {
        return ERR_OK;
    }
    return report(s, e == ERR_OK ? ERR_ALGORITHM : e, s->options.encrypt_to, "public key");
}

static enum err load(struct cli *s, const char *path, struct audit_keys *keys)
{
    SECRET_SCOPED file = { 0 };
    LOADED_SCOPED key = { NULL, NULL };
    struct record_key *next = (struct record_key *)(void *)keys->of_records.data + keys->count;
    uint8_t public_key[32];
    TRY(key_file_read(s, path, &file));
    const enum err e = cms_key_load(secret_bytes(&file), true, key_file_password, s, &key);
    if (cms_key_x25519(&key, public_key, next->private_key)) {
        (void)audit_key_text(public_key, next->id);
        keys->count++;
        return ERR_OK;
    }
    TRY(report(s, e, path, "private key"));
    cms_key_drop(&keys->of_export); /* the last key for exports counts */
    keys->of_export = key;
    key = (struct keyfile_objects){ NULL, NULL };
    return ERR_OK;
}

enum err audit_keys_load(struct cli *s, struct audit_keys *keys)
{
    const size_t count = s->options.decrypt_key_count;
    if (count == 0 || keys->of_records.data != NULL) {
        return ERR_OK;
    }
    TRY(secret_alloc(&keys->of_records, count * sizeof(struct record_key)));
    for (size_t i = 0; i < count; i++) {
        TRY(load(s, s->options.decrypt_key[i], keys));
    }
    return ERR_OK;
}

void audit_keys_drop(struct audit_keys *keys)
{
    cms_key_drop(&keys->of_export);
    secret_drop(&keys->of_records);
}

enum err audit_keys_decrypt(struct audit_keys *keys,
                            const char *id,
                            struct bytes *line,
                            uint8_t plain[AUDIT_PLAIN])
{
    struct record_key *all = (void *)keys->of_records.data;
    size_t at = 0, size = 0;
    while (at < keys->count && strcmp(all[at].id, id) != 0) {
        at++;
    }
    if (at == keys->count) {
        return ERR_WRONG_KEY;
    }
    TRY(audit_decrypt(&all[at].cipher, all[at].private_key, *line, plain, &size));
    *line = bytes_of(plain, size);
    return ERR_OK;
}
