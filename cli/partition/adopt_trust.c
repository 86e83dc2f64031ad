/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the trust that the source gives an object. It is reported instead of copied, because
 * the KRCO cannot mark an object as trusted, and a keyring has no trust records. */
#include <string.h>

#include "cli/partition/adopt.h"

#define P11_KIT_DISTRUSTED 0xd8444764UL /* CKA_X_DISTRUSTED */
#define NSS_LEVEL 0xce534350UL          /* CKT_NSS */
#define NSS_PURPOSE 0xce536350UL        /* CKA_TRUST */

static void add(struct adopt_object *o, const char *level, const char *purpose)
{
    const size_t used = strlen(o->trust);
    (void)snprintf(o->trust + used, sizeof o->trust - used, "%s%s%s", used > 0 ? ", " : "", level,
                   purpose);
}

static void add_record(const struct adoption *a, CK_OBJECT_HANDLE record, struct adopt_object *o)
{
    static const char *const levels[] = {
        [1] = "trusted peer", [2] = "trusted CA", [10] = "distrusted"
    };
    static const struct {
        CK_ATTRIBUTE_TYPE type;
        const char *text;
    } purposes[] = { { NSS_PURPOSE + 8, " for TLS servers" },
                     { NSS_PURPOSE + 9, " for TLS clients" },
                     { NSS_PURPOSE + 10, " for code signing" },
                     { NSS_PURPOSE + 11, " for email" } };
    for (size_t i = 0; i < ADOPT_COUNT(purposes); i++) {
        const CK_ULONG level = adopt_number(a, record, purposes[i].type) - NSS_LEVEL;
        if (level < ADOPT_COUNT(levels) && levels[level] != NULL) {
            add(o, levels[level], purposes[i].text);
        }
    }
}

/* A trust record names its certificate by issuer and serial number. */
static enum err find_record(struct adoption *a, struct adopt_object *o)
{
    const struct bytes issuer = adopt_get(&o->template, CKA_ISSUER);
    const struct bytes serial = adopt_get(&o->template, CKA_SERIAL_NUMBER);
    CK_OBJECT_CLASS class = ADOPT_NSS_TRUST;
    CK_ATTRIBUTE list[] = { { CKA_CLASS, &class, sizeof class },
                            { CKA_ISSUER, (void *)(uintptr_t)issuer.data, issuer.size },
                            { CKA_SERIAL_NUMBER, (void *)(uintptr_t)serial.data, serial.size } };
    CK_OBJECT_HANDLE record = CK_INVALID_HANDLE;
    CK_ULONG count = 0;
    if (issuer.size == 0 || serial.size == 0 ||
        a->p11->C_FindObjectsInit(a->session, list, ADOPT_COUNT(list)) != CKR_OK) {
        return ERR_OK; /* other tokens may refuse NSS's class */
    }
    const CK_RV rv = a->p11->C_FindObjects(a->session, &record, 1, &count);
    (void)a->p11->C_FindObjectsFinal(a->session);
    if (rv == CKR_OK && count > 0) {
        add_record(a, record, o);
    }
    return adopt_check(a, "show its trust", rv);
}

enum err adopt_read_trust(struct adoption *a, struct adopt_object *o)
{
    if (adopt_flag(a, o->handle, CKA_TRUSTED)) {
        add(o, "CKA_TRUSTED", "");
    }
    if (o->class != CKO_CERTIFICATE) {
        return ERR_OK;
    }
    if (adopt_flag(a, o->handle, P11_KIT_DISTRUSTED)) {
        add(o, "distrusted", "");
    }
    return find_record(a, o);
}
