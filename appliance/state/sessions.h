/* SPDX-License-Identifier: Apache-2.0 */
/* Open sessions: a table per connection (number -> keyring, core handle, logged in
 * or not), and per keyring how many there are at this member. A session ends with
 * CLOSE or with its connection; the last login of a keyring to end drops that
 * keyring's catalogue. Loop thread.
 *
 * This directory has what the daemon remembers between requests, and the steps that client and
 * administrative requests share, so that neither depends on the other. A login waits its turn in
 * logins.c, and reservations.c saves a repeated one its log write. The session that results is kept
 * here, and its searches fill the cache of catalogue.c. Requests add to counts.c and uses.c, which
 * the metrics and the periodic reports read. */
#ifndef RINGKEEP_APPLIANCE_STATE_SESSIONS_H
#define RINGKEEP_APPLIANCE_STATE_SESSIONS_H

#include "appliance/state/catalogue.h"
#include "appliance/state/strict_sync.h"
#include "base/crypt/digest.h"
#include "base/random.h"
#include "hsm-sim/driver/core_client.h"
#include "sks/blob.h"

struct session {
    uint64_t id, handle;
    uint8_t keyring_id[ID_SIZE];
    bool login;    /* opened with a ticket */
    bool stc;      /* it has a Secure Trusted Channel */
    unsigned role; /* the ticket's role according to the core, or ROLE_PUBLIC */
};
/* Private objects are visible only to roles that can open them: the keyring's users, not its
 * KRSO. */
static inline bool session_sees_private(const struct session *s)
{
    return (ROLES_USERS & UINT32_C(1) << s->role) != 0;
}
/* One connection's sessions. Initialize with zeros, and then set `share`. */
struct session_table {
    struct session *rows; /* owned */
    unsigned count, capacity;
    uint64_t share; /* the client's scheduling id, for closing its core handles */
};

struct sessions;
enum err sessions_open(const struct core *core,
                       const struct random_source *random,
                       struct catalogue *catalogue,
                       struct sessions **out) MUST_USE;

/* Adds a session and sets *id, which is never 0. Takes ownership of the core's handle, and closes
 * it on failure (ERR_FULL, ERR_NOMEM). */
enum err sessions_add(struct sessions *s,
                      struct session_table *table,
                      const uint8_t keyring_id[ID_SIZE],
                      uint64_t handle,
                      unsigned role,
                      uint64_t *id) MUST_USE;
/* Returns the connection's session with this id, or NULL. It is valid until the table changes. */
const struct session *sessions_find(const struct session_table *table, uint64_t id);
void sessions_end(struct sessions *s, struct session_table *table, uint64_t id);
void sessions_end_all(struct sessions *s, struct session_table *table);
/* Closes a core handle without waiting for the reply. */
void sessions_close_handle(struct sessions *s, uint64_t handle);
unsigned sessions_count(const struct sessions *s);

/* A keyring with sessions on this member. `seen` is the record version last sent to the core
 * (periodic.c); strict_sync is the version that the core has confirmed (strict.c). */
struct session_keyring {
    uint8_t keyring_id[ID_SIZE];
    unsigned sessions, logins;
    uint64_t seen, seen_tag;
    struct blob_rotations rotations; /* of that record */
    struct strict_sync strict_sync;
    uint64_t reseal_ms; /* when the resealer should next check this keyring */
};
typedef void (*sessions_keyring_cb)(void *arg, struct session_keyring *k);
/* Returns the keyring's entry, or NULL if it has no session on this member. */
struct session_keyring *sessions_keyring(struct sessions *s, const uint8_t keyring_id[ID_SIZE]);
/* Returns the core handle of the keyring's newest session that can open private objects, or 0. */
uint64_t sessions_user_handle(const struct session_keyring *k);
/* A session that can open private objects, and the password of its login. */
struct session_user {
    uint64_t handle;
    uint8_t client[DIGEST_SIZE], role;
    uint16_t rotation;
};
/* Returns the keyring's user sessions, oldest first. They are valid until a session begins or ends.
 */
struct session_user *sessions_users(struct session_keyring *k, unsigned *count);
void sessions_each_keyring(struct sessions *s, sessions_keyring_cb cb, void *arg);

#endif
