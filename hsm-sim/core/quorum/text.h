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
/* Appends an unescaped line. Use it only for values that the core chooses. */
void approval_text_line(struct approval_text *t, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Appends a line with untrusted text, which it quotes and escapes. */
void approval_text_quoted(struct approval_text *t, const char *name, struct bytes value);
void approval_text_hex(struct approval_text *t, const char *name, struct bytes value);
/* Appends "Name SHA-256: " and the hash of the value. */
void approval_text_digest(struct approval_text *t, const char *name, struct bytes value);
/* Describes the target of a cloning offer (sks/domain.h), without its challenge. */
enum err approval_text_offer(struct approval_text *t, struct bytes offer) MUST_USE;
/* Appends the first object ids, the total count and a hash of all ids. */
void approval_text_objects(struct approval_text *t, struct bytes ids);
/* Computes a grant's scope: a hash of the core operation and the argument that the grant fixes. */
void approval_scope(unsigned command, struct bytes argument, uint8_t out[DIGEST_SIZE]);
/* Computes the scope for cloning to the target of an offer. */
enum err approval_scope_of_offer(struct bytes offer, uint8_t out[DIGEST_SIZE]) MUST_USE;
/* Appends one line for each approver. */
void approval_text_approvers(struct approval_text *t,
                             const char *name,
                             const struct approval_rule *rule);

#endif
