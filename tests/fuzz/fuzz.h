/* SPDX-License-Identifier: Apache-2.0 */
/* What the libFuzzer targets share: reading an input piece by piece, writing seeds,
 * and a short script language for requests to the core. A target defines
 * LLVMFuzzerTestOneInput and fuzz_seeds; run with --seeds=DIR it writes its seeds
 * there and ends. One thread. */
#ifndef RINGKEEP_TESTS_FUZZ_FUZZ_H
#define RINGKEEP_TESTS_FUZZ_FUZZ_H

#include "base/bytes.h"
#include "proto/core.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerInitialize(int *argc, char ***argv);
/* Each target's own: calls fuzz_seed for what it wants to begin with. */
void fuzz_seeds(void);
void fuzz_seed(const char *name, struct bytes data);

struct fuzz_input {
    const uint8_t *at;
    size_t left;
};
struct fuzz_input fuzz_open(const uint8_t *data, size_t size);
/* Zero where the input is at its end. */
uint8_t fuzz_u8(struct fuzz_input *in);
uint16_t fuzz_u16(struct fuzz_input *in);
/* At most this many bytes. */
struct bytes fuzz_bytes(struct fuzz_input *in, size_t size);
struct bytes fuzz_rest(struct fuzz_input *in);

/* The condition is a rule of the product: a breach is a finding. */
void fuzz_must(bool holds, const char *rule);

/* A request as a script: u8 row of proto/table/core.def, u8 handle, u8 number, u8 mechanism,
 * u8 sections, then each {u8 item; item 0: u16 size, bytes}, u8 section to change
 * (0xff none), u16 offset, u8 xor. Items above 0 are the target's own good pieces. */
#define FUZZ_LITERAL 0u
#define FUZZ_UNCHANGED 0xffu
typedef struct bytes (*fuzz_item_cb)(void *arg, unsigned item);
struct fuzz_request {
    struct core_request request;
    const struct core_command_row *row;
    unsigned handle; /* for the target to choose */
    uint8_t changed[LIMIT_RING_LARGE];
};
void fuzz_request_read(struct fuzz_input *in,
                       fuzz_item_cb item,
                       void *arg,
                       struct fuzz_request *out);

/* Writes one for a seed. */
struct fuzz_section {
    unsigned item; /* FUZZ_LITERAL: bytes */
    struct bytes bytes;
};
struct fuzz_line {
    unsigned command; /* CORE_.. */
    uint8_t handle, number, mechanism, count;
    struct fuzz_section section[CORE_SECTIONS];
};
void fuzz_line_write(struct buf *out, const struct fuzz_line *line);

/* For a verb that no line is written for: this handle, short sections of zeros. */
void fuzz_line_plain(const struct core_command_row *row, uint8_t handle, struct buf *out);

#endif
