/* SPDX-License-Identifier: Apache-2.0 */
/* Functions shared by the libraft workarounds' source files. Other code includes only
 * workarounds.h. */
#ifndef RINGKEEP_RAFT_GLUE_WORKAROUNDS_INTERNAL_H
#define RINGKEEP_RAFT_GLUE_WORKAROUNDS_INTERNAL_H

#include "raft-glue/workarounds/workarounds.h"

/* workarounds.c */
_Noreturn void workarounds_die(struct workarounds *f, const char *reason);
/* Like workarounds_die, but appends libraft's description of the failed write. */
_Noreturn void workarounds_die_of_disk(struct workarounds *f, const char *what, int status);
/* Call after each event. Completes dropped sends, repairs libraft's state and calls f->step. */
void workarounds_finish(struct workarounds *f);
uint64_t workarounds_now_ms(const struct workarounds *f);
/* B6, B19: commands and barriers carry their index. */
bool workarounds_index_is_right(const struct raft_entry *e, raft_index index);

/* raft-glue/workarounds/disk.c: the raft_io methods */
int workarounds_load(struct raft_io *io,
                     raft_term *term,
                     raft_id *voted_for,
                     struct raft_snapshot **snapshot,
                     raft_index *start,
                     struct raft_entry **entries,
                     size_t *count);
int workarounds_set_term(struct raft_io *io, raft_term term);
int workarounds_set_vote(struct raft_io *io, raft_id id);
int workarounds_append(struct raft_io *io,
                       struct raft_io_append *req,
                       const struct raft_entry entries[],
                       unsigned count,
                       raft_io_append_cb cb);
int workarounds_truncate(struct raft_io *io, raft_index index);
void workarounds_check_disk_stall(struct workarounds *f);
/* Whether the oldest pending write is so late that another member should lead. */
bool workarounds_disk_is_late(const struct workarounds *f);
uint64_t workarounds_awake_ms(const struct workarounds *f); /* the clock that times writes */

/* B22 (alone.c): call at the start of a leadership, before anything is appended. */
void workarounds_elect_alone(struct workarounds *f);

/* raft-glue/workarounds/leader.c: forgets a silent leader. A non-voter has no election timer, and
 * would otherwise reject candidates forever. */
void workarounds_forget_silent(struct workarounds *f);

/* raft-glue/workarounds/heartbeat.c: call these for each AppendEntries, and after each write. */
void workarounds_keep_heartbeat(struct workarounds *f, const struct raft_message *m);
void workarounds_repeat_heartbeat(struct workarounds *f);

/* raft-glue/workarounds/send.c: io->send for AppendEntries. */
int workarounds_send_entries(struct workarounds *f,
                             struct raft_io_send *req,
                             const struct raft_message *m,
                             raft_io_send_cb cb);

/* raft-glue/workarounds/recv.c */
void workarounds_receive(struct raft_io *io, struct raft_message *m);
/* Returns true while a snapshot is being installed, when this server must not vote or campaign. */
bool workarounds_hold_installing(struct workarounds *f);
void workarounds_strip(struct raft_append_entries *a); /* turns the message into a heartbeat */

/* raft-glue/workarounds/snapshot.c */
int workarounds_put_snapshot(struct raft_io *io,
                             unsigned trailing,
                             struct raft_io_snapshot_put *req,
                             const struct raft_snapshot *snapshot,
                             raft_io_snapshot_put_cb cb);
int workarounds_get_snapshot(struct raft_io *io,
                             struct raft_io_snapshot_get *req,
                             raft_io_snapshot_get_cb cb);
bool workarounds_admit_snapshot(struct workarounds *f,
                                struct raft_install_snapshot *s,
                                raft_id from);
void workarounds_drop_snapshot(struct raft_install_snapshot *s);
/* Validates a loaded snapshot. If it returns false, f->text has the reason. */
bool workarounds_check_snapshot(struct workarounds *f, const struct raft_snapshot *s);
void workarounds_free_snapshot(struct raft_snapshot *s);
/* For a follower whose snapshot is due: called before and after libraft receives a message. */
void workarounds_pause_for_snapshot(struct workarounds *f, struct raft_append_entries *a);
void workarounds_begin_reapply(struct workarounds *f, struct raft_append_entries *a);
void workarounds_end_reapply(struct workarounds *f);

/* raft-glue/workarounds/change.c */
void workarounds_mark_config_uncommitted(struct workarounds *f);
void workarounds_save_committed_config(struct workarounds *f);
/* Returns the index from which this message will make libraft truncate its log, or 0. */
raft_index workarounds_truncates_from(const struct raft *r, const struct raft_append_entries *a);
void workarounds_revert_config(struct workarounds *f, const struct raft_append_entries *a);
bool workarounds_copy_configuration(const struct raft_configuration *from,
                                    struct raft_configuration *to);

/* raft-glue/workarounds/quarantine.c */
/* After loading, compares the disk's contents with the saved rollback detection state. */
void workarounds_check_own_rollback(struct workarounds *f);
/* B23: libraft adopts any term that it receives, and cannot go past the maximum. One compromised
 * member or one edited disk could otherwise prevent all future elections. */
void workarounds_filter_term(struct workarounds *f, struct raft_message *m);
void workarounds_filter_vote_request(struct workarounds *f, struct raft_request_vote *v);
bool workarounds_counts_vote(struct workarounds *f, const struct raft_message *m);
bool workarounds_asks_for_vote(struct workarounds *f, const struct raft_message *m);
/* Returns true if this member was rolled back and must not campaign yet. */
bool workarounds_hold_campaign(struct workarounds *f);
void workarounds_note_sender(struct workarounds *f, const struct raft_message *m);
void workarounds_note_truncation(struct workarounds *f, raft_index from);
void workarounds_note_install(struct workarounds *f, const struct raft_snapshot *s);
void workarounds_forget_match(struct workarounds *f, const struct raft_message *m);
void workarounds_raise_term(struct workarounds *f);
void workarounds_save_rollback(struct workarounds *f);

/* raft-glue/workarounds/rejoin.c */
/* Whether this member must ignore the message, because it does not know its term yet. */
bool workarounds_ignores(struct workarounds *f, const struct raft_message *m);
/* Call when a reply from this server has ended this member's leadership. */
void workarounds_deposed_by(struct workarounds *f, raft_id id);
/* B25: for each vote request, for each vote, and before each tick. */
bool workarounds_admit_pre_vote(struct workarounds *f, const struct raft_message *m);
bool workarounds_is_old_pre_vote(struct workarounds *f, const struct raft_request_vote_result *v);
void workarounds_pre_vote_again(struct workarounds *f);

#endif
