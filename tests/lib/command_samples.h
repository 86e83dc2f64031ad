/* SPDX-License-Identifier: Apache-2.0 */
/* Builds log commands for tests from small numbers, such as keyring 1, object 7, client 2. Ids,
 * blobs and records are deterministic, with valid cleartext headers and filler in the sealed parts.
 * A failure ends the test program. */
#ifndef RINGKEEP_TESTS_LIB_COMMAND_SAMPLES_H
#define RINGKEEP_TESTS_LIB_COMMAND_SAMPLES_H

#include "keyring/store/command.h"

/* Settings for the next commands. If set, `edit` modifies the unpacked message (such as
 * Ringkeep__KeyringPut *) before it is packed, and is then cleared. */
struct sample {
    struct command_origin origin;
    uint64_t stamp_s;
    void (*edit)(void *op_message);
    unsigned key;        /* keyring key number; 0 is the default key, which records omit */
    uint32_t knows;      /* a joiner's highest command version, or 0 to omit it */
    const uint8_t *tags; /* SEARCH_TAGS bytes for created or updated objects, or NULL */
};
/* Initializes `s` with the recovery epoch of sample_init, no request id and a fixed timestamp. */
void sample_begin(struct sample *s);
/* Marks the following commands as request n of this client. The request's id and hash derive from
 * n. */
void sample_request(struct sample *s, unsigned n, unsigned client, uint64_t base_index);
void sample_no_request(struct sample *s);

/* Builds a 16-byte id from a letter, with n big-endian in the last four bytes. Letters in use: C
 * cluster, k keyring key, I recovery epoch, D domain, M member, K keyring, O object, V invite, A
 * attempt, R request, S SMK. */
void sample_id(uint8_t out[ID_SIZE], char letter, unsigned n);
void sample_spki(uint8_t out[32], unsigned client);        /* hash of a client's TLS key */
void sample_member_spki(uint8_t out[32], unsigned member); /* hash of a member's TLS key */

/* These build sealed formats, and clear `out` first. */
void sample_blob(struct buf *out,
                 unsigned kind,
                 unsigned keyring,
                 unsigned object,
                 uint64_t generation,
                 size_t size_a);
void sample_record(struct buf *out, unsigned keyring, uint64_t version, uint64_t epoch);
void sample_cluster_record(struct buf *out, uint64_t version, uint64_t epoch);
void sample_invite(struct buf *out, unsigned invite);
/* Builds a membership list. Bit i of `active` and `removed` stands for member i + 1. */
void sample_membership(struct buf *out, uint64_t version, unsigned active, unsigned removed);

/* The remaining functions build packed commands, and clear `out` first. */
void sample_init(struct buf *out,
                 struct sample *s,
                 unsigned active); /* member 1, membership list version 1 */
void sample_member_put(struct buf *out, struct sample *s, unsigned member);
void sample_cluster_recover(struct buf *out, struct sample *s, unsigned from, unsigned to);
void sample_cluster_raise(struct buf *out,
                          struct sample *s,
                          uint32_t to,
                          uint64_t membership_version);
void sample_cluster_key_grace(struct buf *out, struct sample *s, uint32_t days);
void sample_cluster_pair(struct buf *out, struct sample *s, bool pair);
void sample_backup_made(struct buf *out, struct sample *s);
void sample_cluster_clock(struct buf *out, struct sample *s, uint64_t to_s);
/* SAMPLE_NEXT is the version of sample_trial, a test-only command that stands for a future one. */
#define SAMPLE_NEXT 99u
void sample_trial(struct buf *out, struct sample *s);
void sample_member_non_voting(struct buf *out, struct sample *s, unsigned member, bool non_voting);
/* If `joiner` is 0, the command has no member row. */
void sample_membership_put(struct buf *out,
                           struct sample *s,
                           uint64_t version,
                           unsigned active,
                           unsigned removed,
                           unsigned joiner);
/* Makes `member` the only member, replacing `before`. */
void sample_smk_restored(
    struct buf *out, struct sample *s, uint64_t version, unsigned member, unsigned before);
