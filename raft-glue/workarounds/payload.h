/* SPDX-License-Identifier: Apache-2.0 */
/* The payload of a command's log entry: u64 index, u32 size, u32 zero, the packed Command, and zero
 * padding to a multiple of 8.
 *
 * libraft loses a log whose entries have other lengths. Its open segments store no index, so the
 * one in the payload detects a renumbered tail. */
#ifndef RINGKEEP_RAFT_GLUE_WORKAROUNDS_PAYLOAD_H
#define RINGKEEP_RAFT_GLUE_WORKAROUNDS_PAYLOAD_H

#include "base/bytes.h"

#define PAYLOAD_HEAD 16u

static inline size_t payload_size(size_t command_size)
{
    return (PAYLOAD_HEAD + command_size + 7u) & ~(size_t)7u;
}
/* Fills payload_size(command.size) bytes; the index is set once it is known. */
void payload_write(uint8_t *out, struct bytes command);
void payload_set_index(uint8_t *payload, uint64_t index);
/* Extracts the command. ERR_CORRUPT: the index differs, or the payload is malformed. */
enum err payload_read(struct bytes payload, uint64_t index, struct bytes *command) MUST_USE;

#endif
