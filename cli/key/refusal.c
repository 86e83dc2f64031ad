/* SPDX-License-Identifier: Apache-2.0 */
/* Foresees refusals from the login's role, the keyring's policies and the objects' attributes. */
#include "cli/key/refusal.h"

#include <string.h>

#include "client/base/text.h"
#include "client/link/internal.h"
#include "proto/core.h"
#include "proto/key/gate.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/role.h"

static enum err refuse(enum err e)
{
    client_text_clear();
    return e;
}

static unsigned role_of(const struct record_store *store)
{
    return ringkeep_login_role(store->client, store->keyring_id);
}

/* Leaves `out` empty if the object cannot be read. */
static void read_attributes(const struct record_store *store, const uint8_t *id, struct buf *out)
{
    struct ringkeep_object o;
    (void)!record_find(store, id, 0, out, &o);
}

enum err key_refusal_of_write(const struct record_store *store)
{
    REQUIRE(role_of(store) != ROLE_CU, refuse(ERR_ROLE));
    return ERR_OK;
}

enum err key_refusal_of_destruction(const struct record_store *store, const uint8_t id[ID_SIZE])
{
    BUF_SCOPED attributes = { 0 };
    bool destroyable = true;
    TRY(key_refusal_of_write(store));
    read_attributes(store, id, &attributes);
    (void)!template_get_bool(buf_bytes(&attributes), CKA_DESTROYABLE, &destroyable);
    REQUIRE(destroyable, refuse(ERR_PROHIBITED));
    return ERR_OK;
}

/* -- blobs -- */

static enum err check_role(const struct record_store *store, unsigned core_command)
{
    const enum err e = core_command_may(core_command_find(core_command), role_of(store));
    REQUIRE(e != ERR_ROLE, refuse(e));
    return ERR_OK;
}

static enum err check_policy(const struct ringkeep_policies *p, enum policy policy)
{
    char text[LIMIT_ERROR_TEXT];
    if (p->effective[policy] != 0) {
        return ERR_OK;
    }
    (void)policy_denial_text(policy_denial(POLICY_OF_KEYRING, policy), text);
    client_text_set("%s", text);
    return ERR_POLICY;
}

static enum gate_class gate_class_of(struct bytes attributes)
{
    const uint64_t class = template_u64_or_zero(attributes, CKA_CLASS);
    if (class == CKO_PRIVATE_KEY) {
        return GATE_PRIVATE_KEY;
    }
    return class == CKO_SECRET_KEY ? GATE_SECRET_KEY : GATE_OTHER;
}

static enum err check_masking(const struct ringkeep_policies *p, enum gate_class class)
{
    struct policy_set set;
    _Static_assert(sizeof set.value == sizeof p->effective, "RINGKEEP_POLICIES");
    memcpy(set.value, p->effective, sizeof set.value);
    TRY(check_policy(p, POLICY_PARTITION_VERSION));
    return check_policy(p, gate_policy(GATE_MASKING, class, policy_bits(&set)));
}

enum err key_refusal_of_extraction(const struct record_store *store, const struct inventory *v)
{
    struct ringkeep_policies p;
    TRY(check_role(store, CORE_BLOB_EXTRACT));
    if (ringkeep_policies(store->client, store->keyring_id, &p) != ERR_OK) {
        return ERR_OK;
    }
    const bool class_matters = check_masking(&p, GATE_PRIVATE_KEY) != ERR_OK ||
                               check_masking(&p, GATE_SECRET_KEY) != ERR_OK;
    for (size_t i = 0; class_matters && i < v->count; i++) {
        BUF_SCOPED attributes = { 0 };
        if (!named_is_selected(&v->item[i])) {
            continue;
        }
        if (inventory_is_key(&v->item[i])) {
            read_attributes(store, v->item[i].id, &attributes);
        }
        TRY(check_masking(&p, gate_class_of(buf_bytes(&attributes))));
    }
    client_text_clear();
    return ERR_OK;
}

enum err key_refusal_of_rollover(const struct record_store *store, bool start)
{
    struct ringkeep_policies p;
    const unsigned step = start ? CORE_MASKING_START : CORE_MASKING_END;
    TRY(check_role(store, step));
    if (!start || ringkeep_policies(store->client, store->keyring_id, &p) != ERR_OK) {
        return ERR_OK;
    }
    return check_masking(&p, GATE_OTHER);
}
