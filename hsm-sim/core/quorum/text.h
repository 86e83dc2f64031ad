/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the text that approvers read and sign: lines of "Name: value" in printable ASCII. Pure. */
#ifndef RINGKEEP_HSM_SIM_CORE_QUORUM_TEXT_H
#define RINGKEEP_HSM_SIM_CORE_QUORUM_TEXT_H

#include "proto/approval.h"

struct approval_text {
    size_t size;
    bool overflowed; /* a line is missing, so the text must not be used */
    char data[LIMIT_APPROVAL_TEXT];
};
static inline struct bytes approval_text_bytes(const struct approval_text *t)
{
    return bytes_of(t->data, t->size);
}
/* Appends finished lines. */
void approval_text_add(struct approval_text *t, struct bytes lines);
/* For values that the core chooses. */
void approval_text_line(struct approval_text *t, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* For a caller's text, which is quoted and escaped. */
void approval_text_quoted(struct approval_text *t, const char *name, struct bytes value);
void approval_text_hex(struct approval_text *t, const char *name, struct bytes value);
/* "Name SHA-256: ..". */
void approval_text_digest(struct approval_text *t, const char *name, struct bytes value);
/* The target of a cloning offer (sks/domain.h), without its challenge. */
enum err approval_text_offer(struct approval_text *t, struct bytes offer) MUST_USE;
/* The first ids, their number, and a hash of all. */
void approval_text_objects(struct approval_text *t, struct bytes ids);
/* Identifies a core operation with the argument that a grant fixes. */
void approval_scope(unsigned command, struct bytes argument, uint8_t out[DIGEST_SIZE]);
/* The same for cloning to the target of an offer. */
enum err approval_scope_of_offer(struct bytes offer, uint8_t out[DIGEST_SIZE]) MUST_USE;
/* One line for each approver. */
void approval_text_approvers(struct approval_text *t,
                             const char *name,
                             const struct approval_rule *rule);

#endif
