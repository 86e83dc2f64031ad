/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers which password file a check has seen refused. */
#include "client/trial.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "client/history.h"
#include "client/link/virtual.h"
#include "client/probe.h"

/* The sum changes with each keyring's record, which holds the passwords, and with a restore. */
static enum err add_version(void *sum, const struct keyring_visit *k)
{
    const struct client_history h = { .client = k->client,
                                      .keyring_id = k->id,
                                      .linearizable = true };
    struct client_position at;
    if (client_history_position(&h, &at) == ERR_OK) { /* the login reports an outage */
        *(uint64_t *)sum += at.record + get_u64(at.recovery_epoch);
    }
    return ERR_OK;
}

/* A file that changed in this second can change again without getting another time. */
static bool is_settled(const char *file, struct stat *out)
{
    return file != NULL && stat(file, out) == 0 && S_ISREG(out->st_mode) &&
           (uint64_t)out->st_ctime != clock_wall_s(clock_system()) &&
           (uint64_t)out->st_mtime != clock_wall_s(clock_system());
}

static bool is_noted(const struct client_trial *t)
{
    char saved[CLIENT_TRIAL_NOTE];
    size_t size = 0;
    FD_SCOPED fd = open(t->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    return fd >= 0 && file_read(fd, saved, sizeof saved, &size) == ERR_OK &&
           bytes_equal(bytes_of(saved, size), bytes_of_text(t->note));
}

enum err client_trial_begin(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            unsigned role,
                            const char *file,
                            struct client_trial *out)
{
    char hex[2 * ID_SIZE + 1];
    struct stat info;
    uint64_t versions = 0;
    out->note[0] = '\0';
    (void)snprintf(out->path, sizeof out->path, "%s.refused-%s-%u",
                   client_first_keyring(c, keyring_id).client->config.state,
                   hex_from(bytes_of(keyring_id, ID_SIZE), hex), role);
    if (!is_settled(file, &info) ||
        client_each_keyring(c, keyring_id, KEYRINGS_REACHABLE, add_version, &versions) != ERR_OK) {
        return ERR_OK;
    }
    (void)snprintf(out->note, sizeof out->note,
                   "file %llu modified %llu changed %llu keyring %llu\n",
                   (unsigned long long)info.st_ino, (unsigned long long)info.st_mtime,
                   (unsigned long long)info.st_ctime, (unsigned long long)versions);
    REQUIRE(!is_noted(out), ERR_PIN_INCORRECT);
    return ERR_OK;
}

enum err client_trial_end(const struct client_trial *t, enum err login)
{
    if (login == ERR_OK) {
        (void)unlink(t->path);
    } else if (login == ERR_PIN_INCORRECT && t->note[0] != '\0') {
        const enum err e = file_replace(t->path, bytes_of_text(t->note), 0644);
        (void)e; /* the next check then tries the password again */
    }
    return login;
}
