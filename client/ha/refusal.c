/* SPDX-License-Identifier: Apache-2.0 */
/* Reports what a synchronization has left out. */
#include <stdio.h>

#include "client/ha/sync.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

static enum err report_refusal(struct ha_sync *s,
                               const struct ha_member *m,
                               const uint8_t *id,
                               const struct buf *attributes,
                               enum err e)
{
    char why[2 * LIMIT_ERROR_TEXT];
    struct ringkeep_object o = { .attributes = attributes->data,
                                 .attributes_size = attributes->size };
    const bool names_request = e == ERR_APPROVAL && client_text_get()[0] != '\0';
    (void)snprintf(why, sizeof why, "%s",
                   client_text_states_cause(e) || names_request ? client_text_get() : err_text(e));
    memcpy(o.object_id, id, ID_SIZE);
    s->report->refused++;
    if (e == ERR_FULL) {
        s->full |= m->bit;
    }
    if (s->report->on_refused != NULL) {
        s->report->on_refused(s->report->arg, m->name, &o, why);
    }
    return ERR_OK;
}

void ha_sync_warn(const struct ha_sync *s, const struct ha_member *m, const char *text)
{
    if (s->group->on_warning != NULL) {
        s->group->on_warning(s->report->arg, m->name, text);
    }
}

enum err ha_refuse_object(struct ha_sync *s,
                          struct ha_member *m,
                          const struct ha_member *holder,
                          const uint8_t *id,
                          enum err e)
{
    BUF_SCOPED attributes = { 0 };
    if (e == ERR_OK || ha_copy_failed(s->group, m, e)) {
        return ha_result(s->group, m, e);
    }
    const struct client_text text = client_text_save();
    if (ha_fetch(holder, id, &attributes) == ERR_NOTFOUND) {
        return ERR_OK; /* destroyed meanwhile */
    }
    client_text_restore(&text);
    return report_refusal(s, m, id, &attributes, e);
}

enum err ha_refuse_key(struct ha_sync *s, struct ha_member *m, const char *name, enum err e)
{
    BUF_SCOPED attributes = { 0 };
    uint8_t id[ID_SIZE] = { 0 };
    if (e == ERR_OK || ha_copy_failed(s->group, m, e)) {
        return ha_result(s->group, m, e);
    }
    if (name != NULL) {
        record_id_of_key(name, id);
    }
    const char *label = name != NULL ? name : stored_row(STORED_MASKING_KEY)->noun;
    TRY(template_put(&attributes, CKA_LABEL, bytes_of_text(label)));
    return report_refusal(s, m, id, &attributes, e);
}
