/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the heads of the members' audit logs. Every member keeps the heads of all others, and
 * accepts a new head only if the log extends the previous one. A core that was rolled back or
 * compromised therefore cannot present a different history. Readers verify the heads' signatures,
 * because apply must give the same result on every member. */
#include <string.h>

#include "keyring/apply/internal.h"
#include "proto/audit/audit.h"
#include "proto/version.h"
#include "sks/blob.h"

#include "command.pb-c.h"
#include "keyring/limits.h"

/* -- archived heads of removed members and ended logs -- */

static void describe(const struct apply *a,
                     const Ringkeep__MemberRow *m,
                     const struct audit_seal *seal,
                     struct audit_kept *out)
{
    const struct bytes membership = wire_bytes(a->cluster->membership);
    struct blob_membership_row row;
    memset(out, 0, sizeof *out);
    if (blob_membership_find(membership, bytes_of(seal->core, ID_SIZE), &row)) {
        memcpy(out->identity, row.id_pub, sizeof out->identity);
    }
    memcpy(out->core, seal->core, ID_SIZE);
    memcpy(out->log, seal->log, ID_SIZE);
    memcpy(out->root, seal->root, AUDIT_HASH);
    put_u64(out->count, seal->count);
    memcpy(out->time, seal->time, sizeof out->time);
    memcpy(out->member, m->name, strnlen(m->name, sizeof out->member));
}

/* Returns the entry to evict, or count if none has to go. A core at its own limit loses its own
 * oldest head, so that it cannot push out those of others. */
static size_t choose_eviction(const struct audit_kept *all,
                              size_t count,
                              const uint8_t core[ID_SIZE])
{
    size_t own = 0, oldest = 0;
    for (size_t i = count; i-- > 0;) {
        if (memcmp(all[i].core, core, ID_SIZE) == 0) {
            own++;
            oldest = i;
        }
    }
    if (own >= LIMIT_AUDIT_KEPT_CORE) {
        return oldest;
    }
    if (count >= LIMIT_AUDIT_KEPT) {
        return 0;
    }
    return count;
}

static enum err archive_head(struct apply *a,
                             const Ringkeep__MemberRow *m,
                             ProtobufCBinaryData line)
{
    ROW_SCOPED Ringkeep__ClusterRow *current = NULL;
    struct audit_kept all[LIMIT_AUDIT_KEPT];
    struct audit_seal seal;
    if (a->cluster->cluster_version < ARCHIVE_SINCE || line.len == 0 ||
        audit_seal_read(wire_bytes(line), &seal) != ERR_OK) {
        return ERR_OK;
    }
    /* This command may have changed the row since a->cluster was read. */
    TRY(rows_get_cluster(a->v, bytes_of(NULL, 0), &current));
    size_t count = current->audit_kept.len / sizeof all[0];
    if (count >= LIMIT_AUDIT_KEPT) {
        count = LIMIT_AUDIT_KEPT;
    }
    if (count > 0) {
        memcpy(all, current->audit_kept.data, count * sizeof all[0]);
    }
    const size_t victim = choose_eviction(all, count, seal.core);
    if (victim < count) {
        count--;
        memmove(all + victim, all + victim + 1, (count - victim) * sizeof all[0]);
    }
    describe(a, m, &seal, &all[count++]);
    Ringkeep__ClusterRow row = *current;
    row.has_audit_kept = 1;
    row.audit_kept = wire_data(bytes_of(all, count * sizeof all[0]));
    return rows_put(a->t, STORE_CLUSTER, bytes_of(NULL, 0), &row);
}

enum err apply_audit_keep_removed(struct apply *a, const struct Ringkeep__MemberRow *m)
{
    TRY(archive_head(a, m, m->audit_ended));
    return archive_head(a, m, m->audit_seal);
}

/* -- a member's next head ---------------------------------------------------------------------- */

static bool is_of_same_log(const struct audit_seal *a, const struct audit_seal *b)
{
    return memcmp(a->log, b->log, ID_SIZE) == 0;
}

/* Builds the tree of the row's stored head. It is empty if there is no head, or if that belongs to
 * another log. */
static enum err tree_before(const Ringkeep__MemberRow *m,
                            const struct audit_seal *next,
                            struct audit_tree *out)
{
    struct audit_seal old;
    audit_tree_begin(out, 0);
    if (!m->has_audit_seal || audit_seal_read(wire_bytes(m->audit_seal), &old) != ERR_OK ||
        !is_of_same_log(&old, next)) {
        return ERR_OK;
    }
    return audit_tree_of_peaks(old.count, wire_bytes(m->audit_peaks), out);
}

static bool starts_new_log(const Ringkeep__MemberRow *m, const struct audit_seal *next)
{
    struct audit_seal old;
    return m->has_audit_seal && audit_seal_read(wire_bytes(m->audit_seal), &old) == ERR_OK &&
           !is_of_same_log(&old, next);
}

enum err apply_audit_head(struct apply *a, const struct Ringkeep__Command *c)
{
    const Ringkeep__AuditHead *put = c->audit_head;
    ROW_SCOPED Ringkeep__MemberRow *m = NULL;
    struct audit_seal seal;
    struct audit_tree tree;
    uint8_t root[AUDIT_HASH];
    if (!apply_sized(put->member_id, ID_SIZE) ||
        audit_seal_read(wire_bytes(put->seal), &seal) != ERR_OK ||
        !apply_is_id(put->member_id, seal.core)) {
        return ERR_MALFORMED;
    }
    TRY(rows_get_member(a->v, wire_bytes(put->member_id), &m));
    if (tree_before(m, &seal, &tree) != ERR_OK ||
        audit_tree_extend(&tree, seal.count, wire_bytes(put->nodes)) != ERR_OK) {
        return ERR_REFUSED;
    }
    audit_tree_root(&tree, root);
    if (memcmp(root, seal.root, sizeof root) != 0) {
        return ERR_REFUSED;
    }
    Ringkeep__MemberRow row = *m;
    if (starts_new_log(m, &seal)) {
        TRY(archive_head(a, m, m->audit_ended));
        row.has_audit_ended = 1;
        row.audit_ended = m->audit_seal;
    }
    row.has_audit_seal = 1;
    row.audit_seal = put->seal;
    row.has_audit_peaks = 1;
    row.audit_peaks = wire_data(bytes_of(tree.node, (size_t)tree.used * AUDIT_HASH));
    return rows_put(a->t, STORE_MEMBERS, wire_bytes(put->member_id), &row);
}
