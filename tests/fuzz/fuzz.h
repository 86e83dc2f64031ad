/* SPDX-License-Identifier: Apache-2.0 */
/* Shared code for the libFuzzer targets: input parsing, seed writing, and a small script format for
 * core requests. A target defines LLVMFuzzerTestOneInput and fuzz_seeds. With --seeds=DIR, it
 * writes its seeds there and exits. Single-threaded. */
#ifndef RINGKEEP_TESTS_FUZZ_FUZZ_H
#define RINGKEEP_TESTS_FUZZ_FUZZ_H

#include "base/bytes.h"
#include "proto/core.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerInitialize(int *argc, char ***argv);
/* Defined by each target; calls fuzz_seed for each initial input. */
void fuzz_seeds(void);
void fuzz_seed(const char *name, struct bytes data);

struct fuzz_input {
    const uint8_t *at;
    size_t left;
};
struct fuzz_input fuzz_open(const uint8_t *data, size_t size);
/* These return zero at the end of the input. */
uint8_t fuzz_u8(struct fuzz_input *in);
uint16_t fuzz_u16(struct fuzz_input *in);
/* Consumes `size` bytes, or fewer at the end of the input. */
struct bytes fuzz_bytes(struct fuzz_input *in, size_t size);
struct bytes fuzz_rest(struct fuzz_input *in);

/* Asserts an invariant of the product; a violation is a finding. */
void fuzz_must(bool holds, const char *rule);

/* Script format of a request: u8 row of proto/table/core.def, u8 handle, u8 number, u8 mechanism,
 * u8 sections, then for each section {u8 item; for item 0: u16 size, bytes}, u8 section to change
 * (0xff for none), u16 offset, u8 xor. Items above 0 select valid data that the target provides. */
#define FUZZ_LITERAL 0u
#define FUZZ_UNCHANGED 0xffu
typedef struct bytes (*fuzz_item_cb)(void *arg, unsigned item);
struct fuzz_request {
    struct core_request request;
    const struct core_command_row *row;
    unsigned handle; /* an index that the target maps to a real handle */
    uint8_t changed[LIMIT_RING_LARGE];
};
void fuzz_request_read(struct fuzz_input *in,
                       fuzz_item_cb item,
                       void *arg,
                       struct fuzz_request *out);

/* Types for writing a request script as a seed. */
struct fuzz_section {
    unsigned item; /* a target's item, or FUZZ_LITERAL to use `bytes` */
    struct bytes bytes;
};
struct fuzz_line {
    unsigned command; /* a CORE_* operation */
    uint8_t handle, number, mechanism, count;
    struct fuzz_section section[CORE_SECTIONS];
};
void fuzz_line_write(struct buf *out, const struct fuzz_line *line);

/* Writes a default seed for an operation that has none: this handle, and short sections of
 * zeros. */
void fuzz_line_plain(const struct core_command_row *row, uint8_t handle, struct buf *out);

#endif
