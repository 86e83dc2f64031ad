/* SPDX-License-Identifier: Apache-2.0 */
/* A key's use does not unseal its attributes, so only a refusal pays for reading the note. */
#include "hsm-sim/core/worker/narrowed.h"

#include "proto/key/narrowing.h"
#include "proto/key/pkcs11_numbers.h"

/* Which attribute of which key can cause a command's error. */
static const struct suspect {
    unsigned command;
    enum err error;
    unsigned section;
    uint32_t type;
} suspects[] = {
    { CORE_SIGN, ERR_KEY_USAGE, CORE_IN(SIGN, blob), CKA_SIGN },
    { CORE_VERIFY, ERR_KEY_USAGE, CORE_IN(VERIFY, blob), CKA_VERIFY },
    { CORE_ENCRYPT, ERR_KEY_USAGE, CORE_IN(ENCRYPT, blob), CKA_ENCRYPT },
    { CORE_ENCRYPT, ERR_MECHANISM, CORE_IN(ENCRYPT, blob), CKA_ALLOWED_MECHANISMS },
    { CORE_DECRYPT, ERR_KEY_USAGE, CORE_IN(DECRYPT, blob), CKA_DECRYPT },
    { CORE_DECRYPT, ERR_MECHANISM, CORE_IN(DECRYPT, blob), CKA_ALLOWED_MECHANISMS },
    { CORE_DERIVE, ERR_KEY_USAGE, CORE_IN(DERIVE, blob), CKA_DERIVE },
    { CORE_UNWRAP, ERR_KEY_USAGE, CORE_IN(UNWRAP, blob), CKA_UNWRAP },
    { CORE_WRAP, ERR_KEY_USAGE, CORE_IN(WRAP, blob), CKA_WRAP },
    { CORE_WRAP, ERR_NOT_WRAPPABLE, CORE_IN(WRAP, blob), CKA_WRAP },
    { CORE_WRAP, ERR_NOT_WRAPPABLE, CORE_IN(WRAP, key), CKA_WRAP_WITH_TRUSTED },
    { CORE_WRAP, ERR_UNEXTRACTABLE, CORE_IN(WRAP, key), CKA_EXTRACTABLE },
};

static uint64_t denial_of(struct worker *w, const struct core_request *r, const struct suspect *s)
{
    KEY_USE_SCOPED use = { 0 };
    if (key_use_open(&use, w, r->handle, r->section[s->section], SEAL_A) != ERR_OK) {
        return 0;
    }
    return narrowing_denial(narrowing_about(narrowing_of(use.opened.a), s->type));
}

void worker_narrowed_explain(struct worker *w, const struct core_request *r, enum err e)
{
    if (e == ERR_OK) {
        return;
    }
    for (size_t i = 0; i < sizeof suspects / sizeof suspects[0] && w->denial == 0; i++) {
        if (suspects[i].command == r->command && suspects[i].error == e) {
            w->denial = denial_of(w, r, &suspects[i]);
        }
    }
}
