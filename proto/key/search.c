/* SPDX-License-Identifier: Apache-2.0 */
/* Extracts the attributes that the search index covers (class, label and id) from attribute
 * lists. */
#include "proto/key/search.h"

#include <assert.h>
#include <p11-kit/pkcs11.h>

#include "base/limits.h"
#include "proto/key/template.h"

uint32_t search_type(unsigned attribute)
{
    static const uint32_t types[SEARCH_ATTRIBUTES] = {
        [SEARCH_CLASS] = CKA_CLASS,
        [SEARCH_LABEL] = CKA_LABEL,
        [SEARCH_ID] = CKA_ID,
    };
    assert(attribute < SEARCH_ATTRIBUTES);
    return types[attribute];
}

struct bytes search_value(struct bytes list, unsigned attribute)
{
    struct bytes value = { NULL, 0 };
    if (template_get(list, search_type(attribute), &value) == ERR_OK) {
        return value;
    }
    return bytes_of(NULL, 0);
}

enum err search_template(struct bytes list, struct buf *out)
{
    for (unsigned i = 0; i < SEARCH_ATTRIBUTES; i++) {
        const struct bytes value = search_value(list, i);
        size_t max_size = LIMIT_SEARCH_VALUE;
        if (i == SEARCH_CLASS) {
            max_size = sizeof(uint64_t);
        }
        if (value.size == 0 || value.size > max_size) {
            continue;
        }
        TRY(template_put(out, search_type(i), value));
    }
    return ERR_OK;
}

bool search_names_a_key(struct bytes list)
{
    return search_value(list, SEARCH_LABEL).size > 0 || search_value(list, SEARCH_ID).size > 0;
}
