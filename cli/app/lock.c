/* SPDX-License-Identifier: Apache-2.0 */
/* Commands lock directories in the order of their inodes, so that no two wait for each other. */
#include "cli/app/lock.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "client/base/limits.h"

struct directory {
    const char *file;
    int fd; /* of its directory, or -1 */
    struct stat st;
};

static struct directory directory_of(const char *file)
{
    char path[CLI_PATH];
    struct directory p = { .file = file, .fd = -1 };
    if (file == NULL) {
        return p;
    }
    (void)snprintf(path, sizeof path, "%s", file);
    p.fd = open(dirname(path), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (p.fd >= 0) {
        (void)fstat(p.fd, &p.st);
    }
    return p;
}

static bool precedes(const struct directory *a, const struct directory *b)
{
    return a->st.st_dev < b->st.st_dev ||
           (a->st.st_dev == b->st.st_dev && a->st.st_ino < b->st.st_ino);
}

static bool has_changed(struct directory *p)
{
    const struct timespec before = p->st.st_ctim;
    return fstat(p->fd, &p->st) == 0 &&
           (p->st.st_ctim.tv_sec != before.tv_sec || p->st.st_ctim.tv_nsec != before.tv_nsec);
}

/* Each command changes the directory's ctime when its turn comes, which shows the others that the
 * queue moves. */
static enum err await_turn(struct cli *s, struct directory *p)
{
    static const struct timespec accessed[] = { { .tv_nsec = UTIME_NOW },
                                                { .tv_nsec = UTIME_OMIT } };
    const uint64_t until_ms = clock_mono_ms(clock_system()) + APP_LOCK_QUEUE_MS;
    uint64_t since_ms = 0;
    if (p->fd < 0) {
        return ERR_OK;
    }
    while (flock(p->fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        const uint64_t now_ms = clock_mono_ms(clock_system());
        if (since_ms == 0) {
            cli_note(s, "waiting for another command to unlock the directory of %s", p->file);
        } else if (has_changed(p) && now_ms < until_ms) {
            since_ms = now_ms;
        }
        if (!step_pause(&since_ms, LIMIT_APP_LOCK_MS)) {
            return cli_error(s, ERR_BUSY,
                             "the directory of %s is still locked, and nothing was changed; let "
                             "the other command finish, and repeat this one",
                             p->file);
        }
    }
    (void)futimens(p->fd, accessed);
    return ERR_OK;
}

void app_lock_drop(struct app_lock *lock)
{
    for (size_t i = 0; i < sizeof lock->fd / sizeof lock->fd[0]; i++) {
        if (lock->fd[i] >= 0) {
            (void)close(lock->fd[i]);
        }
    }
}

enum err app_lock(struct cli *s,
                  const char *directory,
                  const char *officer_file,
                  struct app_lock *lock)
{
    struct directory own = directory_of(directory), officer = directory_of(officer_file);
    *lock = (struct app_lock){ { own.fd, officer.fd } };
    const bool officer_first = precedes(&officer, &own), officer_last = precedes(&own, &officer);
    if (officer_first) {
        TRY(await_turn(s, &officer));
    }
    TRY(await_turn(s, &own));
    if (officer_last) {
        TRY(await_turn(s, &officer));
    }
    return ERR_OK;
}
