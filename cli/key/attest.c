/* SPDX-License-Identifier: Apache-2.0 */
/* `key attest` writes a core's statement about a key, and `key verify-attestation` checks it
 * offline. The file is a JSON object whose field "attestation" holds the signed bytes in base64. */
#include <string.h>

#include "base/crypt/base64.h"
#include "base/utc.h"
#include "client/attest.h"
#include "cli/admin/admin.h"
#include "cli/key/show.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/policy.h"

#define FILE_MAX ((size_t)8 * ATTESTATION_MAX)

static enum err read_nonce(struct cli *s, uint8_t space[LIMIT_ATTESTATION_NONCE], struct bytes *out)
{
    const char *hex = s->options.nonce;
    *out = bytes_of("", 0);
    if (hex == NULL) {
        return ERR_OK;
    }
    const size_t size = strlen(hex) / 2;
    if (size == 0 || size > LIMIT_ATTESTATION_NONCE || hex_to(hex, space, size) != ERR_OK) {
        return cli_error(s, ERR_USAGE, "--nonce takes 1 to %u bytes in hexadecimal",
                         LIMIT_ATTESTATION_NONCE);
    }
    *out = bytes_of(space, size);
    return ERR_OK;
}

static enum err write_attestation(struct cli *s, struct bytes attestation)
{
    char text[BASE64_SIZE(ATTESTATION_MAX)], line[sizeof text + 32];
    (void)base64_from(attestation, text);
    (void)snprintf(line, sizeof line, "{\"attestation\": \"%s\"}\n", text);
    if (s->options.out != NULL) {
        TRY(cli_file_write(s, s->options.out, bytes_of_text(line), 0644, true));
        return output_ok(s);
    }
    return output_result(s, json_pack("{ss}", "attestation", text), "%s", line);
}

enum err cli_key_attest(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    KEY_MATCH_SCOPED m = { .class = { CKO_PRIVATE_KEY, CKO_SECRET_KEY } };
    uint8_t keyring_id[ID_SIZE], space[LIMIT_ATTESTATION_NONCE], attestation[ATTESTATION_MAX];
    size_t size = sizeof attestation;
    struct bytes nonce;
    TRY(read_nonce(s, space, &nonce));
    TRY(key_use_keyring(s, &c, keyring_id));
    TRY(key_match_one(s, c, keyring_id, &m));
    const enum err e = client_attest(c, keyring_id, m.found[0], nonce, attestation, &size);
    if (e == ERR_PROHIBITED) {
        return cli_error(s, e,
                         "'%s' cannot be attested, because it was imported or derived, or has been "
                         "extractable; create a new key with 'ringkeep key create'",
                         s->argument[1]);
    }
    TRY(cli_checked(s, e));
    return write_attestation(s, bytes_of(attestation, size));
}

/* -- verifying -- */

static enum err decode(struct bytes file, struct buf *out)
{
    json_t *root = json_loadb((const char *)file.data, file.size, JSON_REJECT_DUPLICATES, NULL);
    const json_t *text = json_object_get(root, "attestation");
    enum err e = ERR_MALFORMED;
    if (json_is_string(text)) {
        e = base64_to(json_string_value(text), json_string_length(text), out, FILE_MAX);
    }
    json_decref(root);
    return e;
}

static bool is_listed(const char *list, const char *fingerprint)
{
    char one[2 * FINGERPRINT_TEXT];
    while (*list != '\0') {
        list += strspn(list, ", ");
        const size_t size = strcspn(list, ",");
        (void)snprintf(one, sizeof one, "%.*s", (int)size, list);
        if (fingerprint_matches(one, fingerprint)) {
            return true;
        }
        list += size;
    }
    return false;
}

