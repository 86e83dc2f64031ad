/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the configuration of ringkeep-authorize. */
#include "appliance/state/host.h"

#include <sys/stat.h>

#include "appliance/task/appliance.h"
#include "appliance/task/core_port.h"
#include "host/auto_unseal.h"

#define UNITS "/etc/systemd/system/"

/* Follows links, so the link to a unit that was uninstalled does not count. */
static bool has_file(const char *path, struct stat *st)
{
    return stat(path, st) == 0 && S_ISREG(st->st_mode) && st->st_size > 0;
}

static bool is_same_file(const struct stat *one, const char *path)
{
    struct stat other;
    return stat(path, &other) == 0 && one->st_dev == other.st_dev && one->st_ino == other.st_ino;
}

bool host_has_unseal_service(void)
{
    struct stat st;
    const bool is_masked = stat(UNITS "ringkeep-authorize.service", &st) == 0 && st.st_size == 0;
    return !is_masked && has_file(UNITS "ringkeep.service.wants/ringkeep-authorize.service", &st) &&
           has_file("/etc/ringkeep/ringkeepd.conf", &st) && is_same_file(&st, "ringkeepd.conf");
}

bool host_unseals(const struct appliance *a)
{
    const struct core_status *core = core_port_status(a->port);
    struct unseal_report report;
    struct stat st;
    const bool has_key = !bytes_all_zero(bytes_of(core->unseal_key, sizeof core->unseal_key));
    if (host_has_unseal_service()) {
        return has_key || has_file("/etc/ringkeep/co.cred", &st);
    }
    return unseal_report_read(core->core_id, &report) && report.state != UNSEAL_NOT_SET_UP;
}
