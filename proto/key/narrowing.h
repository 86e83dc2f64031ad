/* SPDX-License-Identifier: Apache-2.0 */
/* A key's note of the attributes in which it is more restricted than its template asked, and why.
 * The note only explains; no decision depends on it. Pure.
 *
 * It is a u64 with four bits for each attribute's cause, and one entry of the list in
 * CHANGE_TIMES_ATTRIBUTE. Releases 0.5.0 and 0.6.0 keep that list's entries and ignore it in
 * templates, so the note needs no new cluster version. */
#ifndef RINGKEEP_PROTO_KEY_NARROWING_H
#define RINGKEEP_PROTO_KEY_NARROWING_H

#include "base/bytes.h"
#include "base/limits.h"

/* These numbers are stored. */
enum narrowing_cause {
    NARROWING_MIXED = 1,
    NARROWING_DERIVED = 2,
    NARROWING_COMPUTABLE = 3,
    NARROWING_UNWRAPPED = 4,
    NARROWING_EXCHANGED = 5,
    NARROWING_INHERITED = 6,
    NARROWING_CRYPTO_USER = 7,
    NARROWING_SEALED = 8,
    NARROWING_KMIP_USAGE = 9,
    NARROWING_KMIP_EXPORT = 10,
    NARROWING_ADOPTED = 11,
    NARROWING_CAUSES
};

/* Returns the note for one attribute, or 0 if that attribute is never narrowed. */
uint64_t narrowing_note(uint32_t type, enum narrowing_cause cause);
/* Returns the note of a key or template, or 0. */
uint64_t narrowing_of(struct bytes attributes);
/* Adds to the note of a key or template. An attribute keeps its first cause. */
enum err narrowing_add(struct buf *attributes, uint64_t note) MUST_USE;

/* These return a part of a note: that about one attribute, that with one cause, and that which the
 * key's attributes confirm. */
uint64_t narrowing_about(uint64_t note, uint32_t type);
uint64_t narrowing_caused_by(uint64_t note, unsigned cause);
uint64_t narrowing_confirmed(uint64_t note, struct bytes attributes);

/* Returns the name for `key show` of the note's next attribute, or NULL. Start with *at = 0. */
const char *narrowing_next_name(uint64_t note, unsigned *at);
#define NARROWING_LEAD "the key's template was narrowed to " /* begins each description */
/* Describes the part with this cause, and its remedy. Returns false if there is none. */
bool narrowing_text(uint64_t note, unsigned cause, char out[LIMIT_ERROR_TEXT]);

/* Encodes a note like a policy_denial(), for a core's refusal. An empty note gives 0. */
uint64_t narrowing_denial(uint64_t note);
bool narrowing_denial_text(uint64_t denial, char out[LIMIT_ERROR_TEXT]);

#endif
