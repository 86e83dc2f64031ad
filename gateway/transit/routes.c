/* SPDX-License-Identifier: Apache-2.0 */
/* The routes below a mount, and the fields that each one reads. A handler sees no other field.
 * tests/lint/route_page.py generates docs/reference/transit-routes.md from these tables. */
#include "gateway/auth/acl.h"
#include "gateway/transit/transit.h"

#define EITHER (IN_BODY | IN_ITEM)
#define NO_DEFAULT .otherwise = NULL

/* clang-format off */
#define KEY_NAME { FIELD_NAME, AS_TEXT, IN_PATH, NO_DEFAULT }
#define HASH_IN_PATH { FIELD_URL_ALGORITHM, AS_TEXT, IN_PATH, NO_DEFAULT }
#define HASH(field) { field, AS_LOWERCASE, IN_BODY, .otherwise = "sha2-256" }
#define BATCH                                                                                      \
    { FIELD_BATCH_INPUT, AS_LIST, IN_BODY, NO_DEFAULT },                                           \
    { FIELD_REFERENCE, AS_TEXT, IN_ITEM, NO_DEFAULT }
#define CIPHER(where)                                                                              \
    { FIELD_CONTEXT, AS_BASE64, where, NO_DEFAULT },                                               \
    { FIELD_ASSOCIATED_DATA, AS_BASE64, where, NO_DEFAULT },                                       \
    { FIELD_NONCE, AS_BASE64, where,                                                               \
      .refusal = "is not supported: the cluster generates every nonce" }
#define SIGNING                                                                                    \
    { FIELD_CONTEXT, AS_BASE64, EITHER, NO_DEFAULT },                                              \
    HASH(FIELD_HASH_ALGORITHM),                                                                    \
    HASH(FIELD_ALGORITHM),                                                                         \
    { FIELD_PREHASHED, AS_FLAG, IN_BODY, NO_DEFAULT },                                             \
    { FIELD_SIGNATURE_ALGORITHM, AS_TEXT, IN_BODY, .choices = "pss|pkcs1v15" },                    \
    { FIELD_SALT_LENGTH, AS_LOWERCASE, IN_BODY, .otherwise = "auto" },                             \
    { FIELD_MARSHALING, AS_CHOICE, IN_BODY, .choices = "asn1|jws" },                               \
    { FIELD_SIGNATURE_CONTEXT, AS_BASE64, EITHER, .refusal = "is not supported" },                 \
    HASH_IN_PATH
#define NO_EXPORT                                                                                  \
    { FIELD_EXPORTABLE, AS_FLAG, IN_BODY, .refusal = stays_inside },                               \
    { FIELD_PLAINTEXT_BACKUP, AS_FLAG, IN_BODY, .refusal = stays_inside }
#define WRAPPED_KEY                                                                                \
    { FIELD_CIPHERTEXT, AS_BASE64, IN_BODY, NO_DEFAULT },                                          \
    { FIELD_HASH_FUNCTION, AS_LOWERCASE, IN_BODY, .otherwise = "sha256" },                         \
    { FIELD_PUBLIC_KEY, AS_TEXT, IN_BODY, NO_DEFAULT }
/* clang-format on */

static const char stays_inside[] =
    "is not supported, because keys never leave the cluster in clear: remove the setting";

