/* SPDX-License-Identifier: Apache-2.0 */
/* Host names and IP addresses on Windows. */
#include "base/os/windows_api.h"

#include <ws2tcpip.h>

/* The headers of MinGW-w64 10 lack these; later ones have them. */
#pragma GCC diagnostic ignored "-Wredundant-decls"
WINSOCK_API_LINKAGE INT WSAAPI GetAddrInfoExCancel(HANDLE *lookup);
WINSOCK_API_LINKAGE INT WSAAPI GetAddrInfoExOverlappedResult(OVERLAPPED *state);

static int look_up(const wchar_t *host,
                   const wchar_t *port,
                   struct os_lookup how,
                   ADDRINFOEXW **out)
{
    const ADDRINFOEXW hints = { .ai_socktype = SOCK_STREAM,
                                .ai_flags = how.numeric ? AI_NUMERICHOST : 0 };
    if (how.numeric || how.timeout_ms == 0) {
        return GetAddrInfoExW(host, port, NS_ALL, NULL, &hints, out, NULL, NULL, NULL, NULL);
    }
    HANDLE_SCOPED done = CreateEventW(NULL, TRUE, FALSE, NULL);
    HANDLE lookup = NULL;
    OVERLAPPED state = { .hEvent = done };
    if (done == NULL) {
        return EAI_MEMORY;
    }
    const int error =
        GetAddrInfoExW(host, port, NS_ALL, NULL, &hints, out, NULL, &state, NULL, &lookup);
    if (error != WSA_IO_PENDING) {
        return error;
    }
    const DWORD timeout_ms = how.timeout_ms * (how.first_server ? 1 : WINDOWS_NAME_SERVERS);
    if (WaitForSingleObject(done, timeout_ms) != WAIT_OBJECT_0) {
        (void)GetAddrInfoExCancel(&lookup);
        (void)WaitForSingleObject(done, INFINITE); /* the cancellation still writes to `state` */
    }
    return GetAddrInfoExOverlappedResult(&state);
}

unsigned os_resolve(const char *host,
                    const char *port,
                    struct os_lookup how,
                    struct os_address *out,
                    unsigned capacity)
{
    wchar_t wide_host[NI_MAXHOST], wide_port[NI_MAXSERV];
    ADDRINFOEXW *found = NULL;
    unsigned count = 0;
    windows_network_start();
    /* An empty name would mean this machine. */
    if (host[0] == '\0' || port[strspn(port, "0123456789")] != '\0' ||
        !windows_widen(host, wide_host, NI_MAXHOST) ||
        !windows_widen(port, wide_port, NI_MAXSERV) ||
        look_up(wide_host, wide_port, how, &found) != 0) {
        return 0;
    }
    for (const ADDRINFOEXW *a = found; a != NULL && count < capacity;
         a = (const void *)a->ai_next) {
        if (a->ai_addrlen <= sizeof out->data) {
            out[count] = (struct os_address){ .size = (uint32_t)a->ai_addrlen };
            memcpy(out[count++].data, a->ai_addr, a->ai_addrlen);
        }
    }
    FreeAddrInfoExW(found);
    return count;
}

bool os_ip_is_valid(const char *text, size_t size)
{
    struct in6_addr address;
    return inet_pton(size == 4 ? AF_INET : AF_INET6, text, &address) == 1;
}

void os_ip_format(struct bytes address, char out[OS_IP_TEXT])
{
    if (inet_ntop(address.size == 4 ? AF_INET : AF_INET6, address.data, out, OS_IP_TEXT) == NULL) {
        out[0] = '\0';
    }
}
