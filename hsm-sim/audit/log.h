/* SPDX-License-Identifier: Apache-2.0 */
/* The audit log inside a core: a file beside its state, of which the first part has two slots that
 * are written in turn, and the rest a ring of text (docs/internals/audit-format.md). A batch of
 * records counts once its seal and the key of the next one are on disk; the key that signed it is
 * gone then, so nobody can sign another batch in its place.
 *
 * One fdatasync for each commit. The keeper's thread. */
#ifndef RINGKEEP_HSM_SIM_AUDIT_LOG_H
#define RINGKEEP_HSM_SIM_AUDIT_LOG_H

#include "hsm-sim/audit/record.h"
#include "hsm-sim/audit/slot.h"

struct audit_log;

/* fd: its file, open for reading and writing; borrowed. size: of the ring, for a new file and where
 * nothing waits in it. Before the sandbox closes: the file gets all of its room here.
 * ERR_CORRUPT: the file has something else in it, or the MTK is another. */
enum err audit_log_open(int fd,
                        size_t size,
                        const uint8_t mtk[32],
                        struct audit_log **out) MUST_USE;
void audit_log_close(struct audit_log *l); /* wipes; NULL is fine */
/* Only looks: ERR_CORRUPT as above. */
enum err audit_log_check(int fd, const uint8_t mtk[32]) MUST_USE;
/* False: no log has begun, or it is another core's. */
bool audit_log_is_of(const struct audit_log *l, const uint8_t core[ID_SIZE]);
/* identity: the core's signature key; borrowed from then on. */
void audit_log_signs(struct audit_log *l, const uint8_t identity[32]);
/* A new log, on disk when it returns. What the one before has not given out stays readable. */
enum err audit_log_begin(struct audit_log *l, const uint8_t core[ID_SIZE], uint64_t now_s) MUST_USE;

unsigned audit_log_choice(const struct audit_log *l);
void audit_log_choose(struct audit_log *l, unsigned choice); /* counts with the next commit */
const struct audit_shared *audit_log_shared(const struct audit_log *l);
/* Replaces it; no record may be waiting. It stays in memory until audit_log_allow_shared, because
 * cores of earlier releases cannot read the slot form that holds it. */
enum err audit_log_share(struct audit_log *l, const struct audit_shared *shared) MUST_USE;
void audit_log_allow_shared(struct audit_log *l);
bool audit_log_has_room(const struct audit_log *l, enum audit_priority priority);
/* Holds space for this many records in all, each with its own seal. */
void audit_log_reserve(struct audit_log *l, unsigned records);
/* No room but for logins and the log's own records. */
bool audit_log_is_full(const struct audit_log *l);
/* For the next commit, which it does by itself where a batch is full. A record for which there is
 * no room is counted as lost, and a record says so once there is. ERR_IO, ERR_CRYPTO. */
enum err audit_log_add(struct audit_log *l, const struct audit_record *r) MUST_USE;
bool audit_log_waits(const struct audit_log *l);
enum err audit_log_commit(struct audit_log *l, uint64_t now_s) MUST_USE;
/* A seal without records from which a reader can begin; *at: where it stands. ERR_AUDIT_FULL. */
enum err audit_log_mark(struct audit_log *l, uint64_t now_s, uint64_t *at) MUST_USE;
/* Once nothing was written for a while: no slot has an older key any more. */
bool audit_log_is_settled(const struct audit_log *l);
enum err audit_log_settle(struct audit_log *l) MUST_USE;

/* The text from `offset` on, as much as fits. ERR_NOTFOUND: it was released, or is not there yet.
 */
enum err audit_log_read(const struct audit_log *l,
                        uint64_t offset,
                        uint8_t *out,
                        size_t *size) MUST_USE;
/* It lies elsewhere up to there: that room is free. */
enum err audit_log_release(struct audit_log *l, uint64_t offset) MUST_USE;

/* For the other members. *known: of how many records of the log with this id they have the head;
 * of none: 0. Gives the line of the last seal and the subtrees since then. ERR_REFUSED: they know
 * something else than this log: its file was put back. */
struct audit_known {
    const uint8_t *log; /* NULL: none */
    uint64_t count;
};
enum err audit_log_head(struct audit_log *l,
                        const struct audit_known *known,
                        uint8_t line[LIMIT_AUDIT_LINE],
                        size_t *line_size,
                        struct audit_tree *since) MUST_USE;
/* H(count, root) of the last seal; zero before there is one. */
void audit_log_signed_heartbeat(const struct audit_log *l, uint8_t out[AUDIT_HASH]);
void audit_log_status(const struct audit_log *l, struct audit_status *out);

#endif
