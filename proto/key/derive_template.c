/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what a key's DERIVE_TEMPLATE demands of its derived keys. */
#include "proto/key/derive_template.h"

#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

static bool sets(struct bytes list, uint32_t type, bool wanted)
{
    bool value = false;
    return template_get_bool(list, type, &value) == ERR_OK && value == wanted;
}

struct derive_demand derive_template_demand(struct bytes attributes)
{
    struct bytes list;
    if (template_get(attributes, CKA_DERIVE_TEMPLATE, &list) != ERR_OK) {
        return (struct derive_demand){ false, false };
    }
    return (struct derive_demand){ sets(list, CKA_SENSITIVE, true),
                                   sets(list, CKA_EXTRACTABLE, false) };
}

bool derive_template_protects(struct bytes attributes)
{
    const struct derive_demand d = derive_template_demand(attributes);
    return d.sensitive || d.unextractable;
}
