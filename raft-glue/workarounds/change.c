/* SPDX-License-Identifier: Apache-2.0 */
/* The libraft workarounds for configuration changes (B12). Loop thread.
 *
 * libraft undoes an uncommitted configuration by decoding the entry of the previous one. But after
 * a restart it does not know which configuration is uncommitted, and if that entry was truncated
 * from the log, it would dereference a null pointer. The newest committed configuration is
 * therefore kept here. */

#include "raft-glue/workarounds/internal.h"

bool workarounds_copy_configuration(const struct raft_configuration *from,
                                    struct raft_configuration *to)
{
    struct raft_configuration copy;
    raft_configuration_init(&copy);
    for (unsigned i = 0; i < from->n; i++) {
        const struct raft_server *s = &from->servers[i];
        if (raft_configuration_add(&copy, s->id, s->address, s->role) != 0) {
            raft_configuration_close(&copy);
            return false;
        }
    }
    raft_configuration_close(to);
    *to = copy;
    return true;
}

/* B12: after a restart libraft treats the newest configuration in its log as committed, and does
 * not undo it if its entry is truncated. It is therefore marked as uncommitted until it is applied.
 * The previous one is committed, since changes never overlap. Entry 1 is the same everywhere, and
 * whatever a snapshot covers is committed. */
void workarounds_mark_config_uncommitted(struct workarounds *f)
{
    struct raft *r = f->raft;
    const raft_index last = raft_last_index(r);
    const raft_index snapshot = libraft_snapshot_index(r);
    f->change_last = f->committed_index;
    for (raft_index i = libraft_log_offset(r) + 1; i <= last; i++) {
        const struct raft_entry *e = workarounds_entry(r, i);
        if (e != NULL && e->type == RAFT_CHANGE && i > f->committed_index) {
            if (i > snapshot) {
                f->change_before = f->change_last;
            }
            f->change_last = i;
        }
    }
    /* A sole voter is already leader and has applied everything. */
    if (f->change_before != 0 && f->change_last > libraft_last_applied(r) &&
        workarounds_act(f, WORKAROUND_UNCOMMITTED_CHANGE)) {
        libraft_set_configuration_index(r, f->change_before);
        libraft_set_uncommitted_change(r, f->change_last);
    }
}

/* Entries are applied again after a restart. An older configuration among them must not become the
 * one that an undo returns to. */
static void keep_change_before(struct workarounds *f)
{
    struct raft *r = f->raft;
    if (f->change_before != 0 && libraft_uncommitted_change(r) == f->change_last &&
        libraft_configuration_index(r) < f->change_before) {
        libraft_set_configuration_index(r, f->change_before);
    }
}

/* B12: libraft considers a change committed when it applies the entry. An entry that a snapshot
 * covers is never applied, so it would stay pending forever and block every other change and every
 * snapshot of this server. */
static void settle_covered_change(struct workarounds *f)
{
    struct raft *r = f->raft;
    if (libraft_uncommitted_change(r) != 0 &&
        libraft_uncommitted_change(r) <= libraft_last_applied(r) &&
        workarounds_act(f, WORKAROUND_COVERED)) {
        libraft_set_uncommitted_change(r, 0);
    }
}

void workarounds_save_committed_config(struct workarounds *f)
{
    const struct raft *r = f->raft;
    settle_covered_change(f);
    keep_change_before(f);
    if (libraft_uncommitted_change(r) != 0 ||
        libraft_configuration_index(r) == f->committed_index) {
        return;
    }
    if (!workarounds_copy_configuration(libraft_configuration(r), &f->committed)) {
        workarounds_die(f, "raft: no memory for a configuration");
    }
    f->committed_index = libraft_configuration_index(r);
}

raft_index workarounds_truncates_from(const struct raft *r, const struct raft_append_entries *a)
{
    if (a->term < libraft_term(r) || libraft_state(r) == RAFT_LEADER ||
        (a->prev_log_index != 0 && libraft_term_at(r, a->prev_log_index) != a->prev_log_term)) {
        return 0;
    }
    for (unsigned i = 0; i < a->n_entries; i++) {
        const raft_index index = a->prev_log_index + 1 + i;
        const struct raft_entry *e = workarounds_entry(r, index);
        if (e != NULL && e->term != a->entries[i].term) {
            if (index > libraft_commit_index(r)) {
                return index;
            }
            return 0;
        }
    }
    return 0;
}

/* B12: undoes the uncommitted configuration that this message is about to truncate, if the previous
 * one's entry has been compacted. libraft would crash reading that entry. */
void workarounds_revert_config(struct workarounds *f, const struct raft_append_entries *a)
{
    struct raft *r = f->raft;
    if (libraft_uncommitted_change(r) == 0 ||
        workarounds_entry(r, libraft_configuration_index(r)) != NULL ||
        f->committed_index != libraft_configuration_index(r)) {
        return;
    }
    const raft_index from = workarounds_truncates_from(r, a);
    if (from == 0 || from > libraft_uncommitted_change(r) ||
        !workarounds_act(f, WORKAROUND_ROLL_BACK)) {
        return;
    }
    struct raft_configuration copy;
    raft_configuration_init(&copy);
    if (!workarounds_copy_configuration(&f->committed, &copy)) {
        workarounds_die(f, "raft: no memory for a configuration");
    }
    libraft_replace_configuration(r, copy);
    libraft_set_uncommitted_change(r, 0);
}
