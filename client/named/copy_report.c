/* SPDX-License-Identifier: Apache-2.0 */
/* Words the reports of a copy's plan. */
#include <stdarg.h>
#include <stdio.h>

#include "client/named/target.h"

#define REPORT_SIZE 1024u

void named_report(struct named_copy *x, bool problem, const char *format, ...)
{
    char text[REPORT_SIZE];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    if (problem) {
        x->problems++;
    }
    if (!problem && x->warn != NULL) {
        x->warn(x->arg, text);
    } else if (x->report != NULL) {
        x->report(x->arg, text);
    }
}

static void report_alias(struct named_copy *x, const struct copy_alias *a)
{
    char label[KEY_LABEL_SIZE];
    key_part_label(a->head->name, a->different != NULL ? a->different->version : 1, KEY_PART_KEY,
                   label);
    if (a->renamed != NULL && a->refusal == ERR_OK) {
        named_report(x, true,
                     "conflict: key '%s' has the name '%s' in the target; the incoming versions "
                     "are stored separately as '%s'",
                     a->head->name, a->renamed->name, a->key.name);
    } else if (a->kind == COPY_AS_CONFLICT && a->refusal == ERR_OK) {
        named_report(
            x, true,
            "conflict: '%s' is a different key in the target, which is unchanged; the incoming key "
            "is stored as '%s', so use that name for its data",
            label, a->key.name);
    } else if (a->kind == COPY_AS_CONFLICT) {
        named_report(
            x, true,
            "conflict: '%s' is a different key in the target, which is unchanged; the incoming key "
            "cannot get another name (%s), so copy it into another keyring",
            label, err_text(a->refusal));
    } else if (a->refusal != ERR_OK) {
        named_report(x, true,
                     "left out key '%s': the target has an equal key, which cannot get the other "
                     "versions (%s), so copy it into another keyring",
                     label, err_text(a->refusal));
    }
}

static void report_left_out(struct named_copy *x, const struct copy_step *s)
{
    const struct inventory_item *item;
    if (s->report == COPY_ID_TAKEN) {
        item = s->subject;
    } else {
        item = s->item;
    }
    const char *noun = stored_row(item->kind)->noun;
    char id[2 * ID_SIZE + 1];
    (void)hex_from(bytes_of(item->id, ID_SIZE), id);
    if (s->report == COPY_KIND_LEFT_OUT) {
        named_report(x, s->problem, "left out %u %s%s; create new ones in the target", s->number,
                     noun, s->number == 1 ? "" : "s");
    } else if (s->report == COPY_GUARDED) {
        named_report(x, s->problem,
                     "left out key '%.255s' (%s): it is %s, so only a cluster backup holds it",
                     item->name, id,
                     item->kind == STORED_BOUND_KEY ? "bound to a module"
                                                    : "guarded by an approval rule");
    } else if (s->report == COPY_OTHER_NAME) {
        named_report(x, s->problem,
                     "left out key '%s', which has the name '%s' in the target; use that name, or "
                     "destroy that key there and undelete it with --label",
                     item->name, s->own->name);
    } else if (s->report == COPY_MAY_BE_REVOKED) {
        named_report(
            x, s->problem,
            "left out %s '%s', which the target may have revoked; create it there if it is needed",
            noun, item->name);
    } else if (s->report == COPY_ID_TAKEN) {
        named_report(x, s->problem,
                     "conflict: left out %s '%.255s', because a different object has its id %s in "
                     "the target; copy it into another keyring",
                     noun, item->name, id);
    } else if (s->report == COPY_LABEL_TAKEN) {
        x->labels_taken++;
        named_report(x, s->problem,
                     "conflict: left out key '%.255s' (%s), because the target has another key "
                     "with its label",
                     item->name, id);
    } else if (s->report == COPY_RECORD_KEPT) {
        named_report(x, s->problem, "%sleft out %s '%s': the target keeps its own, which differs",
                     s->problem ? "conflict: " : "", noun, item->name);
    } else if (s->report == COPY_TOO_MANY_VERSIONS) {
        named_report(x, s->problem,
                     "left out key '%s': it would exceed %u versions; copy it into another keyring",
                     item->name, KEY_VERSIONS_MAX);
    } else if (s->report == COPY_INVALID_SETTINGS) {
        named_report(
            x, s->problem,
            "left out key '%s': its settings are invalid on one side, or need a newer client",
            item->name);
    } else {
        named_report(x, s->problem, "left out %s '%.255s' (%s)", noun, item->name, id);
    }
}

static void report_revoked(struct named_copy *x,
                           const struct copy_step *s,
                           enum kmip_revocation revocation)
{
    char id[STORED_NAME_MAX + 1];
    copy_step_name(s, id);
    named_report(x, false, "KMIP object %s was revoked before its destruction, and is %s", id,
                 revocation == REVOKED_COMPROMISED ? "Compromised" : "Deactivated");
}

void named_report_step(struct named_copy *x, const struct copy_step *s)
{
    char id[2 * ID_SIZE + 1];
    if (s->revocation != REVOKED_NEVER) {
        report_revoked(x, s, s->revocation);
    } else if (s->alias != NULL) {
        report_alias(x, s->alias);
    } else if (s->report == COPY_LABEL_SHARED || s->report == COPY_LABEL_HIDDEN) {
        named_report(x, s->problem,
                     "%sthe target has another key with the label '%s'; select the incoming key by "
                     "its object id %s",
                     s->problem ? "conflict: " : "", s->item->name,
                     hex_from(bytes_of(s->item->id, ID_SIZE), id));
    } else if (s->report == COPY_READS_DIFFERENTLY) {
        named_report(x, s->problem,
                     "key '%s' still %s the transit fields that Vault ignores, unlike its copy in "
                     "the other keyring; "
                     "HMACs and signatures that are requested with such a field differ between the "
                     "two, so correct "
                     "the requests that the gateway warns of before an application uses both",
                     s->item->name, s->number == 1 ? "ignores" : "honors");
    } else if (s->report == COPY_STAYS_REVOKED) {
        report_revoked(x, s, (enum kmip_revocation)s->number);
    } else if (s->report == COPY_FIRST_VERSION_ONLY) {
        char text[COPY_FIRST_VERSION_TEXT];
        named_report(x, s->problem, "%s", copy_first_version_text(s, text));
    } else if (s->report == COPY_SEEDED) {
        named_report(x, s->problem,
                     "the empty target received %u of the gateway's access records; it does not "
                     "know of later revocations, so review them",
                     s->number);
    } else if (s->report == COPY_MINIMUM_KEPT) {
        named_report(x, s->problem,
                     "key '%s' keeps its minimum decryption version %u; to use older versions, run "
                     "'ringkeep key config' with --min-decryption %u",
                     s->item->name, s->number, s->wanted);
    } else {
        report_left_out(x, s);
    }
}
