/* SPDX-License-Identifier: Apache-2.0 */
/* Reads whether a key's DERIVE_TEMPLATE asks that its derived keys stay unreadable. The core
 * protects exactly these keys, and `key show` identifies them. Pure. */
#ifndef RINGKEEP_PROTO_KEY_DERIVE_TEMPLATE_H
#define RINGKEEP_PROTO_KEY_DERIVE_TEMPLATE_H

#include "base/bytes.h"

/* What every key that is derived from a base key must be. */
struct derive_demand {
    bool sensitive, unextractable;
};
/* Both take the base key's attributes. A key without the template demands nothing. */
struct derive_demand derive_template_demand(struct bytes attributes);
bool derive_template_protects(struct bytes attributes);

#endif
