/* SPDX-License-Identifier: Apache-2.0 */
/* Saves and loads known member addresses, one per line. */
#include "client/link/memory.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/syserr.h"
#include "client/base/text.h"

static const char head[] = "# members of the cluster, as last told; written by libringkeep\n";

void client_memory_load(const char *path, void (*see)(void *arg, const char *address), void *arg)
{
    char line[LIMIT_ADDRESS + 64];
    unsigned count = 0;
    FILE *f = fopen(path, "re");
    if (f == NULL) {
        return;
    }
    while (fgets(line, sizeof(line), f) != NULL && count < LIMIT_MEMBERS) {
        line[strcspn(line, "\r\n")] = '\0';
        if (line[0] != '#' && strlen(line) < LIMIT_ADDRESS && strchr(line, ':') != NULL) {
            see(arg, line);
            count++;
        }
    }
    (void)fclose(f);
}

static bool write_lines(int fd, char (*addresses)[LIMIT_ADDRESS], size_t count)
{
    FILE *f = fdopen(fd, "w");
    if (f == NULL) {
        (void)close(fd);
        return false;
    }
    bool good = fputs(head, f) >= 0;
    for (size_t i = 0; i < count && good; i++) {
        good = fprintf(f, "%s\n", addresses[i]) > 0;
    }
    return fclose(f) == 0 && good;
}

void client_memory_save(const char *path, char (*addresses)[LIMIT_ADDRESS], size_t count)
{
    char temporary[CLIENT_PATH + 16];
    const int n = snprintf(temporary, sizeof(temporary), "%s.XXXXXX", path);
    const int fd = n > 0 && (size_t)n < sizeof(temporary) ? mkostemp(temporary, O_CLOEXEC) : -1;
    if (fd < 0) {
        client_debug("%s", syserr_text(syserr("write %s", path)));
        return;
    }
    if (!write_lines(fd, addresses, count) || chmod(temporary, S_IRUSR | S_IWUSR) != 0 ||
        rename(temporary, path) != 0) {
        client_debug("%s", syserr_text(syserr("write %s", path)));
        (void)unlink(temporary);
    }
}
