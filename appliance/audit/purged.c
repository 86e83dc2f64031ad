/* SPDX-License-Identifier: Apache-2.0 */
/* Tells `audit prove` whether a key whose purge is in the log has stayed erased. */
#include "keyring/store/purged.h"

#include "appliance/audit/read.h"
#include "appliance/command/find.h"

static bool read_id(struct admin_request *r, const char *name, uint8_t out[ID_SIZE])
{
    const char *text = admin_argument(r, name);
    return text != NULL && hex_to(text, out, ID_SIZE) == ERR_OK;
}

/* The keyring may have been deleted, so only its id is taken. */
static enum err list_holders(struct admin_request *r, const struct store_view *view)
{
    uint8_t keyring_id[ID_SIZE], id[ID_SIZE];
    struct purged_copies copies;
    bool is_back = false;
    REQUIRE(read_id(r, "keyring", keyring_id) && read_id(r, "object", id), ERR_USAGE);
    TRY(purged_is_back(view, keyring_id, id, &is_back));
    TRY(purged_find_copies(view, keyring_id, id, &copies));
    admin_number(r, "purge_undone", is_back);
    for (unsigned i = 0; i < copies.count; i++) {
        admin_row_begin(r);
        admin_text(r, "label", copies.label[i]);
        admin_row_end(r);
    }
    return ERR_OK;
}

void admin_audit_purged(struct admin_request *r)
{
    admin_find_rows(r, list_holders);
}