static json_t *describe(const struct attestation_signer *by,
                        const char *core,
                        const struct attestation_claims *c,
                        bool is_private)
{
    char time[32], cluster[2 * ID_SIZE + 1], keyring[2 * ID_SIZE + 1],
        nonce[2 * LIMIT_ATTESTATION_NONCE + 1];
    (void)utc_format(by->time_s, UTC_RFC3339, time, sizeof time);
    return json_pack(
        "{ssssssssssss%sbsbsb}", "core", core, "cluster_id",
        hex_from(bytes_of(by->cluster_id, ID_SIZE), cluster), "keyring_id",
        hex_from(bytes_of(c->keyring_id, ID_SIZE), keyring), "time", time, "nonce",
        hex_from(c->nonce, nonce), "release", (const char *)c->release.data, c->release.size,
        "cloning_allowed",
        policy_on(c->policies, is_private ? POLICY_PRIVATE_CLONING : POLICY_SECRET_CLONING),
        "blobs_allowed",
        policy_on(c->policies, is_private ? POLICY_PRIVATE_MASKING : POLICY_SECRET_MASKING),
        "never_extractable", 1);
}

static enum err report(struct cli *s,
                       const struct attestation_signer *by,
                       const char *core,
                       const struct attestation_claims *c)
{
    KEY_MATCH_SCOPED m = { 0 };
    BUF_SCOPED pem = { 0 };
    const bool is_private = template_u64_or_zero(c->attributes, CKA_CLASS) == CKO_PRIVATE_KEY;
    memcpy(m.found[0], c->object_id, ID_SIZE);
    TRY(buf_append(&m.attributes, c->attributes, LIMIT_ATTESTATION_CLAIMS));
    if (is_private) {
        TRY(key_public_pem(c->attributes, &pem));
    }
    if (s->options.out != NULL) {
        REQUIRE(is_private,
                cli_error(s, ERR_USAGE, "a secret key has no public key to write; omit --out"));
        TRY(cli_file_write(s, s->options.out, buf_bytes(&pem), 0644, true));
    }
    json_t *fields = describe(by, core, c, is_private);
    REQUIRE(fields != NULL, ERR_MALFORMED);
    (void)json_object_set_new(fields, "ok", json_true());
    (void)json_object_set_new(fields, "public_key", json_stringn((const char *)pem.data, pem.size));
    key_show_after(s, fields, &m);
    if (is_private && s->options.out == NULL) {
        output_text(s, "%.*s", (int)pem.size, (const char *)pem.data);
    }
    return ERR_OK;
}

enum err cli_key_verify_attestation(struct cli *s)
{
    BUF_SCOPED file = { 0 };
    BUF_SCOPED attestation = { 0 };
    uint8_t space[LIMIT_ATTESTATION_NONCE];
    char core[FINGERPRINT_TEXT];
    struct attestation_signer by;
    struct attestation_claims c;
    struct bytes nonce;
    TRY(read_nonce(s, space, &nonce));
    if (s->options.core == NULL) {
        return cli_error(s, ERR_USAGE,
                         "name the cores that you trust with --core; 'ringkeep status --verbose' "
                         "on each member shows its fingerprint");
    }
    TRY(cli_file_text(s, s->argument[0], FILE_MAX, &file));
    if (decode(buf_bytes(&file), &attestation) != ERR_OK ||
        attestation_open(buf_bytes(&attestation), &by, &c) != ERR_OK) {
        return cli_error(
            s, ERR_SIGNATURE_INVALID,
            "%s is no attestation, or was changed after 'ringkeep key attest' wrote it",
            s->argument[0]);
    }
    format_fingerprint(by.identity, core);
    if (!is_listed(s->options.core, core)) {
        return cli_error(s, ERR_SIGNATURE_INVALID,
                         "the attestation is signed by the core %s, which --core does not name; "
                         "ask the cluster's administrator for the fingerprints of all members",
                         core);
    }
    if (nonce.size > 0 && !bytes_equal(nonce, c.nonce)) {
        return cli_error(s, ERR_SIGNATURE_INVALID,
                         "the attestation has another nonce; ask for a new one with yours");
    }
    return report(s, &by, core, &c);
}
