/* SPDX-License-Identifier: Apache-2.0 */
/* The core's audit log, a file beside its state. The file starts with two slots that are written
 * alternately; the rest is a ring buffer of text (docs/internals/audit-format.md). A batch of
 * records is committed once its seal and the key for the next batch are on disk. The key that
 * signed it is then gone, so nobody can sign a replacement.
 *
 * Each commit costs one fdatasync. Key manager thread. */
#ifndef RINGKEEP_HSM_SIM_CORE_AUDIT_LOG_H
#define RINGKEEP_HSM_SIM_CORE_AUDIT_LOG_H

#include "hsm-sim/core/audit/record.h"
#include "hsm-sim/core/audit/slot.h"

struct audit_log;

/* Opens the log in fd, which is borrowed and must be readable and writable. The ring gets `size`
 * bytes if the file is new or has no unreleased text. Call before the sandbox is sealed, because
 * this allocates the file. ERR_CORRUPT: the file has other content, or the MTK differs. */
enum err audit_log_open(int fd,
                        size_t size,
                        const uint8_t mtk[32],
                        struct audit_log **out) MUST_USE;
void audit_log_close(struct audit_log *l); /* wipes its keys; accepts NULL */
/* Checks the file without changing it. ERR_CORRUPT as above. ERR_NOTFOUND: it holds no log.
 * ERR_DAMAGED: it has damage that audit_log_open repairs. */
enum err audit_log_check(int fd, const uint8_t mtk[32]) MUST_USE;
/* Whether audit_log_open has repaired the file. */
bool audit_log_was_damaged(const struct audit_log *l);
/* Reads back the file's size, its slots and the last batch. */
bool audit_log_is_intact(const struct audit_log *l);
/* Restores the size and both slots from memory, but no damaged text. No record may be pending. */
enum err audit_log_restore(struct audit_log *l) MUST_USE;
/* Copies the file to fd, which is borrowed, and continues there. Call audit_log_restore next. */
enum err audit_log_move(struct audit_log *l, int fd) MUST_USE;
/* False if the file holds no log yet. */
bool audit_log_is_begun(const struct audit_log *l);
/* False if no log has been started, or if it belongs to another core. */
bool audit_log_belongs_to(const struct audit_log *l, const uint8_t core[ID_SIZE]);
/* Sets the core's signing key, which stays borrowed. */
void audit_log_set_identity(struct audit_log *l, const uint8_t identity[32]);
/* Starts a new log, durable on return. Unreleased text of the previous log stays readable. */
enum err audit_log_begin(struct audit_log *l, const uint8_t core[ID_SIZE], uint64_t now_s) MUST_USE;

unsigned audit_log_classes(const struct audit_log *l);
void audit_log_set_classes(struct audit_log *l, unsigned choice); /* stored by the next commit */
/* Adds the class `first` if the defaults are raised, and no Auditor has chosen the classes: they
 * are the initial ones, and come from no cluster-wide setting, whose generation would not be 0. */
void audit_log_add_defaults(struct audit_log *l, uint64_t generation);
/* Raises the defaults, which the cluster version must allow, or notes that the core has left that
 * cluster. True if the classes changed. */
bool audit_log_set_raised(struct audit_log *l, bool raised);
/* The public key that new records are encrypted to, or 32 zeros. The log does not store it. */
const uint8_t *audit_log_recipient(const struct audit_log *l);
void audit_log_set_recipient(struct audit_log *l, const uint8_t public_key[32]);
const struct audit_shared *audit_log_shared(const struct audit_log *l);
/* Replaces and stores the cluster-wide settings; no record may be pending. */
enum err audit_log_set_shared(struct audit_log *l, const struct audit_shared *shared) MUST_USE;
bool audit_log_has_space(const struct audit_log *l, enum audit_priority priority);
/* Whether the log accepts a report of that many signatures. The answer is the same for every count
 * up to LIMIT_AUDIT_BATCH. */
bool audit_log_takes_signatures(const struct audit_log *l, size_t count);
/* Whether less than 1/share of the log is used. */
bool audit_log_is_below(const struct audit_log *l, unsigned share);
/* Sets the total number of records, each with its own seal, for which space is reserved. */
void audit_log_reserve(struct audit_log *l, unsigned records);
/* True if the remaining space is reserved for logins and the log's own records. */
bool audit_log_is_full(const struct audit_log *l);
/* Adds a record to the next commit, and commits if the batch is full. A record that does not fit is
 * counted as lost, and the loss is recorded once there is space. ERR_IO, ERR_CRYPTO. */
enum err audit_log_add(struct audit_log *l, const struct audit_record *r) MUST_USE;
bool audit_log_has_pending(const struct audit_log *l);
enum err audit_log_commit(struct audit_log *l, uint64_t now_s) MUST_USE;
/* Writes a seal without records, at which a reader can start, and returns its offset in *at.
 * ERR_AUDIT_FULL. */
enum err audit_log_mark(struct audit_log *l, uint64_t now_s, uint64_t *at) MUST_USE;
/* Settling, done after an idle period, ensures that neither slot holds an older key. */
bool audit_log_is_settled(const struct audit_log *l);
enum err audit_log_settle(struct audit_log *l) MUST_USE;

/* Reads as much text from `offset` as fits. ERR_NOTFOUND: it was released, or is not written
 * yet. */
enum err audit_log_read(const struct audit_log *l,
                        uint64_t offset,
                        uint8_t *out,
                        size_t *size) MUST_USE;
/* Frees the text up to `offset`, which the caller has stored elsewhere. */
enum err audit_log_release(struct audit_log *l, uint64_t offset) MUST_USE;

/* Returns the log's head for the other members: the line of the last seal, and the subtrees added
 * since `known`. `known` is the log id and record count of the head that they have, or 0 if none.
 * ERR_REFUSED: their head does not match this log, so its file was rolled back. */
struct audit_known {
    const uint8_t *log; /* log id, or NULL if the other members have no head */
    uint64_t count;
};
enum err audit_log_head(struct audit_log *l,
                        const struct audit_known *known,
                        uint8_t line[LIMIT_AUDIT_LINE],
                        size_t *line_size,
                        struct audit_tree *since) MUST_USE;
/* H(count, root) of the last seal; zero before there is one. */
void audit_log_head_hash(const struct audit_log *l, uint8_t out[AUDIT_HASH]);
void audit_log_status(const struct audit_log *l, struct audit_status *out);

#endif
