/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes one connection to the KMS socket: HTTP/2, gRPC, the request and its ciphertext. Each reply
 * is delayed until the next call, or until the connection has closed. */
#include <sys/socket.h>
#include <unistd.h>

#include "tests/fuzz/fuzz.h"

#include "gateway/kms/grpc.h"
#include "gateway/kms/kms.h"
#include "kms.pb-c.h"
#include "proto/frame.h"

static void reply(struct grpc_call *call)
{
    MESSAGE_SCOPED *arena = NULL;
    BUF_SCOPED sealed = { 0 };
    void *message = NULL;
    uint32_t version = 0;
    if (message_unpack_lenient(&ringkeep__kms_request__descriptor, call->message, &arena,
                               &message) == ERR_OK) {
        const Ringkeep__KmsRequest *q = message;
        if (kms_parse_ciphertext(bytes_of(q->data.data, q->data.len), &version, &sealed) ==
            ERR_OK) {
            fuzz_must(version > 0 && sealed.size >= 28, "a version, a nonce and a tag");
            grpc_reply(call, GRPC_OK, buf_bytes(&sealed));
            return;
        }
    }
    grpc_reply(call, GRPC_INVALID_ARGUMENT, call->message);
}

static void on_call(void *arg, struct grpc_call *call)
{
    static struct grpc_call *waiting;
    (void)arg;
    if (waiting != NULL) {
        reply(waiting);
    }
    waiting = call;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct grpc_service service = { on_call, NULL };
    struct net_listener *listener = NULL;
    int fds[2] = { -1, -1 };
    fuzz_must(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds) == 0 &&
                  grpc_open(uv_default_loop(), -1, &service, &listener) == ERR_OK,
              "a connection");
    net_adopt(listener, fds[0]);
    (void)send(fds[1], data, size, MSG_NOSIGNAL);
    (void)uv_run(uv_default_loop(), UV_RUN_NOWAIT);
    if (size % 2 == 0) {
        on_call(NULL, NULL);
    }
    net_listener_close(listener);
    (void)uv_run(uv_default_loop(), UV_RUN_DEFAULT);
    on_call(NULL, NULL);
    (void)close(fds[1]);
    return 0;
}

/* A HEADERS and a DATA frame. */
#define CALL(id)                                                                                   \
    "\0\0\30\1\4\0\0\0" id "\203\206\204\1\1h\137\20application/grpc"                              \
    "\0\0\70\0\1\0\0\0" id "\0\0\0\0\63\12\61vault:v1:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"
void fuzz_seeds(void)
{
    static const char two[] =
        "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0" CALL("\1") CALL("\3");
    fuzz_seed("two", bytes_of(two, sizeof two - 1));
}
