/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the parser of the audit records that announce a deletion by retention. */
#include <stdio.h>

#include "proto/audit/retention.h"
#include "tests/fuzz/fuzz.h"

static struct bytes line_of(const struct audit_deletion *d)
{
    static char line[LIMIT_AUDIT_LINE];
    char note[LIMIT_AUDIT_TEXT];
    (void)audit_deletion_note(d, "a.log", note);
    (void)snprintf(line, sizeof line,
                   "{\"n\":9,\"class\":\"logmanage\",\"what\":\"command: " AUDIT_RETENTION_COMMAND
                   "\",\"result\":\"OK\",\"note\":\"%s\"}",
                   note);
    return bytes_of_text(line);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct audit_deletion d, again;
    if (audit_deletion_read(bytes_of(data, size), &d)) {
        fuzz_must(audit_deletion_read(line_of(&d), &again) && again.count == d.count &&
                      memory_equal(again.range, d.range, d.count * sizeof d.range[0]),
                  "the ranges survive a round trip");
    }
    return 0;
}

void fuzz_seeds(void)
{
    const struct audit_deletion d = { 2, { { { 1 }, 5, 70 }, { { 2 }, 1, 0 } } };
    fuzz_seed("deletion", line_of(&d));
}
