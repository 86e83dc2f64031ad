/* SPDX-License-Identifier: Apache-2.0 */
/* Where the `cert` commands get certificates from, and how they write PEM. All functions report
 * their errors. */
#ifndef RINGKEEP_CLI_KEY_CERT_SOURCE_H
#define RINGKEEP_CLI_KEY_CERT_SOURCE_H

#include "base/crypt/x509_facts.h"
#include "base/crypt/x509_sign.h"
#include "cli/key/match.h"
#include "client/named/record.h"

struct cert_item {
    struct buf der; /* empty if a stored object has no readable value */
    uint8_t object_id[ID_SIZE];
    json_t *row; /* a stored object's row of `key list --json` */
};
struct cert_set {
    struct buf items;
    size_t count;
    bool has_more; /* the file also has PEM blocks of other kinds */
    enum err error;
};
void cert_set_drop(struct cert_set *set);
#define CERT_SET_SCOPED __attribute__((cleanup(cert_set_drop))) struct cert_set
struct cert_item *cert_set_at(const struct cert_set *set, size_t index);

/* Reads the certificates, revocation lists and requests of a PEM or DER file, which may be none.
 * Refuses a file that has anything else if it is also the command's output. */
enum err cert_set_read(struct cli *s, const char *path, struct cert_set *out) MUST_USE;
/* Fetches the stored certificates with this CKA_ID, or all if it is empty. */
enum err cert_set_fetch(struct cli *s,
                        const struct record_store *store,
                        struct bytes id,
                        struct cert_set *out) MUST_USE;

/* Writes to --out, or else to standard output, with --json as this field. */
enum err cert_output(struct cli *s, const char *field, struct bytes pem) MUST_USE;
/* Parses an option's number of days. A NULL text leaves *days unchanged. */
enum err cert_days(struct cli *s, const char *option, const char *text, uint64_t *days) MUST_USE;

#endif
