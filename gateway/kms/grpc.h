/* SPDX-License-Identifier: Apache-2.0 */
/* A gRPC server for small unary calls, without TLS. nghttp2 speaks HTTP/2. Loop thread only. */
#ifndef RINGKEEP_GATEWAY_KMS_GRPC_H
#define RINGKEEP_GATEWAY_KMS_GRPC_H

#include <stdatomic.h>

#include "http/stream.h"

enum grpc_status {
    GRPC_OK = 0,
    GRPC_INVALID_ARGUMENT = 3,
    GRPC_DEADLINE_EXCEEDED = 4,
    GRPC_NOT_FOUND = 5,
    GRPC_RESOURCE_EXHAUSTED = 8,
    GRPC_FAILED_PRECONDITION = 9,
    GRPC_UNIMPLEMENTED = 12,
    GRPC_UNAVAILABLE = 14
};

/* A call stays valid until grpc_reply, which must run exactly once, even if the peer has gone. */
struct grpc_call {
    char path[64];
    struct bytes message;
    atomic_bool abandoned; /* nobody waits for the reply; any thread may read it */
};

struct grpc_service {
    void (*call)(void *arg, struct grpc_call *call);
    void *arg;
};

/* fd is as in struct net_options. The service must outlive the listener. */
enum err grpc_open(uv_loop_t *loop,
                   int fd,
                   struct grpc_service *service,
                   struct net_listener **out) MUST_USE;
/* `data` is the response message for GRPC_OK, and otherwise the error's text. */
void grpc_reply(struct grpc_call *call, enum grpc_status status, struct bytes data);

#endif
