/* SPDX-License-Identifier: Apache-2.0 */
/* A part of appliance.h, which includes it: cluster.h answered without a cluster. */
#ifndef RINGKEEP_TESTS_APPLIANCE_KIT_CLUSTER_H
#define RINGKEEP_TESTS_APPLIANCE_KIT_CLUSTER_H

/* -- cluster.h --------------------------------------------------------------------------- */

enum err cluster_open(const struct cluster_options *options, struct cluster **out)
{
    (void)options, (void)out;
    return ERR_UNSUPPORTED;
}
enum err cluster_start(struct cluster *c, char *text, size_t text_size)
{
    (void)c, (void)text, (void)text_size;
    return ERR_OK;
}
void cluster_stop(struct cluster *c)
{
    (void)c;
}
bool cluster_is_member(const struct cluster *c)
{
    (void)c;
    return kit_now->f.index > 0 && !kit_now->fresh;
}
bool cluster_has_state(const struct cluster *c)
{
    return cluster_is_member(c);
}
enum err cluster_create(struct cluster *c,
                        const uint8_t member_id[ID_SIZE],
                        const void *cluster_init,
                        cluster_done_cb cb,
                        void *arg)
{
    (void)c, (void)member_id, (void)cluster_init, (void)cb, (void)arg;
    return ERR_UNSUPPORTED;
}
void cluster_self_row(struct cluster *c, const uint8_t member_id[ID_SIZE], void *member_row)
{
    (void)c, (void)member_id, (void)member_row;
}
enum err cluster_join(struct cluster *c,
                      const struct cluster_joining *joining,
                      cluster_done_cb cb,
                      void *arg)
{
    (void)c, (void)joining, (void)cb, (void)arg;
    return ERR_UNSUPPORTED;
}
enum err cluster_retire(
    struct cluster *c, uint64_t raft_id, struct bytes roster, cluster_done_cb cb, void *arg)
{
    (void)c, (void)raft_id, (void)roster, (void)cb, (void)arg;
    return ERR_UNREACHABLE;
}

bool cluster_members_settled(const struct cluster *c)
{
    (void)c;
    return true;
}

void cluster_inherit(struct cluster *c)
{
    (void)c;
}

static void kit_run_outcome(struct kit_job *job)
{
    job->outcome_cb(job->arg, job->error, job->error == ERR_OK ? &job->outcome : NULL);
}

static void kit_run_index(struct kit_job *job)
{
    job->index_cb(job->arg, job->error, job->index);
}

enum err cluster_propose(struct cluster *c,
                         struct bytes command,
                         unsigned timeout_ms,
                         replica_outcome_cb cb,
                         void *arg)
{
    (void)c, (void)timeout_ms;
    struct kit_job *job = kit_push(kit_run_outcome, arg);
    const bool refused = kit_now->refusals > 0;
    job->outcome_cb = cb;
    kit_now->proposals++;
    if (kit_now->meanwhile != NULL) {
        kit_now->meanwhile(kit_now);
        kit_now->meanwhile = NULL;
    }
    if (refused) {
        kit_now->refusals--;
        job->error = kit_now->propose_error;
    }
    if (!refused || kit_now->lose_answer) {
        buf_clear(&kit_now->f.command);
        enum err e = buf_append(&kit_now->f.command, command, LIMIT_COMMAND);
        assert(e == ERR_OK);
        uint32_t version = 0;
        e = command_stamp(&kit_now->f.command, kit_now->f.sample.stamp_s, &version);
        assert(e == ERR_OK);
        (void)fixture_apply(&kit_now->f);
        fixture_commit(&kit_now->f);
        job->outcome = kit_now->f.last;
    }
    return ERR_OK;
}

enum err cluster_barrier(struct cluster *c, unsigned timeout_ms, replica_index_cb cb, void *arg)
{
    (void)c, (void)timeout_ms;
    struct kit_job *job = kit_push(kit_run_index, arg);
    job->index_cb = cb;
    job->index = kit_now->f.index;
    return ERR_OK;
}

enum err cluster_read_index(struct cluster *c, unsigned timeout_ms, replica_index_cb cb, void *arg)
{
    (void)c, (void)timeout_ms;
    struct kit_job *job = kit_push(kit_run_index, arg);
    job->index_cb = cb;
    job->index = kit_now->f.index + kit_now->read_ahead;
    job->error = kit_now->read_error;
    kit_now->reads++;
    return ERR_OK;
}