/* The most frequent fields come first. */
static const struct field_rule encrypt_fields[] = {
    { FIELD_PLAINTEXT, AS_BASE64, EITHER, NO_DEFAULT },
    CIPHER(EITHER),
    { FIELD_KEY_VERSION, AS_NUMBER, EITHER, NO_DEFAULT },
    BATCH,
    { FIELD_PARTIAL_STATUS, AS_NUMBER, IN_BODY, .otherwise = "400" },
    { FIELD_PADDING, AS_CHOICE, EITHER, .choices = "oaep" },
    { FIELD_TYPE, AS_TEXT, IN_BODY, .otherwise = "aes256-gcm96" },
    { FIELD_CONVERGENT, AS_FLAG, IN_BODY, NO_DEFAULT },
    { FIELD_ROTATE_PERIOD, AS_DURATION, IN_BODY, NO_DEFAULT },
    KEY_NAME,
    { 0 },
};
static const struct field_rule decrypt_fields[] = {
    { FIELD_CIPHERTEXT, AS_VERSIONED, EITHER, NO_DEFAULT },
    CIPHER(EITHER),
    BATCH,
    { FIELD_PARTIAL_STATUS, AS_NUMBER, IN_BODY, .otherwise = "400" },
    { FIELD_PADDING, AS_CHOICE, EITHER, .choices = "oaep|pkcs1v15" },
    KEY_NAME,
    { 0 },
};
static const struct field_rule rewrap_fields[] = {
    { FIELD_CIPHERTEXT, AS_VERSIONED, EITHER, NO_DEFAULT },
    CIPHER(EITHER),
    { FIELD_KEY_VERSION, AS_NUMBER, EITHER, NO_DEFAULT },
    BATCH,
    { FIELD_ENCRYPT_PADDING, AS_CHOICE, EITHER, .choices = "oaep" },
    { FIELD_DECRYPT_PADDING, AS_CHOICE, EITHER, .choices = "oaep" },
    KEY_NAME,
    { 0 },
};
static const struct field_rule datakey_fields[] = {
    { FIELD_BITS, AS_NUMBER, IN_BODY, .otherwise = "256" },
    CIPHER(IN_BODY),
    { FIELD_KEY_VERSION, AS_NUMBER, IN_BODY, NO_DEFAULT },
    { FIELD_PADDING, AS_CHOICE, IN_BODY, .choices = "oaep" },
    { FIELD_PLAINTEXT, AS_TEXT, IN_PATH, NO_DEFAULT },
    KEY_NAME,
    { 0 },
};
static const struct field_rule sign_fields[] = {
    { FIELD_INPUT, AS_BASE64, EITHER, NO_DEFAULT },
    { FIELD_KEY_VERSION, AS_NUMBER, EITHER, NO_DEFAULT },
    SIGNING,
    BATCH,
    KEY_NAME,
    { 0 },
};
static const struct field_rule verify_fields[] = {
    { FIELD_INPUT, AS_BASE64, EITHER, NO_DEFAULT },
    { FIELD_SIGNATURE, AS_VERSIONED, EITHER, NO_DEFAULT },
    { FIELD_HMAC, AS_VERSIONED, EITHER, NO_DEFAULT },
    SIGNING,
    BATCH,
    KEY_NAME,
    { 0 },
};
static const struct field_rule hmac_fields[] = {
    { FIELD_INPUT, AS_BASE64, EITHER, NO_DEFAULT },
    { FIELD_KEY_VERSION, AS_NUMBER, EITHER, NO_DEFAULT },
    HASH(FIELD_ALGORITHM),
    HASH(FIELD_HASH_ALGORITHM),
    BATCH,
    HASH_IN_PATH,
    KEY_NAME,
    { 0 },
};
static const struct field_rule random_fields[] = {
    { FIELD_BYTES, AS_NUMBER, IN_BODY, .otherwise = "32" },
    { FIELD_FORMAT, AS_CHOICE, IN_BODY, .choices = "base64|hex" },
    { FIELD_SOURCE, AS_TEXT, IN_PATH, NO_DEFAULT },
    { FIELD_URL_BYTES, AS_TEXT, IN_PATH, NO_DEFAULT },
    { 0 },
};
static const struct field_rule hash_fields[] = {
    { FIELD_INPUT, AS_BASE64, IN_BODY, NO_DEFAULT },
    HASH(FIELD_ALGORITHM),
    HASH(FIELD_HASH_ALGORITHM),
    { FIELD_FORMAT, AS_CHOICE, IN_BODY, .choices = "hex|base64" },
    HASH_IN_PATH,
    { 0 },
};
static const struct field_rule read_fields[] = {
    { FIELD_CONTEXT, AS_BASE64, IN_QUERY, NO_DEFAULT },
    { 0 },
};
static const struct field_rule create_fields[] = {
    { FIELD_TYPE, AS_TEXT, IN_BODY, .otherwise = "aes256-gcm96" },
    { FIELD_DERIVED, AS_FLAG, IN_BODY, NO_DEFAULT },
    { FIELD_CONVERGENT, AS_FLAG, IN_BODY, NO_DEFAULT },
    { FIELD_KEY_SIZE, AS_NUMBER, IN_BODY, NO_DEFAULT },
    { FIELD_ROTATE_PERIOD, AS_DURATION, IN_BODY, NO_DEFAULT },
    { FIELD_CONTEXT, AS_IGNORED, IN_BODY, NO_DEFAULT },
    NO_EXPORT,
    KEY_NAME,
    { 0 },
};
static const struct field_rule name_fields[] = {
    KEY_NAME,
    { 0 },
};
static const struct field_rule config_fields[] = {
    { FIELD_MIN_DECRYPTION, AS_NUMBER, IN_BODY, NO_DEFAULT },
    { FIELD_MIN_ENCRYPTION, AS_NUMBER, IN_BODY, NO_DEFAULT },
    { FIELD_DELETION_ALLOWED, AS_FLAG, IN_BODY, NO_DEFAULT },
    { FIELD_BIND_CONTEXT, AS_FLAG, IN_BODY, NO_DEFAULT },
    { FIELD_ROTATE_PERIOD, AS_DURATION, IN_BODY, NO_DEFAULT },
    { FIELD_CONVERGENT, AS_FLAG, IN_BODY, .refusal = "can be chosen only when the key is created" },
    NO_EXPORT,
    KEY_NAME,
    { 0 },
};
static const struct field_rule trim_fields[] = {
    { FIELD_MIN_AVAILABLE, AS_NUMBER, IN_BODY, NO_DEFAULT },
    KEY_NAME,
    { 0 },
};
static const struct field_rule import_fields[] = {
    WRAPPED_KEY,
    { FIELD_TYPE, AS_LOWERCASE, IN_BODY, .otherwise = "aes256-gcm96" },
    { FIELD_DERIVED, AS_FLAG, IN_BODY, NO_DEFAULT },
    { FIELD_ALLOW_ROTATION, AS_FLAG, IN_BODY, NO_DEFAULT },
    { FIELD_ROTATE_PERIOD, AS_DURATION, IN_BODY, NO_DEFAULT },
    { FIELD_CONVERGENT, AS_FLAG, IN_BODY,
      .refusal = "is not supported here: use 'ringkeep key import'" },
    NO_EXPORT,
    { 0 },
};
static const struct field_rule import_version_fields[] = {
    WRAPPED_KEY,
    { FIELD_BIND_CONTEXT, AS_FLAG, IN_BODY, NO_DEFAULT },
    { FIELD_VERSION, AS_NUMBER, IN_BODY, .refusal = "cannot be updated: omit it to add a version" },
    { 0 },
};
static const struct field_rule csr_fields[] = {
    { FIELD_CSR, AS_TEXT, IN_BODY, NO_DEFAULT },
    { FIELD_VERSION, AS_NUMBER, IN_BODY, NO_DEFAULT },
    KEY_NAME,
    { 0 },
};
static const struct field_rule set_certificate_fields[] = {
    { FIELD_CERTIFICATE_CHAIN, AS_TEXT, IN_BODY, NO_DEFAULT },
    { FIELD_VERSION, AS_NUMBER, IN_BODY, NO_DEFAULT },
    KEY_NAME,
    { 0 },
};
static const struct field_rule export_fields[] = {
    { FIELD_FORMAT, AS_TEXT, IN_QUERY, NO_DEFAULT },
    { 0 },
};

