/* SPDX-License-Identifier: Apache-2.0 */
/* Zeroes the bytes that libraft's encoders skip. The linker redirects libraft's calls here, as for
 * raft-glue/log_files.h. Any thread. */
#ifndef RINGKEEP_RAFT_GLUE_WORKAROUNDS_PADDING_H
#define RINGKEEP_RAFT_GLUE_WORKAROUNDS_PADDING_H

#include <raft.h>
#include <uv.h>

typedef int libraft_encode_message(const struct raft_message *m, uv_buf_t **parts, unsigned *count);
typedef int libraft_encode_servers(const struct raft_configuration *c, struct raft_buffer *out);

libraft_encode_message __real_uvEncodeMessage, __wrap_uvEncodeMessage;
libraft_encode_servers __real_configurationEncode, __wrap_configurationEncode;
void *__real_raft_malloc(size_t size);
void *__wrap_raft_malloc(size_t size);

#endif
