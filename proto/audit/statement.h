/* SPDX-License-Identifier: Apache-2.0 */
/* What a gateway states about its callers (docs/internals/audit-format.md). All fields are bytes,
 * so the structs are also their wire formats. Numbers are little-endian, and texts are untrusted
 * and padded with zeros. Pure. */
#ifndef RINGKEEP_PROTO_AUDIT_STATEMENT_H
#define RINGKEEP_PROTO_AUDIT_STATEMENT_H

#include "base/bytes.h"
#include "base/limits.h"

#define STATEMENTS 48u /* in one request */
#define STATEMENT_CALLER 128u
#define CALLER_USES 24u /* in one request */

/* In the text of each record that counts omitted statements. */
#define AUDIT_CALLERS_LEFT_OUT "callers left out"

enum statement_kind {
    STATEMENT_USED,
    STATEMENT_REFUSED,
    STATEMENT_CHANGED,
    STATEMENT_MAY_HAVE_CHANGED,
    /* These name no caller. */
    STATEMENT_LEFT_OUT,
    STATEMENT_BEGAN,
    STATEMENT_ENDED,
    STATEMENT_KINDS
};

struct statement {
    uint8_t kind, unused[3];
    uint8_t status[4]; /* of a refusal, as in the access log */
    uint8_t times[4];  /* of STATEMENT_LEFT_OUT */
    uint8_t at_s[8];   /* by the gateway's clock */
    uint8_t object[ID_SIZE];
    char key_name[256], caller[STATEMENT_CALLER], role[96], accessor[48];
    char operation[32], request_id[40];
};
_Static_assert(sizeof(struct statement) * STATEMENTS == 48 * 636, "as in core.def");

/* Names the caller of a key's last use. */
struct caller_use {
    uint8_t object[ID_SIZE], at_s[8];
    char caller[STATEMENT_CALLER];
};

/* Terminates the text, and replaces control characters and invalid UTF-8 with '?'. JSON's escapes
 * then at most double its size. */
void statement_clean_text(char *text, size_t size);
void statement_clean(struct statement *s);

#endif
