/* SPDX-License-Identifier: Apache-2.0 */
/* A snapshot of one keyring's objects. One thread builds it; it is then immutable and
 * reference-counted. A newer catalogue shares its unchanged pages with the previous one. Any
 * thread. */
#ifndef RINGKEEP_CLIENT_LINK_CATALOGUE_H
#define RINGKEEP_CLIENT_LINK_CATALOGUE_H

#include "base/bytes.h"
#include "base/limits.h"
#include "client/include/ringkeep.h"

struct client_page;
struct client_catalogue {
    _Atomic unsigned references;
    uint64_t serial;  /* serial of the login that listed it; 0 without a login */
    uint64_t index;   /* log index at which the snapshot is current */
    uint64_t record;  /* version of the keyring's record; 0 if not reported */
    uint64_t changed; /* for filtered searches, the index of the keyring's last change */
    uint8_t recovery_epoch[ID_SIZE]; /* the epoch to which `index` belongs */
    struct client_page **pages;
    size_t page_count, page_capacity;
    size_t count;   /* number of objects */
    uint64_t size;  /* total bytes of attributes */
    uint64_t last;  /* highest handle */
    bool open;      /* the last page is still being filled */
    bool confirmed; /* a look-up that needs no confirmation, or cannot get one */
};

/* Returns an empty catalogue with one reference, or NULL if out of memory. */
struct client_catalogue *client_catalogue_make(void);
/* Releases one reference. Accepts NULL. */
void client_catalogue_drop(struct client_catalogue *k);
struct client_catalogue *client_catalogue_share(struct client_catalogue *k);

/* Appends an object to a catalogue under construction. Returns ERR_PROTOCOL unless handles ascend,
 * and ERR_TOO_LARGE beyond LIMIT_OBJECTS_PER_KEYRING or LIMIT_CLIENT_CATALOGUE. */
enum err client_catalogue_add(struct client_catalogue *k, const struct ringkeep_object *o) MUST_USE;

/* Converts an object in a reply, borrowing its memory. Returns ERR_PROTOCOL if it is malformed. */
struct Ringkeep__ObjectInfo;
enum err client_catalogue_object(const struct Ringkeep__ObjectInfo *from,
                                 struct ringkeep_object *out) MUST_USE;

/* Changes since a catalogue, in arrival order; later ones win. Initialize to {0}. */
struct client_change;
struct client_changes {
    struct client_change *rows;
    size_t count, capacity;
    struct buf attributes;
};
enum err client_changes_put(struct client_changes *c, const struct ringkeep_object *o) MUST_USE;
enum err client_changes_gone(struct client_changes *c, uint64_t handle) MUST_USE;
void client_changes_drop(struct client_changes *c);
/* Fills the empty catalogue `out` with `before` plus the changes. */
enum err client_catalogue_apply(const struct client_catalogue *before,
                                struct client_changes *c,
                                struct client_catalogue *out) MUST_USE;

/* Finds an object, borrowing the catalogue's memory. A NULL catalogue counts as empty. */
bool client_catalogue_find(const struct client_catalogue *k,
                           uint64_t handle,
                           struct ringkeep_object *out);
/* Calls cb for each object in handle order, until cb returns false. */
void client_catalogue_each(const struct client_catalogue *k, ringkeep_object_cb cb, void *arg);

#endif
