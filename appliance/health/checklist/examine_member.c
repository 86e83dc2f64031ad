/* SPDX-License-Identifier: Apache-2.0 */
/* What a member finds out about its own host and core. */
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "appliance/health/checklist/internal.h"
#include "appliance/audit/export/export.h"
#include "appliance/task/core_port.h"
#include "base/core_damage.h"
#include "base/file.h"
#include "base/launcher_report.h"
#include "host/tpm.h"

/* -- the host -- */

static socklen_t mark_address(const uint8_t member_id[ID_SIZE], struct sockaddr_un *out)
{
    char hex[2 * ID_SIZE + 1];
    *out = (struct sockaddr_un){ .sun_family = AF_UNIX };
    const int size = snprintf(out->sun_path + 1, sizeof out->sun_path - 1, "ringkeep-member-%s",
                              hex_from(bytes_of(member_id, ID_SIZE), hex));
    return (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)size);
}

static void hold_mark(struct host_mark *mark, const uint8_t member_id[ID_SIZE])
{
    struct sockaddr_un address;
    const socklen_t size = mark_address(member_id, &address);
    if (mark->fd >= 0 && memcmp(mark->member_id, member_id, ID_SIZE) == 0) {
        return;
    }
    file_close(&mark->fd);
    memcpy(mark->member_id, member_id, ID_SIZE);
    mark->fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (mark->fd >= 0 && (shutdown(mark->fd, SHUT_RDWR) != 0 ||
                          bind(mark->fd, (const struct sockaddr *)&address, size) != 0)) {
        file_close(&mark->fd);
        mark->fd = -1;
    }
}

static bool finds_mark(const uint8_t member_id[ID_SIZE])
{
    struct sockaddr_un address;
    const socklen_t size = mark_address(member_id, &address);
    FD_SCOPED fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return fd >= 0 && connect(fd, (const struct sockaddr *)&address, size) == 0;
}

/* A host can have many names and addresses, and the sandbox hides the kernel's boot id. So each
 * member holds an abstract socket, which takes no data, and is visible only on its own host. */
void examine_hosts(struct checklist *c, struct remark *r)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(c->task.a->cluster, members, LIMIT_MEMBERS);
    r->passes = true;
    for (unsigned i = 0; i < count; i++) {
        if (members[i].self) {
            hold_mark(&c->mark, members[i].member_id);
        } else if (finds_mark(members[i].member_id)) {
            r->passes = false;
        }
    }
}

/* -- the core -- */

void examine_core_user(struct checklist *c, struct remark *r)
{
    r->passes = core_port_status(c->task.a->port)->isolated != 0;
}

void examine_mtk(struct checklist *c, struct remark *r)
{
    static const char *const causes[CORE_FAULTS] = {
        [CORE_FAULT_MTK_MISSING] = "the MTK's file is missing or unreadable",
        [CORE_FAULT_MTK_INVALID] = "the MTK's file holds no key",
        [CORE_FAULT_MTK_WRONG] = "the MTK's file holds another key",
        [CORE_FAULT_TPM] = ("the file " TPM_FILE " is missing or damaged"),
    };
    const uint32_t mtk = launcher_report_read().mtk, fault = mtk - LAUNCHER_MTK_LOST;
    const bool lost = fault < CORE_FAULTS && causes[fault] != NULL;
    (void)c;
    r->passes = mtk == LAUNCHER_MTK_APART;
    r->is_set_up = lost;
    if (lost) {
        CHECK_APPEND(r->problem, "the core would not start again, because %s", causes[fault]);
        CHECK_APPEND(r->fix, "cp -p COPY FILE");
    } else if (mtk == LAUNCHER_MTK_OTHER) {
        CHECK_APPEND(r->fix, MOVE_OTHER_MTK);
    }
    if (fault == CORE_FAULT_TPM || access(TPM_FILE, F_OK) == 0) {
        CHECK_APPEND(r->examined,
                     "read " TPM_FILE ", but has not tried the TPM since the core's start");
    } else if (!r->passes && !lost) {
        CHECK_APPEND(r->examined, "looked only at where the MTK was at the core's start");
    }
}

void examine_auditor(struct checklist *c, struct remark *r)
{
    r->passes = c->core.has_auditor && !c->core.auditor_is_locked;
    r->is_set_up = c->core.has_auditor;
    if (c->core.has_auditor && !r->passes) {
        CHECK_APPEND(r->problem, "wrong passwords have locked the Auditor for up to ten minutes");
        CHECK_APPEND(r->fix, "ringkeep audit search role=auditor");
    }
}

void examine_cluster_auditor(struct checklist *c, struct remark *r)
{
    r->passes = !c->core.has_auditor || c->core.has_cluster_auditor;
}

void examine_audit_classes(struct checklist *c, struct remark *r)
{
    const struct audit_export *x = c->task.a->audit;
    r->passes = x == NULL || audit_export_status(x)->core.full == 0;
    if (r->passes) {
        return;
    }
    const struct audit_export_status *f = audit_export_status(x);
    const bool held = (f->core.choice & AUDIT_HOLD) != 0 && f->problem == ERR_OK;
    CHECK_APPEND(r->problem,
                 "the selected classes are not recorded, because the log is full and %s",
                 held ? "held by the Auditor" : "cannot be exported");
    CHECK_APPEND(r->fix, "ringkeep audit %s", held ? "rotate" : "status");
}
