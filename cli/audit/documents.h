/* SPDX-License-Identifier: Apache-2.0 */
/* Finds everything that a key may have signed in a file, or in a directory and those below it. */
#ifndef RINGKEEP_CLI_AUDIT_DOCUMENTS_H
#define RINGKEEP_CLI_AUDIT_DOCUMENTS_H

#include "base/crypt/digest.h"
#include "base/crypt/x509_signed.h"
#include "cli/cli.h"

struct audit_digest {
    uint8_t value[DIGEST_KIND_SIZE];
    size_t size;
};

/* A signed structure in a file, or the file itself, which comes after its structures. */
struct audit_document {
    const char *path;
    struct x509_signed is;                    /* a file has only the kind "file" */
    size_t parts;                             /* the structures that a file contains */
    const char *flaw;                         /* why some of them may have been missed, or NULL */
    struct audit_digest digest[DIGEST_KINDS]; /* by each hash that a signature can use */
    size_t digests;
};
typedef enum err (*audit_document_cb)(void *arg, const struct audit_document *d);

/* Reports its errors. If `lenient`, what cannot be read inside a directory only gets a warning. */
enum err audit_documents_each(
    struct cli *s, const char *path, bool lenient, audit_document_cb cb, void *arg) MUST_USE;

#endif
