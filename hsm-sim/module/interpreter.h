/* SPDX-License-Identifier: Apache-2.0 */
/* The WebAssembly interpreter of a module process, which holds one module. Functions return NULL,
 * or the cause of a failure, which is valid until the next call. */
#ifndef RINGKEEP_HSM_SIM_MODULE_INTERPRETER_H
#define RINGKEEP_HSM_SIM_MODULE_INTERPRETER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define INTERPRETER_ARGUMENTS 8u

struct interpreter_memory {
    uint8_t *data;
    size_t size;
};

struct interpreter_options {
    uint32_t pages, depth, locals, table;
    /* Returns an import's number, or -1. type is like "ii:I", with i for i32 and I for i64. */
    int (*find)(const char *name, const char *type);
    /* Runs an import. False ends the module's call. */
    bool (*call)(int import,
                 struct interpreter_memory memory,
                 const uint32_t *arguments,
                 int64_t *result);
};

const char *interpreter_load(const uint8_t *code,
                             size_t size,
                             const struct interpreter_options *options);
/* Runs rk_main for at most `fuel` instructions, then resets the memory and globals. */
const char *interpreter_run(uint32_t fuel);

#endif
