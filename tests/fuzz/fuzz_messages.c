/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes frames as read from a socket, and each message of proto/table/frame.def as the listeners
 * unpack it. Whatever unpacks must pack again. */
#include <protobuf-c/protobuf-c.h>
#include <stdlib.h>

#include "admin.pb-c.h"
#include "base/limits.h"
#include "client.pb-c.h"
#include "command.pb-c.h"
#include "peer.pb-c.h"
#include "proto/frame.h"
#include "tests/fuzz/fuzz.h"
#include "tests/lib/raw_frame.h"

static const struct {
    const char *name;
    const ProtobufCMessageDescriptor *descriptor;
} messages[] = {
#define FRAME(number, name, message) { #name, &ringkeep__##message##__descriptor },
#include "proto/table/frame.def"
#undef FRAME
    { "REPLY_CLIENT", &ringkeep__reply__descriptor },
    { "REPLY_ADMIN", &ringkeep__admin_reply__descriptor },
    { "REPLY_PEER", &ringkeep__peer_reply__descriptor },
    { "WELCOME", &ringkeep__join_welcome__descriptor },
    { "COMMAND", &ringkeep__command__descriptor },
    { "KEYRING_ROW", &ringkeep__keyring_row__descriptor },
    { "CLUSTER_ROW", &ringkeep__cluster_row__descriptor },
    { "OUTCOME_ROW", &ringkeep__outcome_row__descriptor },
    { "LOGIN_ROW", &ringkeep__login_row__descriptor },
    { "MEMBER_FACTS", &ringkeep__member_facts__descriptor },
};
#define MESSAGES (sizeof messages / sizeof messages[0])

static void stream(struct bytes input)
{
    struct frame f;
    size_t used = 0;
    while (frame_parse(input, LIMIT_FRAME_CLIENT, &f, &used) == ERR_OK && used > 0) {
        fuzz_must(used <= input.size && f.payload.size + FRAME_HEAD <= LIMIT_FRAME_CLIENT + 4u,
                  "a frame lies in its input and under its bound");
        input = bytes_of(input.data + used, input.size - used);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = fuzz_open(data, size);
    struct message_arena *arena = NULL;
    BUF_SCOPED packed = { 0 };
    void *message = NULL;
    const unsigned which = fuzz_u8(&in) % (MESSAGES + 1);
    if (which == MESSAGES) {
        stream(fuzz_rest(&in));
        return 0;
    }
    const void *type = messages[which].descriptor;
    const struct bytes input = fuzz_rest(&in);
    if (message_unpack(type, input, &arena, &message) == ERR_OK ||
        message_unpack_lenient(type, input, &arena, &message) == ERR_OK) {
        (void)message_top_field(message);
        fuzz_must(message_pack(&packed, message, LIMIT_FRAME_PEER) == ERR_OK,
                  "what unpacks packs again");
    }
    message_drop(&arena);
    return 0;
}

/* Encodes a message with a dummy value in every field, and returns its size. */
static size_t fill(const ProtobufCMessageDescriptor *m, uint8_t *out)
{
    size_t n = 0;
    for (unsigned i = 0; i < m->n_fields; i++) {
        const ProtobufCFieldDescriptor *f = &m->fields[i];
        const bool sized = f->type == PROTOBUF_C_TYPE_BYTES || f->type == PROTOBUF_C_TYPE_STRING;
        const uint64_t key =
            (uint64_t)f->id << 3 | (sized || f->type == PROTOBUF_C_TYPE_MESSAGE ? 2u : 0u);
        for (uint64_t k = key; k > 0 || n == 0; k >>= 7) {
            out[n++] = (uint8_t)((k & 0x7f) | (k > 0x7f ? 0x80 : 0));
        }
        if (f->type == PROTOBUF_C_TYPE_MESSAGE) {
            const size_t size = fill(f->descriptor, out + n + 2);
            out[n] = (uint8_t)((size & 0x7f) | 0x80);
            out[n + 1] = (uint8_t)(size >> 7);
            n += 2 + size;
        } else if (sized) {
            out[n++] = 16;
            for (unsigned b = 0; b < 16; b++) {
                out[n++] = 'a';
            }
        } else {
            out[n++] = 1;
        }
    }
    return n;
}

void fuzz_seeds(void)
{
    static uint8_t out[65536];
    for (unsigned i = 0; i < MESSAGES; i++) {
        out[0] = (uint8_t)i;
        fuzz_seed(messages[i].name, bytes_of(out, 1 + fill(messages[i].descriptor, out + 1)));
    }
    BUF_SCOPED frames = { 0 };
    out[0] = MESSAGES;
    fuzz_must(
        buf_append(&frames, bytes_of(out, 1), 1024) == ERR_OK &&
            frame_append(&frames, FRAME_HELLO, 7, bytes_of(out, 9), LIMIT_FRAME_CLIENT) == ERR_OK &&
            frame_append(&frames, FRAME_SIGN, 8, bytes_of(out, 90), LIMIT_FRAME_CLIENT) == ERR_OK,
        "frames can be made");
    fuzz_seed("STREAM", buf_bytes(&frames));
}
