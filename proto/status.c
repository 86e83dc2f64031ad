/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up the fields of an admin reply. */
#include "proto/status.h"

#include <string.h>

#include "admin.pb-c.h"

static const char *text_of(Ringkeep__AdminField *const *fields, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(fields[i]->name, name) == 0 && fields[i]->text != NULL) {
            return fields[i]->text;
        }
    }
    return "";
}

const char *status_text(const Ringkeep__AdminReply *reply, const char *name)
{
    return text_of(reply->fields, reply->n_fields, name);
}

const char *status_row_text(const Ringkeep__AdminRow *row, const char *name)
{
    return text_of(row->fields, row->n_fields, name);
}

bool status_row_is(const Ringkeep__AdminRow *row, const char *name, const char *value)
{
    return strncmp(status_row_text(row, name), value, strlen(value)) == 0;
}
