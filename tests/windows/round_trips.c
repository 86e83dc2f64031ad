/* SPDX-License-Identifier: Apache-2.0 */
/* round_trips.exe PORT: prints how many messages a local echo server returns in a second. It makes
 * the three socket calls that the DLL makes for a signature, and does nothing else. */
#include <stdio.h>
#include <stdlib.h>
#include <winsock2.h>

static int round_trip(SOCKET s)
{
    char byte = 0;
    fd_set readable = { 1, { s } };
    return send(s, &byte, 1, 0) == 1 && select(0, &readable, NULL, NULL, NULL) == 1 &&
           recv(s, &byte, 1, 0) == 1;
}

int main(int argc, char **argv)
{
    WSADATA data;
    unsigned count = 0;
    if (argc != 2 || WSAStartup(MAKEWORD(2, 2), &data) != 0) {
        return 2;
    }
    const struct sockaddr_in server = { .sin_family = AF_INET,
                                        .sin_port = htons((u_short)strtoul(argv[1], NULL, 10)),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    const SOCKET s = socket(AF_INET, SOCK_STREAM, 0);
    if (connect(s, (const struct sockaddr *)&server, sizeof server) != 0) {
        return 1;
    }
    for (const ULONGLONG end = GetTickCount64() + 1000; GetTickCount64() < end; count++) {
        if (!round_trip(s)) {
            return 1;
        }
    }
    printf("%u\n", count);
    return closesocket(s);
}
