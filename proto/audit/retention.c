/* SPDX-License-Identifier: Apache-2.0 */
/* Writes and reads the note "LOG:FIRST-LAST LOG:FIRST-LAST file=NAME". */
#include "proto/audit/retention.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/parse.h"

/* The core escapes all quotes in text from users, so no other record can contain this. */
#define MARK                                                                                       \
    "\"class\":\"logmanage\",\"what\":\"command: " AUDIT_RETENTION_COMMAND "\",\"result\":\"OK\""
#define NOTE ",\"note\":\""
#define LOG_DIGITS ((size_t)2 * ID_SIZE)
#define RANGE_TEXT (LOG_DIGITS + 29u) /* a record's number has at most 13 digits */

_Static_assert(AUDIT_RETENTION_LOGS *RANGE_TEXT + 64 < LIMIT_AUDIT_TEXT, "the note fits");

size_t audit_deletion_note(const struct audit_deletion *d,
                           const char *file,
                           char out[LIMIT_AUDIT_TEXT])
{
    char log[LOG_DIGITS + 1];
    size_t used = 0;
    for (unsigned i = 0; i < d->count; i++) {
        const struct audit_range *r = &d->range[i];
        (void)snprintf(out + used, RANGE_TEXT + 1, "%s:%" PRIu64 "-%" PRIu64 " ",
                       hex_from(bytes_of(r->log, ID_SIZE), log), r->first, r->last);
        used = strlen(out);
    }
    (void)snprintf(out + used, LIMIT_AUDIT_TEXT - used, "file=%.56s", file);
    return strlen(out);
}

static bool read_range(char *text, struct audit_range *out)
{
    const char *log = strsep(&text, ":");
    const char *first = strsep(&text, "-");
    return text != NULL && strlen(log) == LOG_DIGITS && hex_to(log, out->log, ID_SIZE) == ERR_OK &&
           decimal_parse(first, AUDIT_COUNT, &out->first) && out->first > 0 &&
           decimal_parse(text, AUDIT_COUNT, &out->last);
}

bool audit_deletion_read(struct bytes line, struct audit_deletion *out)
{
    char note[LIMIT_AUDIT_TEXT + 1] = "", *rest = note;
    out->count = 0;
    if (line.size == 0 || memmem(line.data, line.size, MARK, strlen(MARK)) == NULL) {
        return false;
    }
    const uint8_t *at = memmem(line.data, line.size, NOTE, strlen(NOTE));
    if (at == NULL) {
        return false;
    }
    const size_t size = line.size - (size_t)(at - line.data) - strlen(NOTE);
    memcpy(note, at + strlen(NOTE), size < LIMIT_AUDIT_TEXT ? size : LIMIT_AUDIT_TEXT);
    while (rest != NULL && out->count < AUDIT_RETENTION_LOGS &&
           read_range(strsep(&rest, " "), &out->range[out->count])) {
        out->count++;
    }
    return out->count > 0;
}
