/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether a key can be stored here before Vault is changed or asked for it. */
#include "base/crypt/x509_keyfile.h"
#include "client/link/internal.h"
#include "gateway/copy/internal.h"
#include "proto/key/key_type.h"
#include "proto/key/pqc.h"
#include "proto/policy.h"

#define ML_DSA_SEED 32u

/* Vault exports a seed, which this machine's OpenSSL expands. */
static enum err check_post_quantum(struct copy *x, const struct key_type_row *t)
{
    static const uint8_t seed[ML_DSA_SEED];
    KEYFILE_SCOPED file = { 0 };
    const struct pqc_row *row = pqc_find(t->key_type, t->size);
    if (row == NULL) {
        return ERR_OK;
    }
    const enum err e = x509_keyfile_seed(row->name, bytes_of(seed, sizeof seed), &file);
    if (e == ERR_ALGORITHM || (pqc_needs(t->key_type) & ~x->abilities) != 0) {
        return COPY_REFUSE(x, "%s requires OpenSSL 3.5 (Debian 13) here and on every member",
                           row->name);
    }
    return e;
}

static enum err read_support(struct copy *x)
{
    if (!x->has_support) {
        TRY((enum err)ringkeep_policies_within(x->mount->client, x->mount->keyring_id,
                                               &x->keyring_policies, &x->abilities, 0));
        x->has_support = true;
    }
    return ERR_OK;
}

enum err copy_check_support(struct copy *x, const char *type, enum copy_route by)
{
    const struct key_type_row *t = key_type_named(type);
    REQUIRE(t != NULL, ERR_UNSUPPORTED);
    TRY(read_support(x));
    const bool pair = key_type_is_pair(t);
    const struct {
        bool needed;
        enum policy policy;
        const char *name;
    } needs[] = {
        { true, POLICY_KEY_MANAGEMENT, "key_management" },
        { pair, POLICY_NON_LOCAL_SIGN, "non_local_sign" },
        { by == BY_BYOK && pair, POLICY_PRIVATE_UNWRAP, "private_unwrap" },
        { by == BY_BYOK && !pair, POLICY_SECRET_UNWRAP, "secret_unwrap" },
    };
    for (size_t i = 0; i < sizeof needs / sizeof needs[0]; i++) {
        if (needs[i].needed && x->keyring_policies.effective[needs[i].policy] == 0) {
            return COPY_REFUSE(x, "this key requires the keyring policy %s=1", needs[i].name);
        }
    }
    return check_post_quantum(x, t);
}