void sample_invite_put(struct buf *out, struct sample *s, unsigned invite, uint64_t expiry);
/* Opens the subject's nth approval request, which replaces the previous one and lasts a minute.
 * Client 0 is an administrator. */
void sample_approval_open(
    struct buf *out, struct sample *s, unsigned subject, uint8_t nth, uint8_t client);
void sample_approval_vote(
    struct buf *out, struct sample *s, unsigned subject, uint8_t nth, bool approves);
void sample_approval_close(
    struct buf *out, struct sample *s, unsigned subject, uint8_t nth, bool used);
void sample_invite_spend(struct buf *out, struct sample *s, unsigned invite);
/* A NULL label is omitted from the command. */
void sample_keyring_put(struct buf *out,
                        struct sample *s,
                        unsigned keyring,
                        const char *label,
                        uint64_t version,
                        uint64_t epoch);
/* Stores a keyring record and marks the keyring active, usually as version 2 after
 * sample_keyring_put. */
void sample_keyring_activate(
    struct buf *out, struct sample *s, unsigned keyring, uint64_t version, uint64_t epoch);
void sample_keyring_delete(struct buf *out, struct sample *s, unsigned keyring);
void sample_keyring_soft_delete(struct buf *out, struct sample *s, unsigned keyring);
void sample_keyring_return(struct buf *out, struct sample *s, unsigned keyring, const char *label);
void sample_keyring_end(struct buf *out, struct sample *s, unsigned keyring, bool now);
void sample_client_put(struct buf *out, struct sample *s, unsigned client, const char *name);
void sample_client_revoke(struct buf *out, struct sample *s, unsigned client);
void sample_assign(struct buf *out, struct sample *s, unsigned keyring, unsigned client);
void sample_gateway_put(struct buf *out, struct sample *s, unsigned client);
void sample_rotation_put(struct buf *out, struct sample *s, unsigned keyring, uint64_t handle);
void sample_unassign(struct buf *out, struct sample *s, unsigned keyring, unsigned client);
/* Creates the token objects first .. first + count - 1. `count` is 1 or 2. */
void sample_objects_create(
    struct buf *out, struct sample *s, unsigned keyring, unsigned first, unsigned count);
void sample_object_update(
    struct buf *out, struct sample *s, unsigned keyring, unsigned object, uint64_t generation);
void sample_object_destroy(struct buf *out, struct sample *s, unsigned keyring, unsigned object);
/* Reseals one object with s->tags, or none if `object` is 0. */
void sample_objects_reseal(struct buf *out,
                           struct sample *s,
                           unsigned keyring,
                           unsigned object,
                           uint64_t handle,
                           uint64_t generation);
void sample_keyring_reset(struct buf *out,
                          struct sample *s,
                          unsigned keyring,
                          const char *label,
                          uint64_t version,
                          uint64_t epoch);
void sample_login_reserve(struct buf *out,
                          struct sample *s,
                          unsigned keyring,
                          unsigned role,
                          unsigned attempt,
                          unsigned member);
void sample_login_resolve(
    struct buf *out, struct sample *s, unsigned keyring, unsigned role, unsigned attempt, bool ok);
void sample_login_expire(struct buf *out, struct sample *s, unsigned keyring, unsigned role);
/* A client logs in as the KRCO. A mark of 0 stands for a wrong password. */
void sample_client_reserve(
    struct buf *out, struct sample *s, unsigned keyring, unsigned client, unsigned member);
void sample_client_resolve(struct buf *out,
                           struct sample *s,
                           unsigned keyring,
                           unsigned client,
                           uint32_t mark,
                           bool keeps);
/* The member has open logins of this many clients to keyring 99. */
/* An edit for a destruction: names a destroyer, whose fingerprint is the object's id. */
void sample_with_destroyer(void *op);
void sample_old_logins_put(struct buf *out, struct sample *s, unsigned member, unsigned count);
/* Reports a use by client 1, age_s seconds before the command. */
void sample_uses_report(
    struct buf *out, struct sample *s, unsigned keyring, uint64_t handle, int age_s, bool lost);