enum err cluster_wait_visible(struct cluster *c,
                              uint64_t index,
                              unsigned timeout_ms,
                              replica_index_cb cb,
                              void *arg)
{
    (void)c;
    struct kit_job *job = kit_push(kit_run_index, arg);
    kit_now->visible_ms = timeout_ms;
    job->index_cb = cb;
    job->index = index;
    job->error = index > kit_now->f.index || (kit_now->lag != 0 && index > kit_now->lag)
                     ? ERR_TIMEOUT
                     : ERR_OK;
    return ERR_OK;
}

unsigned cluster_members(const struct cluster *c, struct cluster_member *out, unsigned capacity)
{
    (void)c;
    assert(capacity >= 1);
    memset(out, 0, sizeof *out);
    sample_id(out->member_id, 'M', 1);
    strcpy(out->name, "m1");
    strcpy(out->client_address, "127.0.0.1:1792");
    out->self = out->leader = out->alive = out->authorized = true;
    out->vote = REPLICA_VOTER;
    out->applied_index = kit_now->behind ? 0 : kit_now->f.index;
    out->listed_index = kit_now->f.index;
    for (unsigned i = 1; kit_now->peers && i < 3; i++) {
        out[i] = out[0];
        sample_id(out[i].member_id, 'M', (uint8_t)(i + 1));
        out[i].name[1] = (char)('1' + i);
        out[i].raft_id = i + 1;
        out[i].self = out[i].leader = false;
        out[i].alive = i == 1;
    }
    return kit_now->peers ? 3 : 1;
}
uint64_t cluster_stale_s(const struct cluster *c)
{
    (void)c;
    return kit_now->stale_s;
}
bool cluster_is_confirmed(const struct cluster *c)
{
    (void)c;
    return !kit_now->unconfirmed;
}
bool cluster_covers(struct cluster *c, unsigned strict, uint64_t shown)
{
    (void)c, (void)shown;
    return strict == POLICY_STRICT_NONE || (strict == POLICY_STRICT_LEASE && kit_now->leased);
}
void cluster_lease_status(const struct cluster *c, struct cluster_lease_state *out)
{
    (void)c;
    *out = (struct cluster_lease_state){ .left_ms = kit_now->leased ? 1000 : 0 };
}
enum err cluster_settle(struct cluster *c, uint64_t index, replica_index_cb cb, void *arg)
{
    (void)c;
    if (kit_now->settle_error != ERR_OK) {
        return kit_now->settle_error;
    }
    struct kit_job *job = kit_push(kit_run_index, arg);
    job->index_cb = cb;
    job->index = index;
    job->error = ERR_OK;
    kit_now->settled++;
    return ERR_OK;
}
enum err cluster_query(struct cluster *c, uint64_t raft_id, struct bytes query,
                       unsigned timeout_ms, cluster_answer_cb cb, void *arg)
{
    (void)c, (void)raft_id, (void)query, (void)timeout_ms, (void)cb, (void)arg;
    return ERR_UNREACHABLE;
}
uint32_t cluster_version(const struct cluster *c)
{
    (void)c;
    return kit_now->version != 0 ? kit_now->version : 1;
}

uint64_t cluster_map_epoch(const struct cluster *c)
{
    (void)c;
    return 7;
}
void cluster_transfer_status(const struct cluster *c, struct cluster_transfer *out)
{
    (void)c;
    *out = (struct cluster_transfer){ 0 };
}

void cluster_replica_status(const struct cluster *c, struct replica_status *out)
{
    (void)c;
    *out = (struct replica_status){ .role = REPLICA_LEADER,
                                    .leader_ready = true,
                                    .last_index = kit_now->f.index,
                                    .visible_index = kit_now->f.index };
}
bool cluster_is_damaged(const struct cluster *c)
{
    (void)c;
    return false;
}

bool cluster_in_doubt(const struct cluster *c)
{
    (void)c;
    return false;
}

void cluster_scrub_status(const struct cluster *c, struct scrub *now, struct scrub *last)
{
    (void)c;
    *now = *last = (struct scrub){ 0 };
}

bool cluster_renews(const struct cluster *c)
{
    (void)c;
    return false;
}
enum err cluster_renewed(struct cluster *c)
{
    (void)c;
    kit_now->renewed++;
    return kit_now->renew_fails;
}
void cluster_incarnation(const struct cluster *c, uint8_t out[ID_SIZE])
{
    (void)c;
    sample_id(out, 'I', 1);
}
void cluster_id(const struct cluster *c, uint8_t out[ID_SIZE])
{
    (void)c;
    sample_id(out, 'C', 1);
}
void cluster_member_id(const struct cluster *c, uint8_t out[ID_SIZE])
{
    (void)c;
    sample_id(out, 'M', 1);
}

#endif
