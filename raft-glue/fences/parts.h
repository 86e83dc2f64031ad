/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of the fences have of each other; their owner includes fences.h alone. */
#ifndef RINGKEEP_RAFT_GLUE_FENCES_PARTS_H
#define RINGKEEP_RAFT_GLUE_FENCES_PARTS_H

#include "raft-glue/fences/fences.h"

/* fences.c */
_Noreturn void fences_die(struct fences *f, const char *reason);
/* The same, with what libraft says about the failed write. */
_Noreturn void fences_die_of_disk(struct fences *f, const char *what, int status);
/* What follows each event. */
void fences_finish(struct fences *f);
uint64_t fences_now_ms(const struct fences *f);
/* B6, B19: commands and barriers carry their index. */
bool fences_index_is_right(const struct raft_entry *e, raft_index index);

/* raft-glue/fences/disk.c, for the table. */
int fences_load(struct raft_io *io,
                raft_term *term,
                raft_id *voted_for,
                struct raft_snapshot **snapshot,
                raft_index *start,
                struct raft_entry **entries,
                size_t *count);
int fences_set_term(struct raft_io *io, raft_term term);
int fences_set_vote(struct raft_io *io, raft_id id);
int fences_append(struct raft_io *io,
                  struct raft_io_append *req,
                  const struct raft_entry entries[],
                  unsigned count,
                  raft_io_append_cb cb);
int fences_truncate(struct raft_io *io, raft_index index);
void fences_watch_disk(struct fences *f);
/* The oldest write is so late that others should lead. */
bool fences_disk_is_late(const struct fences *f);
uint64_t fences_awake_ms(const struct fences *f); /* by which writes are timed */

/* raft-glue/fences/alone.c: at the start of a leadership, before anything is appended. */
void fences_elect_alone(struct fences *f);

/* raft-glue/fences/leader.c: who has no vote has no election timer either, and would refuse for ever. */
void fences_forget_silent(struct fences *f);

/* raft-glue/fences/send.c: io->send for AppendEntries. */
int fences_send_entries(struct fences *f,
                        struct raft_io_send *req,
                        const struct raft_message *m,
                        raft_io_send_cb cb);

/* raft-glue/fences/recv.c */
void fences_receive(struct raft_io *io, struct raft_message *m);
/* True: no vote and no campaign now, a snapshot is being installed. */
bool fences_hold_installing(struct fences *f);
void fences_strip(struct raft_append_entries *a); /* a heartbeat is left */

/* raft-glue/fences/snapshot.c */
int fences_put_snapshot(struct raft_io *io,
                        unsigned trailing,
                        struct raft_io_snapshot_put *req,
                        const struct raft_snapshot *snapshot,
                        raft_io_snapshot_put_cb cb);
int fences_get_snapshot(struct raft_io *io,
                        struct raft_io_snapshot_get *req,
                        raft_io_snapshot_get_cb cb);
bool fences_admit_snapshot(struct fences *f, struct raft_install_snapshot *s, raft_id from);
void fences_drop_snapshot(struct raft_install_snapshot *s);
/* What a loaded snapshot must hold; false: f->text says why not. */
bool fences_check_snapshot(struct fences *f, const struct raft_snapshot *s);
void fences_free_snapshot(struct raft_snapshot *s);
/* A follower that owes a snapshot: before and after libraft gets a message. */
void fences_gather(struct fences *f, struct raft_append_entries *a);
void fences_prime(struct fences *f, struct raft_append_entries *a);
void fences_unprime(struct fences *f);

/* raft-glue/fences/change.c */
void fences_doubt_change(struct fences *f);
void fences_keep_change(struct fences *f);
/* The entry from which libraft will truncate its log for this message; 0: none. */
raft_index fences_truncates_from(const struct raft *r, const struct raft_append_entries *a);
void fences_roll_back(struct fences *f, const struct raft_append_entries *a);
bool fences_copy_configuration(const struct raft_configuration *from,
                               struct raft_configuration *to);

/* raft-glue/fences/quarantine.c */
/* After load: compares with what was kept. */
void fences_remember(struct fences *f);
/* May this server vote in this term, or be voted for? */
bool fences_may_vote(struct fences *f, raft_id id, raft_term term);
/* B23: libraft goes to whatever term it is told of, and from the last one nowhere: one member
 * that lies, or one edited disk, would end all elections for good. */
void fences_judge_term(struct fences *f, struct raft_message *m);
void fences_judge_request(struct fences *f, struct raft_request_vote *v);
bool fences_counts_vote(struct fences *f, const struct raft_message *m);
bool fences_asks_for_vote(struct fences *f, const struct raft_message *m);
/* True: this member, who went back in time, must not campaign now. */
bool fences_hold_campaign(struct fences *f);
void fences_note_sender(struct fences *f, const struct raft_message *m);
void fences_note_cut(struct fences *f, raft_index from);
void fences_forget_match(struct fences *f, const struct raft_message *m);
void fences_rise(struct fences *f);

#endif