void sample_findings_mark(
    struct buf *out, struct sample *s, const char *check, bool passed, const char *account);
void sample_key_reserve(struct buf *out,
                        struct sample *s,
                        unsigned keyring,
                        unsigned object,
                        unsigned attempt,
                        unsigned member);
void sample_key_resolve(struct buf *out,
                        struct sample *s,
                        unsigned keyring,
                        unsigned object,
                        unsigned attempt,
                        bool ok);
/* The head of an audit log with `to` records that extends the head with `from` records. The
 * records' contents depend on `text`. */
void sample_audit_head(struct buf *out,
                       struct sample *s,
                       unsigned member,
                       const char *text,
                       unsigned from,
                       unsigned to);
void sample_audit_classes(struct buf *out, struct sample *s, uint64_t generation);
void sample_signed_heartbeat_put(struct buf *out, struct sample *s, unsigned member);
void sample_cluster_record_put(struct buf *out, struct sample *s, uint64_t version, uint64_t epoch);
void sample_login_key_put(struct buf *out, struct sample *s, unsigned member);
/* Zero seconds ends the lease. */
void sample_transfer_lease(
    struct buf *out, struct sample *s, unsigned member, unsigned seconds, uint64_t entries);

/* Affinity groups are identified by number. Member 0 is a nonexistent member. */
void sample_affinity_put(struct buf *out, struct sample *s, const char *name);
void sample_affinity_rename(struct buf *out, struct sample *s, uint64_t affinity, const char *name);
void sample_affinity_delete(struct buf *out, struct sample *s, uint64_t affinity);
void sample_affinity_add(
    struct buf *out, struct sample *s, uint64_t affinity, unsigned member, bool standby);
void sample_affinity_remove(struct buf *out, struct sample *s, uint64_t affinity, unsigned member);
void sample_client_affinity(struct buf *out, struct sample *s, unsigned client, uint64_t affinity);

/* Restore commands: stage objects first .. first + count - 1 (at most 4), then restore their
 * keyring with record version 70 and epoch 60. */
void sample_keyring_stage(
    struct buf *out, struct sample *s, unsigned keyring, unsigned first, unsigned count);
/* `destroyed_s` is the time of the object's tombstone, or 0 to name no tombstone. */
void sample_object_restore(
    struct buf *out, struct sample *s, unsigned keyring, unsigned object, uint64_t destroyed_s);
/* `destroys` is a value of enum destroys. */
void sample_object_destroy_as(
    struct buf *out, struct sample *s, unsigned keyring, unsigned object, unsigned destroys);
/* An `edit` for a KeyringPut, which gives destroyed objects a grace period of seven days. */
void sample_with_key_grace(void *op_message);
void sample_object_undelete(
    struct buf *out, struct sample *s, unsigned keyring, unsigned object, uint64_t number);
void sample_objects_purge(
    struct buf *out, struct sample *s, unsigned keyring, uint64_t number, bool now);
/* Inserts the objects `first` and `first` + 1. */
void sample_objects_insert(struct buf *out, struct sample *s, unsigned keyring, unsigned first);
void sample_keyring_rename(struct buf *out, struct sample *s, unsigned keyring, const char *label);
/* A KeyringDelete that keeps the client assignments, and a KeyringRestore that reinstates them. */
void sample_keyring_retire(struct buf *out, struct sample *s, unsigned keyring);
void sample_keyring_reassign(struct buf *out,
                             struct sample *s,
                             unsigned keyring,
                             const char *label);
void sample_keyring_restore(
    struct buf *out, struct sample *s, unsigned keyring, const char *label, unsigned objects);
void sample_restore_rows(struct buf *out, struct sample *s, unsigned keyring, unsigned object);
/* Packs any command that a test has filled in. */
void sample_command(struct buf *out, struct sample *s, unsigned field, void *op);

/* A fixed log with the basic commands and some refusals. sample_log builds entry i (log index i +
 * 1), for i < SAMPLE_LOG. */
#define SAMPLE_LOG 45u
void sample_log(struct buf *out, unsigned i);

#endif
