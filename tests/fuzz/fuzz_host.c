/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the readers of rsyslog's configuration, statistics and receipts, in a temporary directory.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "host/rsyslog/rsyslog.h"
#include "tests/fuzz/fuzz.h"
#include "tests/lib/keyring_fixture.h"

#define WANTS "systemd/system/multi-user.target.wants"

static char root[] = "/tmp/fuzz-host.XXXXXX";

static void remove_root(void)
{
    fixture_remove(root);
}

static void put(const char *name, struct bytes text)
{
    static const char *const directories[] = { "rsyslog.d", "systemd", "systemd/system", WANTS };
    static int directory = -1;
    if (directory < 0) {
        fuzz_must(mkdtemp(root) != NULL && atexit(remove_root) == 0, "a directory");
        directory = open(root, O_PATH | O_CLOEXEC);
        for (size_t i = 0; i < sizeof directories / sizeof directories[0]; i++) {
            fuzz_must(mkdirat(directory, directories[i], 0700) == 0, "a subdirectory");
        }
    }
    FD_SCOPED fd = openat(directory, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    fuzz_must(file_write(fd, text) == ERR_OK && ftruncate(fd, (off_t)text.size) == 0, "a file");
}

/* An include with a directory would read the machine's own files. */
static bool may_leave_root(const uint8_t *data, size_t size)
{
    for (size_t i = 0; i + 7 <= size; i++) {
        if (strncasecmp((const char *)data + i, "include", 7) == 0) {
            return memchr(data + i, '/', size - i) != NULL;
        }
    }
    return false;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct rsyslog_config config;
    struct rsyslog_queue queue;
    char path[PATH_MAX];
    if (may_leave_root(data, size)) {
        return 0;
    }
    put(WANTS "/rsyslog.service", bytes_of_text("[Unit]"));
    put("rsyslog.d/audit.conf", bytes_of(data, size));
    rsyslog_read_config(root, ".", &config);
    fuzz_must(!config.forwards || memchr(data, '/', size) != NULL,
              "only a file that names a directory forwards it");
    fuzz_must(config.server.trial != RSYSLOG_TRY_TLS || config.server.ca[0] != '\0',
              "TLS has a CA");
    (void)snprintf(path, sizeof path, "%s/rsyslog.d/audit.conf", root);
    rsyslog_read_queue(path, &queue);
    fuzz_must(!rsyslog_has_receipt(path, &config.server, 1) || memchr(data, '\n', size) != NULL,
              "a receipt is a complete line");
    fuzz_must(queue.samples > 0 || !queue.stuck, "only a sample shows a queue");
    return 0;
}

void fuzz_seeds(void)
{
    fuzz_seed("forwards", bytes_of_text("input(file=\"./*.log\") # all\naction(target=\"a\")\n"));
    fuzz_seed("site", bytes_of_text(
                          "/* a */ $ModLoad imfile\n$PrivDropToUser a\ninclude(file=\"none\")\n"));
    fuzz_seed("statistics", bytes_of_text("17 ringkeep-audit queue[DA]: size=0 enqueued=0\n"
                                          "17 ringkeep-audit queue: size=1 enqueued=3\n"));
}
