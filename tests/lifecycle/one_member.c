/* SPDX-License-Identifier: Apache-2.0 */
/* Preloaded into the test's applications. While ONLY_MEMBER holds an IPv4 address, connections to
 * other addresses are refused, so that failover cannot hide a member that does not serve. */
#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

int connect(int fd, __CONST_SOCKADDR_ARG addr, socklen_t len)
{
    const struct sockaddr_in *to = addr.__sockaddr_in__;
    const char *only = secure_getenv("ONLY_MEMBER");
    if (only != NULL && only[0] != '\0' && to->sin_family == AF_INET &&
        to->sin_addr.s_addr != inet_addr(only)) {
        errno = ECONNREFUSED;
        return -1;
    }
    return (int)syscall(SYS_connect, fd, to, len);
}
