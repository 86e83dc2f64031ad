/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes login.state. Its content is public, but whoever can write it chooses the key
 * that passwords are sealed to, so it has mode 0600 and its owner is checked. */
#include "client/link/pins.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/os/os.h"
#include "base/syserr.h"
#include "client/base/owned_file.h"

enum err client_pins_load(const char *path, struct envelope_pinned *out)
{
    uint8_t content[CLIENT_PINS_MAX + 1];
    size_t size = 0;
    memset(out, 0, sizeof *out);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        if (errno == ENOENT) {
            return ERR_NOTFOUND;
        }
        return syserr("open %s", path);
    }
    enum err e = os_file_check_writers(fd, path);
    if (e == ERR_OK) {
        e = file_read(fd, content, sizeof(content), &size);
    }
    if (e == ERR_IO) {
        e = syserr("read %s", path);
    }
    (void)close(fd);
    TRY(e);
    return client_pins_decode(bytes_of(content, size), out);
}

bool client_pins_older(const struct envelope_pinned *a, const struct envelope_pinned *b)
{
    return a->lk_version < b->lk_version ||
           a->identities.membership_version < b->identities.membership_version;
}

void client_pins_raise(struct envelope_pinned *p, uint8_t suite)
{
    if (suite > p->suite) {
        p->suite = suite;
    }
}

enum err client_pins_save(const char *path, const struct envelope_pinned *p)
{
    uint8_t content[CLIENT_PINS_MAX];
    struct envelope_pinned stored, next = *p;
    if (client_pins_load(path, &stored) == ERR_OK && client_pins_older(p, &stored)) {
        return ERR_OK;
    }
    client_pins_raise(&next, stored.suite);
    return owned_file_save(path, bytes_of(content, client_pins_encode(&next, content)), 0600,
                           OWNED_KEEP_READERS);
}
