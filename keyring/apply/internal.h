/* SPDX-License-Identifier: Apache-2.0 */
/* What the apply files share: the command under way, and checks of fields.
 *
 * A handler returns ERR_OK or a refusal, which becomes a committed outcome, or a
 * local failure (apply_is_local), which ends the member. It writes nothing unless
 * every check has passed; apply.c asserts that. */
#ifndef RINGKEEP_KEYRING_APPLY_INTERNAL_H
#define RINGKEEP_KEYRING_APPLY_INTERNAL_H

#include <protobuf-c/protobuf-c.h>

#include "base/limits.h"
#include "keyring/apply/apply.h"
#include "keyring/store/rows.h"

struct Ringkeep__Command; /* command.pb-c.h is for .c files */
struct Ringkeep__ClusterRow;

struct apply {
    struct store_txn *t;
    const struct store_view *v;                 /* of t */
    uint64_t index;                             /* of this command */
    uint64_t stamp;                             /* max(its stamp, the last) */
    const struct Ringkeep__ClusterRow *cluster; /* NULL before ClusterInit */
    struct outcome *out;
};

/* One for each verb of Command (proto/table/command.proto). */
#define OP(name, handler)                                                                          \
    enum err handler(struct apply *a, const struct Ringkeep__Command *c) MUST_USE;
#include "command_ops.def"
#undef OP

/* A member that is no more leaves all groups. */
enum err apply_affinity_forget(struct apply *a, struct bytes member_id) MUST_USE;
/* Moves the audit heads of a member that is being removed into the cluster's row. */
enum err apply_audit_keep_removed(struct apply *a, const struct Ringkeep__MemberRow *m) MUST_USE;
/* ERR_NOTFOUND: there is no such group. 0 is none, and there. */
enum err apply_affinity_known(struct apply *a, uint64_t affinity) MUST_USE;

/* How long a deleted keyring of this row can be taken back. */
struct Ringkeep__KeyringRow;
uint64_t apply_grace_s(const struct Ringkeep__KeyringRow *row);
/* May a keyring come under this label? ERR_EXISTS, ERR_FULL, ERR_MALFORMED. */
enum err apply_keyrings_admit(const struct apply *a, const char *label) MUST_USE;
/* The keyring is gone but for its objects, which the sweep takes away. */
enum err apply_keyrings_purge(struct apply *a, struct bytes keyring_id, bool keep_slots) MUST_USE;
/* Remembers the slot in which this client has the keyring, or that it has none. */
enum err apply_clients_remember(struct apply *a,
                                struct bytes spki,
                                struct bytes keyring_id) MUST_USE;
/* Turns the remembered slots of a keyring into assignments; the outcome's number counts them. */
enum err apply_clients_reassign(struct apply *a, struct bytes keyring_id) MUST_USE;
/* Wrong passwords of all its roles are forgotten. */
enum err apply_keyrings_clear(struct apply *a, struct bytes keyring_id) MUST_USE;
/* An object is destroyed, or (zero id) all that a keyring held: remembered where there are
 * backups that could bring it back. */
enum err apply_restore_note(struct apply *a,
                            struct bytes keyring_id,
                            struct bytes object_id) MUST_USE;
/* Of a row in STORE_PURGING: objects that wait for their keyring's row (KeyringStage). */
bool apply_restore_waits(const struct apply *a, struct bytes purging);

/* Deletes a few rows of deleted keyrings; bounded work after each command. */
enum err apply_keyrings_sweep(struct apply *a) MUST_USE;
/* What a cluster begins with, and every later MemberRow: checked against a roster
 * that blob_membership_parse accepted, then put beside what the old row knew. */
struct Ringkeep__MemberRow;
enum err apply_members_check(struct apply *a,
                             const struct Ringkeep__MemberRow *m,
                             struct bytes membership) MUST_USE;
enum err apply_members_write(struct apply *a, const struct Ringkeep__MemberRow *m) MUST_USE;

/* This member's own trouble, never an outcome. */
static inline bool apply_is_local(enum err e)
{
    return e == ERR_NOMEM || err_class_of(e) == ERR_CLASS_FATAL;
}

/* -- fields --------------------------------------------------------------------------- */

#define APPLY_SPKI 32u
#define APPLY_CERT_MAX 8192u

static inline struct bytes apply_bytes(ProtobufCBinaryData b)
{
    return bytes_of(b.data, b.len);
}
static inline ProtobufCBinaryData apply_binary(struct bytes b)
{
    ProtobufCBinaryData out = { b.size, (uint8_t *)(uintptr_t)b.data };
    return out;
}
static inline bool apply_sized(ProtobufCBinaryData b, size_t size)
{
    return b.len == size;
}
static inline bool apply_same(ProtobufCBinaryData a, ProtobufCBinaryData b)
{
    return bytes_equal(apply_bytes(a), apply_bytes(b));
}
static inline bool apply_is_id(ProtobufCBinaryData b, const uint8_t id[ID_SIZE])
{
    return bytes_equal(apply_bytes(b), bytes_of(id, ID_SIZE));
}
/* 1..max bytes, no control character. */
bool apply_text(const char *text, size_t max);

#endif
