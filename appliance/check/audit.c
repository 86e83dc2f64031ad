/* SPDX-License-Identifier: Apache-2.0 */
/* Checks each exported audit file against its own seals. Whether the files are complete and
 * authentic is left to `audit verify`, which has the heads. */
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "appliance/check/report.h"
#include "appliance/audit/export/export.h"
#include "base/syserr.h"

#define REMEDY                                                                                     \
    "start the member, and run 'ringkeep audit rotate'. Then put an intact copy of the file "      \
    "back, or move it and all older files out of the directory (docs/operations/audit.md)"

/* A file that follows an interruption has records and seals before its first mark. */
static bool precedes_mark(const struct audit_check *c, struct bytes line)
{
    struct audit_seal seal;
    return !c->begun && (audit_record_number(line) != 0 ||
                         (audit_seal_read(line, &seal) == ERR_OK && !seal.mark));
}

/* A crash may leave the last batch incomplete, and the next start appends the rest. */
static enum err check_lines(FILE *in, struct audit_check *c)
{
    uint8_t line[LIMIT_AUDIT_LINE];
    size_t size = 0;
    for (int byte = getc(in); byte != EOF; byte = getc(in)) {
        if (byte != '\n') {
            line[size++] = (uint8_t)byte;
        }
        if (byte != '\n' && byte != '\0' && size < sizeof line) {
            continue;
        }
        if (!precedes_mark(c, bytes_of(line, size))) {
            TRY(audit_check_line(c, bytes_of(line, size)));
        }
        size = 0;
    }
    return ERR_OK;
}

static void check_export(struct check_report *r, const char *directory, const char *name)
{
    static struct audit_check c;
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    FILE *in = fopen(path, "re");
    if (in == NULL) {
        check_problem(r, CHECK_UNREADABLE, "audit: %s", syserr_text(syserr("open %s", path)));
        return;
    }
    audit_check_begin(&c, NULL, NULL);
    if (check_lines(in, &c) != ERR_OK) {
        check_damage(r, REMEDY, "audit: %s is damaged: %s", name, c.problem);
    } else if (ferror(in) != 0) {
        check_damage(r, REMEDY, "audit: %s is damaged: %s", name, strerror(errno));
    }
    (void)fclose(in);
}

void check_audit(struct check_report *r, const struct settings *s)
{
    char **names = NULL;
    size_t count = 0;
    if (audit_export_list(s->audit, &names, &count) != ERR_OK && access(s->audit, F_OK) == 0) {
        check_problem(r, CHECK_UNREADABLE, "audit: cannot list %s: run as root", s->audit);
    }
    for (size_t i = 0; i < count; i++) {
        check_export(r, s->audit, names[i]);
        free(names[i]);
    }
    free(names);
}
