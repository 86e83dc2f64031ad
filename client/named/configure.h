/* SPDX-License-Identifier: Apache-2.0 */
/* Changes a named key's settings and reports what that stops, or checks such a change. */
#ifndef RINGKEEP_CLIENT_NAMED_CONFIGURE_H
#define RINGKEEP_CLIENT_NAMED_CONFIGURE_H

#include "client/named/key.h"

/* An object that a change leaves with less use. */
struct named_stop {
    uint8_t id[ID_SIZE];
    uint32_t version;
    uint32_t use; /* a flag of RESTRICTION_USE */
};

struct named_configuration {
    unsigned fields; /* as for ringkeep_named_configure */
    const struct ringkeep_named_settings *settings;
    bool enforces; /* without `fields`: binds the key by the rules that it has */
    bool dry_run;
    /* Results. */
    struct buf *stops; /* optional: replaced with an array of struct named_stop */
    bool binds;        /* the core did not enforce all of those rules before */
};
enum err named_configure(const struct record_store *s,
                         const char *name,
                         struct named_configuration *q,
                         struct ringkeep_named **out) MUST_USE;
/* Fails as ringkeep_named_configure would if these settings do not suit the key. */
enum err named_check_configuration(const struct ringkeep_named *key,
                                   unsigned fields,
                                   const struct ringkeep_named_settings *settings) MUST_USE;

#endif
