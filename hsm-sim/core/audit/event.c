/* SPDX-License-Identifier: Apache-2.0 */
/* The classes, texts and notes of audit events. A released text never changes. */
#include "hsm-sim/core/audit/event.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "proto/stored/key_state.h"
#include "sks/domain.h"

/* Events with a text of their own. text_of builds the others from the kind and the action. */
static const struct {
    enum stored_kind kind;
    enum audit_change change;
    const char *text;
} texts[] = {
    { STORED_KEY_STATE, AUDIT_CHANGE_RESERVED, "key name reserved" },
    { STORED_KEY_STATE, AUDIT_CHANGE_FIRST_VERSION, "key created" },
    { STORED_KEY_STATE, AUDIT_CHANGE_ROTATED, "key rotated" },
    { STORED_KEY_STATE, AUDIT_CHANGE_TRIMMED, "key trimmed" },
    { STORED_KEY_STATE, AUDIT_CHANGE_DELETING, "key deletion started" },
    { STORED_KEY_STATE, AUDIT_CHANGE_KEPT, "key deletion canceled" },
    { STORED_KEY_STATE, AUDIT_CHANGE_DELETED, "key deleted" },
    { STORED_TOKEN, AUDIT_CHANGE_CREATED, "token issued" },
    { STORED_TOKEN, AUDIT_CHANGE_REPLACED, "token renewed" },
    { STORED_TOKEN, AUDIT_CHANGE_DELETED, "token revoked or expired" },
    { STORED_SECRET_ID, AUDIT_CHANGE_CREATED, "secret id issued" },
    { STORED_SECRET_ID, AUDIT_CHANGE_REPLACED, "secret id used" },
};

static bool is_credential(unsigned kind)
{
    return kind == STORED_TOKEN || kind == STORED_SECRET_ID;
}

bool audit_subject_of(const uint8_t id[ID_SIZE],
                      struct bytes attributes,
                      struct bytes value,
                      struct audit_subject *out)
{
    struct stored_name name;
    out->kind = stored_kind_of(id, attributes, &name);
    out->name = name.name;
    return stored_row(out->kind)->audit == STORED_AUDIT_CHANGES &&
           stored_record_value(id, value, &out->value) == ERR_OK;
}

static bool decode_key(const struct audit_subject *s, struct key_state *out)
{
    return s->kind == STORED_KEY_STATE && key_state_decode(s->value, out) == ERR_OK;
}

enum audit_change audit_change_of(const struct audit_subject *before,
                                  const struct audit_subject *after)
{
    struct key_state from, to;
    const bool is_key = decode_key(after, &to);
    if (before == NULL) {
        if (is_key && to.latest == 0) {
            return AUDIT_CHANGE_RESERVED;
        }
        /* A transaction stores the finished key. An ordinary key only gains its settings. */
        if (is_key && key_state_is_usable(&to) && bytes_all_zero(bytes_of(to.adopted, ID_SIZE))) {
            return AUDIT_CHANGE_FIRST_VERSION;
        }
        return AUDIT_CHANGE_CREATED;
    }
    if (!is_key || !decode_key(before, &from)) {
        return AUDIT_CHANGE_REPLACED;
    }
    if (((from.flags ^ to.flags) & KEY_DELETING) != 0) {
        if ((to.flags & KEY_DELETING) != 0) {
            return AUDIT_CHANGE_DELETING;
        }
        return AUDIT_CHANGE_KEPT;
    }
    if ((from.flags & ~to.flags & KEY_IMPORTING) != 0) {
        return AUDIT_CHANGE_FIRST_VERSION;
    }
    if (to.latest > from.latest) {
        if (from.latest == 0) {
            return AUDIT_CHANGE_FIRST_VERSION;
        }
        return AUDIT_CHANGE_ROTATED;
    }
    if (to.oldest > from.oldest) {
        return AUDIT_CHANGE_TRIMMED;
    }
    return AUDIT_CHANGE_REPLACED;
}

/* The name comes last, so that it cannot pass for a setting. */
void audit_note_subject(const struct audit_subject *s, char out[LIMIT_AUDIT_TEXT])
{
    char settings[160] = "";
    struct key_state k;
    if (decode_key(s, &k)) {
        (void)snprintf(settings, sizeof settings,
                       "version=%u oldest=%u min_decryption=%u min_encryption=%u "
                       "rotate_period_s=%" PRIu64 " deletion=%s ",
                       k.latest, k.oldest, k.min_decryption, k.min_encryption, k.period_s,
                       (k.flags & KEY_DELETION_ALLOWED) != 0 ? "allow" : "deny");
        if (k.context_since > 1) {
            const size_t used = strlen(settings);
            (void)snprintf(settings + used, sizeof settings - used, "context_since=%u ",
                           k.context_since);
        }
    }
    if (snprintf(out, LIMIT_AUDIT_TEXT, "%s%s=%.*s", settings,
                 is_credential(s->kind) ? "accessor" : "name", (int)s->name.size,
                 (const char *)s->name.data) >= (int)LIMIT_AUDIT_TEXT) {
        memcpy(out + LIMIT_AUDIT_TEXT - sizeof "...", "...", sizeof "...");
    }
}

void audit_note_destination(struct bytes offer, char out[LIMIT_AUDIT_TEXT])
{
    struct domain_offer target;
    char id[2 * ID_SIZE + 1];
    const char *destination = "unknown";
    if (container_is_archive(offer)) {
        destination = "archive";
    } else if (domain_offer_read(offer, &target) == ERR_OK) {
        destination = hex_from(bytes_of(target.keyring_id, ID_SIZE), id);
    }
    (void)snprintf(out, LIMIT_AUDIT_TEXT, "destination=%s", destination);
}

/* Gateway credentials count as logins, so a full log blocks neither issuing nor revoking them. */
unsigned audit_event_class(const struct audit_event *event)
{
    if (event->change == AUDIT_CHANGE_NONE ||
        stored_row(event->kind)->owner != STORED_OWNER_GATEWAY) {
        return AUDIT_KEYMANAGE;
    }
    if (is_credential(event->kind)) {
        return AUDIT_ACCESS;
    }
    return AUDIT_MANAGE;
}

static const char *text_of(const struct audit_event *event, char text[AUDIT_EVENT_TEXT])
{
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        if (texts[i].kind == event->kind && texts[i].change == event->change) {
            return texts[i].text;
        }
    }
    (void)snprintf(text, AUDIT_EVENT_TEXT, "%s %s", stored_row(event->kind)->noun,
                   event->change == AUDIT_CHANGE_CREATED     ? "created"
                   : event->change == AUDIT_CHANGE_DELETED   ? "deleted"
                   : event->change == AUDIT_CHANGE_ATTEMPTED ? "change attempted"
                                                             : "changed");
    return text;
}

void audit_event_apply(const struct audit_event *event,
                       char text[AUDIT_EVENT_TEXT],
                       struct audit_record *r)
{
    if (event->note[0] != '\0') {
        r->note_size = strnlen(event->note, sizeof event->note);
        memcpy(r->note, event->note, r->note_size);
    }
    if (event->change != AUDIT_CHANGE_NONE) {
        r->class = audit_event_class(event);
        r->what = text_of(event, text);
    }
}

enum err audit_event_decode(struct bytes section, struct audit_event *out)
{
    memset(out, 0, sizeof *out);
    if (section.size != sizeof *out) {
        REQUIRE(section.size == 0, ERR_MALFORMED);
        return ERR_OK;
    }
    memcpy(out, section.data, sizeof *out);
    REQUIRE(out->kind < STORED_KINDS, ERR_MALFORMED);
    return ERR_OK;
}