#define USES (ROUTE_ON_LOOP | ROUTE_BULK)
#define ANY_METHOD (ACL_READ | ACL_UPDATE | ACL_DELETE | ACL_LIST)
const struct route transit_routes[] = {
    { "encrypt/+", "encrypt", transit_use, ACL_UPDATE, USES | ROUTE_CREATES, USE_ENCRYPT,
      .fields = encrypt_fields },
    { "decrypt/+", "decrypt", transit_use, ACL_UPDATE, USES, USE_DECRYPT,
      .fields = decrypt_fields },
    { "sign/+?", "sign", transit_use, ACL_UPDATE, USES, USE_SIGN, .fields = sign_fields },
    { "verify/+?", "verify", transit_use, ACL_UPDATE, USES, USE_VERIFY, .fields = verify_fields },
    { "hmac/+?", "hmac", transit_use, ACL_UPDATE, USES, USE_HMAC, .fields = hmac_fields },
    { "rewrap/+", "rewrap", transit_use, ACL_UPDATE, USES, USE_REWRAP, .fields = rewrap_fields },
    { "datakey/plaintext/+", "datakey", transit_use, ACL_UPDATE, USES, USE_DATAKEY,
      .fields = datakey_fields },
    { "datakey/wrapped/+", "datakey-wrapped", transit_use, ACL_UPDATE, USES, USE_WRAPPED_KEY,
      .fields = datakey_fields },
    { "random/platform?", "random", transit_random, ACL_UPDATE, 0, 0, .fields = random_fields },
    { "random/all?", "random", transit_random, ACL_UPDATE, 0, 0, .fields = random_fields },
    { "random/seal?", "random", transit_random, ACL_UPDATE, 0, 0, .fields = random_fields },
    { "random?", "random", transit_random, ACL_UPDATE, 0, 0, .fields = random_fields },
    { "hash?", "hash", transit_hash, ACL_UPDATE, ROUTE_BULK, 0, .fields = hash_fields },
    { "keys", "key-list", transit_key_list, ACL_LIST, 0, 0, NO_FIELDS },
    { "keys/+", "key-read", transit_key_read, ACL_READ, 0, 0, .fields = read_fields },
    { "keys/+", "key-create", transit_key_create, ACL_UPDATE, ROUTE_CREATES | ROUTE_CHANGES, 0,
      .fields = create_fields },
    { "keys/+", "key-delete", transit_key_delete, ACL_DELETE, ROUTE_CHANGES, 0, NO_FIELDS },
    { "keys/+/soft-delete", "key-disable", transit_key_disable, ACL_DELETE, ROUTE_CHANGES, 0,
      .fields = name_fields },
    { "keys/+/soft-delete-restore", "key-enable", transit_key_enable, ACL_UPDATE,
      ROUTE_CHANGES | ROUTE_SUDO, 0, .fields = name_fields },
    { "keys/+/undelete", "key-undelete", transit_key_undelete, ACL_UPDATE, ROUTE_CHANGES, 0,
      .fields = name_fields },
    { "keys/+/purge", "key-purge", transit_key_purge, ACL_UPDATE, ROUTE_CHANGES | ROUTE_SUDO, 0,
      .fields = name_fields },
    { "keys/+/rotate", "key-rotate", transit_key_rotate, ACL_UPDATE, ROUTE_CHANGES, 0,
      .fields = name_fields },
    { "keys/+/config", "key-config", transit_key_configure, ACL_UPDATE, ROUTE_CHANGES, 0,
      .fields = config_fields },
    { "keys/+/trim", "key-trim", transit_key_trim, ACL_UPDATE, ROUTE_CHANGES, 0,
      .fields = trim_fields },
    { "keys/+/import", "import", transit_import, ACL_UPDATE, ROUTE_CHANGES, 0,
      .fields = import_fields },
    { "keys/+/import_version", "import-version", transit_import_version, ACL_UPDATE, ROUTE_CHANGES,
      0, .fields = import_version_fields },
    { "keys/+/csr", "csr", transit_csr, ACL_UPDATE, ROUTE_USES_KEY, 0, .fields = csr_fields },
    { "keys/+/set-certificate", "set-certificate", transit_set_certificate, ACL_UPDATE,
      ROUTE_CHANGES, 0, .fields = set_certificate_fields },
    { "wrapping_key", "wrapping-key", transit_wrapping_key, ACL_READ, ROUTE_CHANGES, 0, NO_FIELDS },
    { "export/public-key/+?", "export-public", transit_export_public, ACL_READ, 0, 0,
      .fields = export_fields },
    { "export/certificate-chain/+?", "export-chain", transit_export_public, ACL_READ, 0,
      EXPORT_CHAIN, NO_FIELDS },
    { "export/*", "export", transit_refuse, ANY_METHOD, 0, 0, NO_FIELDS },
    { "byok-export/*", "export", transit_refuse, ANY_METHOD, 0, 0, NO_FIELDS },
    { "backup/+", "backup", transit_refuse, ANY_METHOD, 0, 0, NO_FIELDS },
    { "restore?", "restore", transit_refuse, ANY_METHOD, 0, 0, NO_FIELDS },
    { 0 },
};
