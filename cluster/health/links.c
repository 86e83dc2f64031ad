/* SPDX-License-Identifier: Apache-2.0 */
/* Reports the TLS key exchange of each link between members, for operators. It depends on the
 * libraries of the two processes, so all connections between two members use the same one. */
#include "cluster/health/internal.h"
#include "peer.pb-c.h"

/* Returns the TLS key exchange group of our link to this member, or 0 if the link is down. */
static unsigned own_group(struct cluster *c, uint64_t raft_id)
{
    if (!peer_is_up(c, raft_id)) {
        return 0;
    }
    return link_group(peer_find(c, raft_id)->link);
}

void links_fill_status(struct cluster *c, void *status)
{
    static _Thread_local Ringkeep__PeerLink entries[LIMIT_MEMBERS], *list[LIMIT_MEMBERS];
    Ringkeep__PeerStatus *s = status;
    s->links = list;
    s->n_links = 0;
    for (unsigned i = 0; i < c->peer_count; i++) {
        const uint64_t raft_id = c->peers[i]->row.raft_id;
        const unsigned group = own_group(c, raft_id);
        if (group != 0) {
            Ringkeep__PeerLink *l = &entries[s->n_links];
            ringkeep__peer_link__init(l);
            l->raft_id = raft_id;
            l->group = group;
            list[s->n_links++] = l;
        }
    }
}

void links_heard(struct peer *p, const void *status)
{
    const Ringkeep__PeerStatus *s = status;
    p->link_count = 0;
    for (size_t i = 0; i < s->n_links && p->link_count < LIMIT_MEMBERS; i++) {
        p->links[p->link_count++] = (struct peer_group){ s->links[i]->raft_id, s->links[i]->group };
    }
}

static unsigned reported_group(const struct peer *p, uint64_t raft_id)
{
    for (unsigned i = 0; peer_is_alive(p) && i < p->link_count; i++) {
        if (p->links[i].raft_id == raft_id) {
            return p->links[i].group;
        }
    }
    return 0;
}

void links_fill_member(struct cluster *c, struct cluster_member *m)
{
    const struct peer *p = peer_find(c, m->raft_id);
    for (unsigned i = 0; i < c->directory.count && i < LIMIT_MEMBERS; i++) {
        const uint64_t other = c->directory.row[i].raft_id;
        if (m->self) {
            m->groups[i] = own_group(c, other);
        } else if (other == c->self.raft_id) {
            m->groups[i] = own_group(c, m->raft_id); /* our own observation is the newer one */
        } else {
            m->groups[i] = reported_group(p, other);
        }
    }
}
