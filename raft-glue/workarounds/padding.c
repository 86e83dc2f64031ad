/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps old heap contents out of messages (B29) and stored configurations (B19). Whatever libraft
 * allocates while it encodes one is zeroed, so this does not depend on where the gaps are. */
#include "raft-glue/workarounds/padding.h"

static _Thread_local bool encoding;

void *__wrap_raft_malloc(size_t size)
{
    if (encoding) {
        return raft_calloc(1, size);
    }
    return __real_raft_malloc(size);
}

int __wrap_uvEncodeMessage(const struct raft_message *m, uv_buf_t **parts, unsigned *count)
{
    encoding = true;
    const int rc = __real_uvEncodeMessage(m, parts, count);
    encoding = false;
    return rc;
}

int __wrap_configurationEncode(const struct raft_configuration *c, struct raft_buffer *out)
{
    encoding = true;
    const int rc = __real_configurationEncode(c, out);
    encoding = false;
    return rc;
}
