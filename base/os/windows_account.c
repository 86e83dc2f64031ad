/* SPDX-License-Identifier: Apache-2.0 */
/* Identifies the accounts in an access control list. */
#include "base/os/windows_api.h"

#include <lm.h>
#include <sddl.h>

#define FUNCTION_OF(library, name)                                                                 \
    ((__typeof__(&(name)))(void (*)(void))GetProcAddress(library, #name))

struct account_name {
    wchar_t domain[UNLEN + 1], name[UNLEN + 1];
};

static bool look_up(PSID account, struct account_name *out)
{
    DWORD name_size = ARRAYSIZE(out->name), domain_size = ARRAYSIZE(out->domain);
    SID_NAME_USE use;
    return account != NULL &&
           LookupAccountSidW(NULL, account, out->name, &name_size, out->domain, &domain_size, &use);
}

void windows_account_name(PSID account, char out[WINDOWS_ACCOUNT])
{
    struct account_name wide;
    char domain[WINDOWS_ACCOUNT / 2], name[WINDOWS_ACCOUNT / 2], *number = NULL;
    if (look_up(account, &wide) && windows_narrow(wide.domain, domain, sizeof domain) &&
        windows_narrow(wide.name, name, sizeof name)) {
        (void)snprintf(out, WINDOWS_ACCOUNT, "%s%s%s", domain, domain[0] == '\0' ? "" : "\\", name);
    } else if (account != NULL && ConvertSidToStringSidA(account, &number)) {
        (void)snprintf(out, WINDOWS_ACCOUNT, "*%s", number);
        (void)LocalFree(number);
    } else {
        (void)snprintf(out, WINDOWS_ACCOUNT, "an unknown account");
    }
}

static bool is_member(HMODULE library, const wchar_t *group, PSID account)
{
    __auto_type list = FUNCTION_OF(library, NetLocalGroupGetMembers);
    __auto_type release = FUNCTION_OF(library, NetApiBufferFree);
    BYTE *buffer = NULL;
    DWORD count = 0, total = 0;
    if (list == NULL || release == NULL ||
        list(NULL, group, 0, &buffer, MAX_PREFERRED_LENGTH, &count, &total, NULL) != NERR_Success) {
        return false;
    }
    const LOCALGROUP_MEMBERS_INFO_0 *members = (const void *)buffer;
    bool found = false;
    for (DWORD i = 0; i < count && !found; i++) {
        found = EqualSid(members[i].lgrmi0_sid, account);
    }
    (void)release(buffer);
    return found;
}

/* Few applications get here, so the library is loaded only now. The group's name depends on the
 * system's language. */
bool windows_account_is_administrator(PSID account)
{
    DWORD administrators[SECURITY_MAX_SID_SIZE / sizeof(DWORD)], size = sizeof administrators;
    struct account_name group;
    if (account == NULL ||
        !CreateWellKnownSid(WinBuiltinAdministratorsSid, NULL, administrators, &size) ||
        !look_up(administrators, &group)) {
        return false;
    }
    HMODULE library = LoadLibraryExW(L"netapi32.dll", NULL, LOAD_LIBRARY_SEARCH_SYSTEM32);
    if (library == NULL) {
        return false;
    }
    const bool found = is_member(library, group.name, account);
    (void)FreeLibrary(library);
    return found;
}

bool windows_account_is_service(PSID account)
{
    static const SID_IDENTIFIER_AUTHORITY nt = { SECURITY_NT_AUTHORITY };
    if (account == NULL) {
        return false;
    }
    return IsWellKnownSid(account, WinLocalServiceSid) ||
           IsWellKnownSid(account, WinNetworkServiceSid) ||
           (memcmp(GetSidIdentifierAuthority(account), &nt, sizeof nt) == 0 &&
            *GetSidSubAuthorityCount(account) == SECURITY_SERVICE_ID_RID_COUNT &&
            *GetSidSubAuthority(account, 0) == SECURITY_SERVICE_ID_BASE_RID);
}
