/* SPDX-License-Identifier: Apache-2.0 */
/* Runs base/os against what Wine lacks: other accounts' rights, group members and TCP options. The
 * linker redirects those imports to this file.
 *
 * imitated.exe tcp        checks the socket options
 * imitated.exe PATH SDDL  judges a configuration as if it and its directory had these rights */
#include "base/os/windows_libc.h"

#include "base/os/windows_api.h"

#include <ws2tcpip.h>

#include <aclapi.h>
#include <assert.h>
#include <lm.h>
#include <mstcpip.h>
#include <sddl.h>

#define IMITATE(name, function)                                                                    \
    __typeof__(&(name)) imitated_##name __asm__("__wrap___imp_" #name) = function
#define ADMINISTRATOR "S-1-5-21-1-2-3-1001"
#define MAXRT 5

static const char *rights;
static DWORD silence_s, in_flight, syn_repeats;
static bool has_tcp_info = true;

static DWORD get_security(HANDLE file,
                          SE_OBJECT_TYPE type,
                          SECURITY_INFORMATION parts,
                          PSID *owner,
                          PSID *group,
                          ACL **list,
                          ACL **audit,
                          PSECURITY_DESCRIPTOR *out)
{
    BOOL present, defaulted;
    (void)file, (void)type, (void)parts, (void)group, (void)audit;
    const bool parsed =
        ConvertStringSecurityDescriptorToSecurityDescriptorA(rights, SDDL_REVISION_1, out, NULL) &&
        GetSecurityDescriptorOwner(*out, owner, &defaulted) &&
        GetSecurityDescriptorDacl(*out, &present, list, &defaulted);
    assert(parsed);
    return ERROR_SUCCESS;
}
IMITATE(GetSecurityInfo, get_security);

static DWORD get_members(LPCWSTR server,
                         LPCWSTR group,
                         DWORD level,
                         BYTE **out,
                         DWORD limit,
                         DWORD *count,
                         DWORD *total,
                         const DWORD_PTR *resume)
{
    assert(server == NULL && wcscmp(group, L"Administrators") == 0 && level == 0);
    assert(limit == MAX_PREFERRED_LENGTH && resume == NULL);
    *count = *total = 2;
    LOCALGROUP_MEMBERS_INFO_0 *members = LocalAlloc(LPTR, *count * sizeof *members);
    (void)ConvertStringSidToSidA("S-1-5-21-1-2-3-500", &members[0].lgrmi0_sid);
    (void)ConvertStringSidToSidA(ADMINISTRATOR, &members[1].lgrmi0_sid);
    *out = (BYTE *)members;
    return NERR_Success;
}

extern __typeof__(&GetProcAddress) real_get_function __asm__("__real___imp_GetProcAddress");
static FARPROC get_function(HMODULE library, const char *name)
{
    FARPROC real = real_get_function(library, name);
    if (real != NULL && strcmp(name, "NetLocalGroupGetMembers") == 0) {
        return (FARPROC)(void (*)(void))get_members;
    }
    return real;
}
IMITATE(GetProcAddress, get_function);

static int set_option(SOCKET s, int level, int name, const char *value, int size)
{
    assert(s != INVALID_SOCKET && level == IPPROTO_TCP && size == sizeof silence_s);
    if (name == MAXRT) {
        memcpy(&silence_s, value, sizeof silence_s);
    }
    return 0;
}
IMITATE(setsockopt, set_option);

static int get_option(SOCKET s, int level, int name, char *value, int *size)
{
    assert(s != INVALID_SOCKET && level == IPPROTO_TCP && name == MAXRT);
    *size = sizeof silence_s;
    memcpy(value, &silence_s, sizeof silence_s);
    return 0;
}
IMITATE(getsockopt, get_option);

static int control(SOCKET s,
                   DWORD code,
                   void *in,
                   DWORD in_size,
                   void *out,
                   DWORD capacity,
                   DWORD *size,
                   WSAOVERLAPPED *overlapped,
                   LPWSAOVERLAPPED_COMPLETION_ROUTINE done)
{
    assert(s != INVALID_SOCKET && overlapped == NULL && done == NULL);
    *size = capacity;
    if (code == SIO_TCP_INITIAL_RTO && in_size == sizeof(TCP_INITIAL_RTO_PARAMETERS)) {
        syn_repeats = ((const TCP_INITIAL_RTO_PARAMETERS *)in)->MaxSynRetransmissions;
        return 0;
    }
    if (code == SIO_TCP_INFO && has_tcp_info && *(const DWORD *)in == 0 &&
        capacity == sizeof(TCP_INFO_v0)) {
        *(TCP_INFO_v0 *)out = (TCP_INFO_v0){ .BytesInFlight = in_flight };
        return 0;
    }
    return SOCKET_ERROR;
}
IMITATE(WSAIoctl, control);

static void check_tcp(void)
{
    const struct sockaddr head = { .sa_family = AF_INET };
    struct os_address address = { .size = sizeof head };
    memcpy(address.data, &head, sizeof head);
    int fd = os_socket_open(&address);
    assert(syn_repeats == 1);
    in_flight = 1;
    assert(os_socket_delivered(fd)); /* nothing would end the wait */
    os_socket_limit_silence(fd, 1500);
    assert(silence_s == 2 && !os_socket_delivered(fd));
    has_tcp_info = false;
    assert(os_socket_delivered(fd));
    has_tcp_info = true;
    in_flight = 0;
    assert(os_socket_delivered(fd));
    os_socket_close(&fd);
}

int main(int count, char **words)
{
    char why[PATH_MAX] = "";
    if (count != 3) {
        check_tcp();
        return 0;
    }
    rights = words[2];
    const bool trusted = os_config_is_trusted(words[1], why, sizeof why);
    (void)printf("%s %s\n", os_file_is_private(open(words[1], O_RDONLY)) ? "private" : "shared",
                 why);
    return !trusted;
}
