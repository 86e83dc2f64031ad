/* SPDX-License-Identifier: Apache-2.0 */
/* Reviews the body of a draft before it is signed, and adds the findings to its notes.
 * Thread-safe. */
#ifndef RINGKEEP_BASE_CRYPT_X509_REVIEW_H
#define RINGKEEP_BASE_CRYPT_X509_REVIEW_H

#include "base/crypt/x509_sign.h"

/* Notes each difference from a certificate or revocation list of the draft's kind. If either is a
 * request, notes what was not taken from the source. Accepts an empty source (x509_compare.c). */
enum err x509_review_changes(struct x509_draft *d, struct bytes source) MUST_USE;
/* Warns of names that linters reject, and of algorithms that verifiers refuse (x509_lint.c). */
enum err x509_review_flaws(struct x509_draft *d) MUST_USE;

#endif
