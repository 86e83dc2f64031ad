/* SPDX-License-Identifier: Apache-2.0 */
/* Generates the default CKA_ID. It is random because it must be known before the key exists: a
 * keyring's policies may forbid changing it afterwards. */
#include "client/base/key_id.h"

#include "base/random.h"
#include "proto/key/pkcs11_numbers.h"

struct bytes client_key_id(struct bytes list)
{
    struct bytes id = { NULL, 0 };
    if (template_get(list, CKA_ID, &id) == ERR_OK) {
        return id;
    }
    return bytes_of(NULL, 0);
}

enum err client_key_id_default(struct buf *own, struct buf *public_part)
{
    uint8_t id[ID_SIZE];
    if (client_key_id(buf_bytes(own)).size > 0) {
        return ERR_OK;
    }
    random_fill(random_system(), id, sizeof id);
    TRY(template_put(own, CKA_ID, bytes_of(id, sizeof id)));
    if (public_part != NULL && public_part->size > 0) {
        return template_put(public_part, CKA_ID, bytes_of(id, sizeof id));
    }
    return ERR_OK;
}
