/* SPDX-License-Identifier: Apache-2.0 */
/* Tests audit events, including which objects count as Ringkeep's own records for each kind in
 * stored.def. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "hsm-sim/core/audit/event.h"
#include "hsm-sim/core/audit/uses.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

enum flaw { NO_FLAW, KEY_CLASS, OTHER_ID, OTHER_VALUE };

static bool is_exempt(const char *space, enum flaw flaw)
{
    BUF_SCOPED list = { 0 };
    struct audit_subject subject;
    char label[64];
    uint8_t id[ID_SIZE], value[2 * ID_SIZE] = { 0 };
    (void)snprintf(label, sizeof label, STORED_LABEL_PREFIX "%s", space);
    stored_record_id(bytes_of_text(space), bytes_of_text(flaw == OTHER_ID ? "y" : "x"), id);
    if (flaw != OTHER_VALUE) {
        memcpy(value, id, ID_SIZE);
    }
    cr_assert_eq(template_put_u64(&list, CKA_CLASS, flaw == KEY_CLASS ? CKO_SECRET_KEY : CKO_DATA),
                 ERR_OK);
    cr_assert_eq(template_put_bool(&list, CKA_PRIVATE, true), ERR_OK);
    cr_assert_eq(template_put(&list, CKA_LABEL, bytes_of_text(label)), ERR_OK);
    cr_assert_eq(template_put(&list, CKA_APPLICATION, bytes_of_text("x")), ERR_OK);
    return audit_subject_of(id, buf_bytes(&list), bytes_of(value, sizeof value), &subject);
}

Test(audit_events, only_genuine_records_are_exempt)
{
    for (unsigned kind = 0; kind < STORED_KINDS; kind++) {
        const struct stored_row *row = stored_row(kind);
        for (unsigned flaw = NO_FLAW; row->space != NULL && flaw <= OTHER_VALUE; flaw++) {
            cr_expect_eq(is_exempt(row->space, flaw),
                         flaw == NO_FLAW && row->audit == STORED_AUDIT_CHANGES, "%s, flaw %u",
                         row->noun, flaw);
        }
    }
    cr_expect_not(is_exempt("application", NO_FLAW));
}

Test(audit_events, a_long_name_is_marked_as_truncated)
{
    char name[STORED_NAME_MAX], note[LIMIT_AUDIT_TEXT];
    memset(name, 'n', sizeof name);
    audit_note_subject(
        &(struct audit_subject){ .kind = STORED_POLICY, .name = bytes_of(name, sizeof name) },
        note);
    cr_expect_str_eq(note + sizeof note - sizeof "n...", "n...");
}

Test(audit_events, a_malformed_event_is_refused)
{
    struct audit_event event = { .kind = STORED_KINDS }, out;
    cr_expect_eq(audit_event_decode(bytes_of(&event, sizeof event), &out), ERR_MALFORMED);
    cr_expect_eq(audit_event_decode(bytes_of(&event, 1), &out), ERR_MALFORMED);
}

Test(audit_events, a_refusal_keeps_its_object_among_many_uses)
{
    static struct audit_uses uses;
    struct audit_use use = { .command = CORE_SIGN, .times = 1 };
    for (unsigned i = 1; i <= LIMIT_AUDIT_BATCH; i++) {
        use.object[0] = (uint8_t)i;
        use.result = i == LIMIT_AUDIT_BATCH ? ERR_KEY_USAGE : ERR_OK;
        cr_assert_eq(audit_uses_add(&uses, &use), ERR_OK);
    }
    cr_expect_eq(uses.row[LIMIT_AUDIT_BATCH - 1].object[0], LIMIT_AUDIT_BATCH);
}
