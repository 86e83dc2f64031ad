/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the fields and rows of an administrative reply. The reply is an unpacked message on the
 * heap; it is freed with the request, and its texts are wiped. Loop thread. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/command/step.h"

#include <admin.pb-c.h>

#include "proto/wire.h"

#define STEP 16u

/* Makes space for one more pointer, growing the list in steps. */
static bool grow(void ***list, size_t count)
{
    if (count % STEP != 0) {
        return true;
    }
    void **more = realloc(*list, (count + STEP) * sizeof *more);
    if (more == NULL) {
        return false;
    }
    *list = more;
    return true;
}

static Ringkeep__AdminField *new_field(struct admin_request *r, const char *name)
{
    Ringkeep__AdminReply *reply = r->reply;
    Ringkeep__AdminRow *row = r->open_row;
    Ringkeep__AdminField ***list = row != NULL ? &row->fields : &reply->fields;
    size_t *count = row != NULL ? &row->n_fields : &reply->n_fields;
    Ringkeep__AdminField *f = malloc(sizeof *f);
    if (f == NULL) {
        r->failed_memory = true;
        return NULL;
    }
    ringkeep__admin_field__init(f);
    f->name = strdup(name);
    if (f->name == NULL || !grow((void ***)list, *count)) {
        free(f->name);
        free(f);
        r->failed_memory = true;
        return NULL;
    }
    (*list)[(*count)++] = f;
    return f;
}

void admin_text(struct admin_request *r, const char *name, const char *text)
{
    Ringkeep__AdminField *f = new_field(r, name);
    if (f != NULL) {
        f->text = strdup(text);
        r->failed_memory = r->failed_memory || f->text == NULL;
    }
}

void admin_number(struct admin_request *r, const char *name, uint64_t number)
{
    Ringkeep__AdminField *f = new_field(r, name);
    if (f != NULL) {
        f->has_number = 1;
        f->number = number;
    }
}

void admin_data(struct admin_request *r, const char *name, struct bytes data)
{
    Ringkeep__AdminField *f = new_field(r, name);
    uint8_t *copy = malloc(data.size + 1);
    if (f == NULL || copy == NULL) {
        free(copy);
        r->failed_memory = true;
        return;
    }
    bytes_copy(copy, data);
    f->has_data = 1;
    f->data = wire_array(copy, data.size);
}

void admin_hex(struct admin_request *r, const char *name, struct bytes data)
{
    char text[2 * 64 + 1];
    assert(data.size <= 64);
    admin_text(r, name, hex_from(data, text));
}

void admin_notice(struct admin_request *r, const char *text)
{
    Ringkeep__AdminReply *reply = r->reply;
    char *copy = strdup(text);
    if (copy == NULL || !grow((void ***)&reply->notices, reply->n_notices)) {
        free(copy);
        r->failed_memory = true;
        return;
    }
    reply->notices[reply->n_notices++] = copy;
}

Ringkeep__Report **admin_report(struct admin_request *r)
{
    return &((Ringkeep__AdminReply *)r->reply)->report;
}

void admin_step_as(
    struct admin_request *r, const char *field, struct finding f, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    const Ringkeep__Finding *added = finding_addv(admin_report(r), f, format, arguments);
    va_end(arguments);
    if (added != NULL) {
        admin_text(r, field, added->sentence);
    } else {
        r->failed_memory = true;
    }
}

void admin_note(struct admin_request *r, const char *title, const char *format, ...)
{
    char text[FINDING_TEXT];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    r->failed_memory = !report_add_note(admin_report(r), title, text) || r->failed_memory;
}

void admin_row_begin(struct admin_request *r)
{
    Ringkeep__AdminReply *reply = r->reply;
    Ringkeep__AdminRow *row = malloc(sizeof *row);
    r->open_row = NULL;
    if (row == NULL || !grow((void ***)&reply->rows, reply->n_rows)) {
        free(row);
        r->failed_memory = true;
        return;
    }
    ringkeep__admin_row__init(row);
    reply->rows[reply->n_rows++] = row;
    r->open_row = row;
}

void admin_row_end(struct admin_request *r)
{
    r->open_row = NULL;
}

size_t admin_row_count(const struct admin_request *r)
{
    return ((const Ringkeep__AdminReply *)r->reply)->n_rows;
}
