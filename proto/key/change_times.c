/* SPDX-License-Identifier: Apache-2.0 */
/* The change times are a nested attribute list of u64 values. */
#include "proto/key/change_times.h"

#include "base/limits.h"
#include "proto/key/template.h"

static struct bytes list_of(struct bytes attributes)
{
    return template_value_or_empty(attributes, CHANGE_TIMES_ATTRIBUTE);
}

uint64_t change_times_get(struct bytes attributes, uint32_t type)
{
    return template_u64_or_zero(list_of(attributes), type);
}

enum err change_times_set(struct buf *attributes, uint32_t type, uint64_t value)
{
    BUF_SCOPED list = { 0 };
    TRY(buf_append(&list, list_of(buf_bytes(attributes)), LIMIT_TEMPLATE));
    TRY(template_put_u64(&list, type, value));
    return template_put(attributes, CHANGE_TIMES_ATTRIBUTE, buf_bytes(&list));
}

enum err change_times_put(struct buf *attributes, uint32_t type, uint64_t now_us)
{
    const uint64_t previous_us = change_times_get(buf_bytes(attributes), type);
    const uint64_t changed_us = now_us > previous_us ? now_us : previous_us + 1;
    return change_times_set(attributes, type, changed_us);
}
