/* SPDX-License-Identifier: Apache-2.0 */
/* The profile objects (PKCS#11 Profiles 3.1); conf_oasis.c has the cases. */
#include "tests/conformance/conformance.h"

static bool has_profile(CK_ULONG id)
{
    CK_OBJECT_CLASS profile = CKO_PROFILE;
    CK_ATTRIBUTE list[] = { { CKA_CLASS, &profile, sizeof(profile) },
                            { CKA_PROFILE_ID, &id, sizeof(id) } };
    CK_OBJECT_HANDLE o = 0;
    return conf_count(list, 2, &o) == 1 && conf_number(o, CKA_PROFILE_ID) == id &&
           conf_flag(o, CKA_TOKEN) == 1 && conf_flag(o, CKA_PRIVATE) == 0;
}

/* Checks that the three profile objects are public and cannot be changed, destroyed or copied. */
void conf_profiles(void)
{
    CK_OBJECT_CLASS profile = CKO_PROFILE;
    CK_ATTRIBUTE by_class = { CKA_CLASS, &profile, sizeof(profile) };
    CK_ATTRIBUTE label = CONF_LABEL("other");
    CK_OBJECT_HANDLE o = 0;
    check(conf_count(&by_class, 1, &o) == 3, "three profiles");
    check(has_profile(CKP_BASELINE_PROVIDER), "baseline provider");
    check(has_profile(CKP_EXTENDED_PROVIDER), "extended provider");
    check(has_profile(CKP_AUTHENTICATION_TOKEN), "authentication token");
    want(CKR_ACTION_PROHIBITED, f->C_SetAttributeValue(session, o, &label, 1),
         "a profile is not changed");
    want(CKR_ACTION_PROHIBITED, f->C_DestroyObject(session, o), "a profile cannot be destroyed");
    want(CKR_ACTION_PROHIBITED, f->C_CopyObject(session, o, NULL, 0, &o),
         "a profile cannot be copied");
}
