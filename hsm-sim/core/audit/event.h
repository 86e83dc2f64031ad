/* SPDX-License-Identifier: Apache-2.0 */
/* Describes what an operation's row in audit.def cannot: the meaning of a write to one of
 * Ringkeep's own records (proto/table/stored.def), and the destination of a clone. Pure. */
#ifndef RINGKEEP_HSM_SIM_CORE_AUDIT_EVENT_H
#define RINGKEEP_HSM_SIM_CORE_AUDIT_EVENT_H

#include "hsm-sim/core/audit/record.h"
#include "proto/stored/kind.h"

enum audit_change {
    AUDIT_CHANGE_NONE, /* the operation's own class and text apply */
    AUDIT_CHANGE_CREATED,
    AUDIT_CHANGE_REPLACED,
    AUDIT_CHANGE_DELETED,
    AUDIT_CHANGE_ATTEMPTED, /* the write expected a revision other than the stored one */
    AUDIT_CHANGE_RESERVED,
    AUDIT_CHANGE_FIRST_VERSION,
    AUDIT_CHANGE_ROTATED,
    AUDIT_CHANGE_TRIMMED,
    AUDIT_CHANGE_DELETING,
    AUDIT_CHANGE_KEPT
};
/* All fields are bytes, so the struct is also its wire format. */
struct audit_event {
    uint8_t kind, change;
    char note[LIMIT_AUDIT_TEXT];
};

/* One of Ringkeep's own records. `name` and `value` point into the object. */
struct audit_subject {
    enum stored_kind kind;
    struct bytes name, value;
};
/* Returns true if the object is one of Ringkeep's own audited records. Its class, id and value
 * prefix must all match, so neither a new label nor a copy can exempt a secret from the log. */
bool audit_subject_of(const uint8_t id[ID_SIZE],
                      struct bytes attributes,
                      struct bytes value,
                      struct audit_subject *out);
/* `before` is NULL for a new record. */
enum audit_change audit_change_of(const struct audit_subject *before,
                                  const struct audit_subject *after);
/* These format the note field of an audit record. */
void audit_note_subject(const struct audit_subject *s, char out[LIMIT_AUDIT_TEXT]);
void audit_note_destination(struct bytes offer, char out[LIMIT_AUDIT_TEXT]);

#define AUDIT_EVENT_TEXT 64u
unsigned audit_event_class(const struct audit_event *event);
/* Sets the record's note, class and text. The record may then point to `text`. */
void audit_event_apply(const struct audit_event *event,
                       char text[AUDIT_EVENT_TEXT],
                       struct audit_record *r);
/* An empty section decodes to an empty event. Fails with ERR_MALFORMED. */
enum err audit_event_decode(struct bytes section, struct audit_event *out) MUST_USE;

#endif
