/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes slow requests by their templates and sizes. */
#include "proto/slow.h"

#include "base/crypt/hybrid.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define RSA_4096_MAX 2432u /* maximum bytes of an RSA-4096 key, in an envelope or wrapped */

bool slow_import(struct bytes template_list, size_t size)
{
    return size > RSA_4096_MAX &&
           template_u64_or(template_list, CKA_KEY_TYPE, UINT64_MAX) == CKK_RSA;
}

bool slow_unwrap(struct bytes template_list, size_t size)
{
    uint64_t type = 0;
    /* Without a key type, assume RSA: the unwrapping key's template may supply that type. */
    return size > RSA_4096_MAX &&
           (template_get_u64(template_list, CKA_KEY_TYPE, &type) != ERR_OK || type == CKK_RSA);
}

bool slow_request(const struct core_request *r)
{
    if (r->command == CORE_IMPORT) {
        const struct bytes envelope = r->section[CORE_IN(IMPORT, envelope)];
        const size_t lead = hybrid_lead(envelope);
        return envelope.size > lead &&
               slow_import(r->section[CORE_IN(IMPORT, template)], envelope.size - lead);
    }
    if (r->command == CORE_UNWRAP) { /* with STC, the wrapped key is in the sealed part */
        return slow_unwrap(r->section[CORE_IN(UNWRAP, template)],
                           r->section[CORE_IN(UNWRAP, wrapped)].size + r->sealed.size);
    }
    return r->command == CORE_GENERATE_PAIR &&
           mechanism_is_long(r->mechanism, r->section[CORE_IN(GENERATE_PAIR, public_template)]);
}
