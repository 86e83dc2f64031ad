/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the values of many records with few requests. Any thread. */
#ifndef RINGKEEP_CLIENT_NAMED_SCAN_H
#define RINGKEEP_CLIENT_NAMED_SCAN_H

#include "client/named/record.h"

/* `e` tells why there is no value. An error that the callback returns ends the reading. */
typedef enum err (*record_value_cb)(void *arg, size_t index, enum err e, struct bytes value);
/* Like record_read_value for each of the concatenated ids, in their order. */
enum err record_read_values(const struct record_store *s,
                            struct bytes ids,
                            record_value_cb cb,
                            void *arg) MUST_USE;

struct record_scan {
    const char *space;
    const char *owner; /* unless NULL, the index may leave out the records of other owners */
    uint64_t after;    /* leaves out the revisions up to this one; only for a real keyring */
    unsigned flags;    /* 0 or RINGKEEP_LINEARIZABLE */
    /* `e` is ERR_OK, or ERR_BAD_CONTENT for a damaged record. The revision is that of the listing,
     * so the value may be later. */
    enum err (*cb)(void *arg, const struct ringkeep_record *record, enum err e, struct bytes value);
    void *arg;
};
/* Passes each record to the callback once, in the order of the names, until that fails. */
enum err record_scan(const struct record_store *s, const struct record_scan *scan) MUST_USE;
/* The same for these records of scan->space. Those that do not exist are skipped. */
enum err record_scan_names(const struct record_store *s,
                           const struct record_scan *scan,
                           struct record_names *names) MUST_USE;

/* -- record.c -- */
/* Adds the names that a scan of a real keyring reads, as they were stored, until *n has `max`. */
enum err record_names_select(const struct record_store *s,
                             const struct record_scan *scan,
                             size_t max,
                             struct record_names *n) MUST_USE;

#endif
