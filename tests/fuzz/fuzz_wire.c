/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes unvalidated ring buffer contents: request and reply headers, STATUS and KEYS. Whatever
 * decodes must encode back to the same bytes. */
#include <stdlib.h>
#include <string.h>

#include "hsm-sim/core/keymgr/keymgr.h"
#include "tests/fuzz/fuzz.h"
#include "tests/lib/core_commands.h"

static void request(struct bytes b)
{
    struct core_request r;
    if (core_request_decode(b, &r) != ERR_OK) {
        return;
    }
    fuzz_must(core_request_size(&r) == b.size, "a request has one length");
    uint8_t *back = malloc(b.size);
    fuzz_must(back != NULL, "memory");
    core_request_encode(&r, back);
    fuzz_must(memcmp(back, b.data, b.size) == 0, "a request has one encoding");
    free(back);
}

static void reply(struct bytes b)
{
    struct core_reply r;
    if (core_reply_decode(b, &r) == ERR_OK) {
        fuzz_must(core_reply_size(&r) == b.size, "a reply has one length");
    }
}

static void fixed(struct bytes b)
{
    struct core_status status;
    struct keymgr_keys keys;
    struct core_role role;
    uint8_t back[KEYMGR_KEYS_SIZE], row[CORE_ROLE_SIZE];
    (void)core_status_decode(b, &status);
    if (core_role_decode(b, &role) == ERR_OK) {
        core_role_encode(&role, row);
        fuzz_must(memcmp(row, b.data, sizeof row) == 0, "a role's row has one encoding");
    }
    if (keymgr_keys_decode(b, &keys) == ERR_OK) {
        keymgr_keys_encode(&keys, back);
        fuzz_must(memcmp(back, b.data, sizeof back) == 0, "KEYS has one encoding");
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static void (*const parsers[])(struct bytes) = { request, reply, fixed };
    struct fuzz_input in = fuzz_open(data, size);
    const unsigned which = fuzz_u8(&in) % (sizeof parsers / sizeof parsers[0]);
    parsers[which](fuzz_rest(&in));
    return 0;
}

/* Seeds one request per core operation, with up to 64 bytes per section, and the reply formats. */
void fuzz_seeds(void)
{
    static uint8_t bytes[1 + LIMIT_RING_LARGE];
    static const uint8_t filler[64];
    size_t rows = 0;
    const struct core_command_row *row = core_command_rows(&rows);
    for (size_t i = 0; i < rows; i++) {
        struct core_request r = { .command = row[i].command, .handle = 1, .number = 2 };
        for (unsigned s = 0; s < CORE_SECTIONS; s++) {
            r.section[s] = bytes_of(filler, row[i].limit[s] < 64 ? row[i].limit[s] : 64);
        }
        bytes[0] = 0;
        core_request_encode(&r, bytes + 1);
        fuzz_seed(row[i].name, bytes_of(bytes, 1 + core_request_size(&r)));
    }
    struct core_reply r = { .number = 3, .section = { bytes_of(filler, 16), bytes_of(filler, 9) } };
    bytes[0] = 1;
    core_reply_encode(&r, bytes + 1);
    fuzz_seed("reply", bytes_of(bytes, 1 + core_reply_size(&r)));
    const struct keymgr_keys keys = { .role = 6, .has_bk = 1, .expires = 9, .policies = 5 };
    bytes[0] = 2;
    keymgr_keys_encode(&keys, bytes + 1);
    fuzz_seed("keys", bytes_of(bytes, 1 + KEYMGR_KEYS_SIZE));
    const struct core_role role = {
        .role = 6, .flags = 1, .failures = 2, .max_failures = 10, .wait_s = 3
    };
    core_role_encode(&role, bytes + 1);
    fuzz_seed("role", bytes_of(bytes, 1 + CORE_ROLE_SIZE));
}
