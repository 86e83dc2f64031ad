/* SPDX-License-Identifier: Apache-2.0 */
/* Tests which deleted objects count as one key. */
#include <criterion/criterion.h>

#include "proto/key/container.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/deleted.h"

#define OK(e) cr_assert_eq((e), ERR_OK)

/* All objects have one CKA_ID, and were created before the first was destroyed. */
static void destroy(struct deleted_set *d, uint64_t class, uint64_t together, uint64_t at_s)
{
    BUF_SCOPED attributes = { 0 };
    BUF_SCOPED list = { 0 };
    const uint8_t id[ID_SIZE] = { (uint8_t)(d->v.count + 1) };
    const struct deleted_object o = {
        .handle = id[0], .number = 100u + id[0], .together = together, .deleted_s = at_s
    };
    OK(template_put_u64(&attributes, CKA_CLASS, class));
    OK(template_put(&attributes, CKA_ID, bytes_of_text("tls")));
    OK(container_list_add(&list, bytes_of(id, ID_SIZE)));
    OK(container_list_add(&list, buf_bytes(&attributes)));
    OK(container_list_add(&list, bytes_of("", 0)));
    struct bytes rest = buf_bytes(&list);
    OK(deleted_set_add(d, o, &rest));
}

static ptrdiff_t head_of(const struct deleted_set *d, size_t index)
{
    return d->v.item[index].head - d->v.item;
}

Test(proto_deleted, a_common_number_decides_in_either_order)
{
    DELETED_SET_SCOPED d = { 0 };
    destroy(&d, CKO_PRIVATE_KEY, 7, 0);
    destroy(&d, CKO_CERTIFICATE, 7, 0);
    destroy(&d, CKO_CERTIFICATE, 8, 0);
    destroy(&d, CKO_PRIVATE_KEY, 8, 0);
    OK(deleted_set_group(&d));
    cr_expect_eq(head_of(&d, 1), 0);
    cr_expect_eq(head_of(&d, 2), 3);
}

Test(proto_deleted, the_time_counts_only_among_objects_without_a_number)
{
    static const struct {
        uint64_t certificate, key, later_s;
        ptrdiff_t head;
    } cases[] = { { 0, 0, DELETED_TOGETHER_S, 1 },
                  { 0, 0, DELETED_TOGETHER_S + 1, 0 },
                  { 0, 8, 0, 0 },
                  { 7, 0, 0, 0 },
                  { 7, 8, 0, 0 } };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        DELETED_SET_SCOPED d = { 0 };
        destroy(&d, CKO_CERTIFICATE, cases[i].certificate, 0);
        destroy(&d, CKO_PRIVATE_KEY, cases[i].key, cases[i].later_s);
        OK(deleted_set_group(&d));
        cr_expect_eq(head_of(&d, 0), cases[i].head, "case %zu", i);
    }
}
