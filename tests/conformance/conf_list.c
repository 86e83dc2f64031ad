/* SPDX-License-Identifier: Apache-2.0 */
/* Prints "slot" and "object" lines for a script to compare before and after an event. */
#include <stdio.h>

#include "tests/conformance/conformance.h"

void conf_keep(void)
{
    CK_OBJECT_HANDLE made[2], data = 0;
    want(CKR_OK, conf_token_pair("kept", &made[0], &made[1]), "a token key pair is generated");
    want(CKR_OK, conf_data("kept data", &yes, &data), "a token data object is created");
}

void conf_list(void)
{
    CK_OBJECT_HANDLE found[64];
    CK_ULONG n = 0;
    CK_ATTRIBUTE token = { CKA_TOKEN, &yes, 1 };
    printf("slot %lu\n", slot);
    want(CKR_OK, f->C_FindObjectsInit(session, &token, 1), "C_FindObjectsInit");
    want(CKR_OK, f->C_FindObjects(session, found, 64, &n), "C_FindObjects");
    want(CKR_OK, f->C_FindObjectsFinal(session), "C_FindObjectsFinal");
    for (CK_ULONG i = 0; i < n; i++) {
        CK_BYTE unique[64] = "", label[64] = "";
        CK_ATTRIBUTE a[] = { { CKA_UNIQUE_ID, unique, sizeof(unique) },
                             { CKA_LABEL, label, sizeof(label) } };
        want(CKR_OK, f->C_GetAttributeValue(session, found[i], a, 2), "C_GetAttributeValue");
        printf("object %lu %.*s %.*s class %lu\n", found[i], (int)a[0].ulValueLen, (char *)unique,
               (int)a[1].ulValueLen, (char *)label, conf_number(found[i], CKA_CLASS));
    }
}
