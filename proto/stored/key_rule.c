/* SPDX-License-Identifier: Apache-2.0 */
/* Hashes the names in labels and in approval rules. */
#include "proto/stored/key_rule.h"

#include <string.h>

#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/key_state.h"

/* Hashes a key's name and version into an id. Version 0 stands for all versions. */
static void hash_name(struct bytes name, uint32_t version, uint8_t out[ID_SIZE])
{
    static const char domain[] = "ringkeep/1/approval-key";
    uint8_t number[4], hash[DIGEST_SIZE];
    put_u32(number, version);
    const struct bytes parts[] = { bytes_of(domain, sizeof domain), bytes_of(number, sizeof number),
                                   name };
    digest_sha256(parts, sizeof parts / sizeof parts[0], hash);
    memcpy(out, hash, ID_SIZE);
}

void approval_aliases_of(struct bytes attributes, struct approval_aliases *out)
{
    struct bytes value;
    memset(out, 0, sizeof *out);
    if (template_get(attributes, CKA_RINGKEEP_GUARD, &value) == ERR_OK && value.size == ID_SIZE) {
        memcpy(out->inherited, value.data, ID_SIZE);
    }
    if (template_get(attributes, CKA_LABEL, &value) == ERR_OK && value.size > 0) {
        /* drop a trailing NUL */
        if (value.data[value.size - 1] == 0) {
            value.size--;
        }
        const struct key_label label = key_label_parse(value);
        hash_name(label.name, 0, out->name);
        hash_name(label.name, label.version > 0 ? label.version : 1, out->version);
    }
}

void approval_rule_resolve(struct approval_rule *r)
{
    const struct key_label label = key_label_parse(bytes_of_text(r->key_name));
    if (r->key_name[0] != '\0') {
        hash_name(label.name, 0, r->target.aliases.name);
        hash_name(label.name, label.version, r->target.aliases.version);
        memcpy(r->target.object_id, r->target.aliases.version, ID_SIZE);
    }
}
