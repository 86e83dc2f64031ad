/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers that build templates and read attributes in the tests of a worker's objects. */
#ifndef RINGKEEP_TESTS_UNIT_HSM_SIM_HSM_TEMPLATES_H
#define RINGKEEP_TESTS_UNIT_HSM_SIM_HSM_TEMPLATES_H

#include <criterion/criterion.h>

#include "proto/key/template.h"

static inline void put_u64_(struct buf *t, uint32_t type, uint64_t v)
{
    cr_assert_eq(template_put_u64(t, type, v), ERR_OK);
}
static inline void put_bool_(struct buf *t, uint32_t type, bool v)
{
    cr_assert_eq(template_put_bool(t, type, v), ERR_OK);
}
static inline void put_text(struct buf *t, uint32_t type, const char *v)
{
    cr_assert_eq(template_put(t, type, bytes_of_text(v)), ERR_OK);
}
static inline bool must_get_bool(const struct buf *list, uint32_t type)
{
    bool v = false;
    cr_assert_eq(template_get_bool(buf_bytes(list), type, &v), ERR_OK, "attribute %x", type);
    return v;
}
static inline uint64_t must_get_u64(const struct buf *list, uint32_t type)
{
    uint64_t v = 0;
    cr_assert_eq(template_get_u64(buf_bytes(list), type, &v), ERR_OK, "attribute %x", type);
    return v;
}

#endif
