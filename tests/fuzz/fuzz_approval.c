/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes SSH signatures, approval rules and the annex. Every input goes to all the parsers. */
#include <stdlib.h>
#include <string.h>

#include "base/crypt/crypt.h"
#include "base/crypt/sshsig.h"
#include "proto/approval.h"
#include "proto/stored/key_rule.h"
#include "sks/annex.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct annex annex;
    BUF_SCOPED decoded = { 0 };
    struct bytes input = bytes_of(data, size);
    struct approval_rule rule;
    uint8_t signer[DIGEST_SIZE], encoded[LIMIT_APPROVAL_RULE];
    char *text = size > 0 ? strndup((const char *)data, size) : NULL;
    fuzz_must(crypt_init() == ERR_OK, "OpenSSL starts");
    (void)!sshsig_verify(input, APPROVAL_APPROVE, bytes_of_text("text"), signer);
    (void)!sshsig_decode(text != NULL ? text : "", &decoded, LIMIT_SSH_SIGNATURE);
    free(text);
    if (annex_decode(input, &annex) == ERR_OK) {
        for (unsigned type = ANNEX_DOMAINS; type < ANNEX_TYPES; type++) {
            annex_remove(&annex, (enum annex_type)type);
        }
        fuzz_must(annex.size == 0, "an annex has only known sections");
    }
    approval_aliases_of(input, &rule.target.aliases);
    if (approval_rule_next(&input, &rule) == ERR_OK) {
        fuzz_must(bytes_equal(bytes_of(encoded, approval_rule_encode(&rule, encoded)),
                              bytes_of(data, size - input.size)),
                  "a rule has one encoding");
        approval_rule_resolve(&rule);
    }
    return 0;
}

void fuzz_seeds(void)
{
    static const char armored[] =
        "U1NIU0lHAAAAAQAAAH8AAAAic2stZWNkc2Etc2hhMi1uaXN0cDI1NkBvcGVuc3NoLmNvbQAAAAhu"
        "aXN0cDI1NgAAAEEEZd4V/st+w837Vw+oercc4fGOidWXawcFfNu/9f+Ft2Bn2FCYtpA7rYK+sMmI"
        "958fKV6cEoXFgLGZg2Eg7Ru/fgAAAARzc2g6AAAAEHJpbmdrZWVwLWFwcHJvdmUAAAAAAAAABnNo"
        "YTI1NgAAAHgAAAAic2stZWNkc2Etc2hhMi1uaXN0cDI1NkBvcGVuc3NoLmNvbQAAAEkAAAAhAPpv"
        "CEZXbUn/ZxvbCWkIUQxV6UHMJw1t9d9ykpecCiwVAAAAIBoCgWNz67GkuujMGZCnp9aN2O6tFvge"
        "v1K3y3TFeVi+AQAAAAc=";
    const struct approval_rule rule = { .target.operation = APPROVAL_INVITE,
                                        .need = 1,
                                        .count = 1,
                                        .life_s = 60,
                                        .approver = { { { 1 }, "a" } } };
    BUF_SCOPED signature = { 0 };
    uint8_t encoded[LIMIT_APPROVAL_RULE];
    fuzz_must(sshsig_decode(armored, &signature, LIMIT_SSH_SIGNATURE) == ERR_OK,
              "the seed decodes");
    fuzz_seed("armored", bytes_of_text(armored));
    fuzz_seed("signature", buf_bytes(&signature));
    fuzz_seed("rule", bytes_of(encoded, approval_rule_encode(&rule, encoded)));
    const struct approval_rule named = {
        .target = { .operation = APPROVAL_KEY, .keyring_id = { 1 }, .object_id = { 2 } },
        .key_name = "orders@2"
    };
    fuzz_seed("named", bytes_of(encoded, approval_rule_encode(&named, encoded)));
    fuzz_seed("annex", bytes_of("\1\0\1\0x\5\0\1\0y", 10));
}
