/* SPDX-License-Identifier: Apache-2.0 */
/* Passwords that were typed once, in memory files that each verb reads as --..pin-fd. */
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "client/cli/command/setup.h"

static struct cli_source *find(struct cli *s, const char *purpose)
{
    for (size_t i = 0; i < s->options.source_count; i++) {
        if (strcmp(s->options.source[i].purpose, purpose) == 0) {
            return &s->options.source[i];
        }
    }
    return s->options.source_count < CLI_SOURCES ? &s->options.source[s->options.source_count++]
                                                 : NULL;
}

enum err setup_password(struct cli *s, const char *purpose, const char *what, bool is_new)
{
    PASSWORD_SCOPED p = { .size = 0 };
    TRY(password_get(s, purpose, what, is_new, &p));
    struct cli_source *source = find(s, purpose);
    const int fd = memfd_create("password", MFD_CLOEXEC);
    if (source == NULL || fd < 0 || write(fd, p.data, p.size) != (ssize_t)p.size) {
        return cli_error(s, ERR_NOMEM, "no memory for the %s", what);
    }
    (void)snprintf(source->purpose, sizeof(source->purpose), "%s", purpose);
    source->file = NULL;
    source->fd = fd;
    return ERR_OK;
}

void setup_passwords_rewind(const struct cli *s)
{
    for (size_t i = 0; i < s->options.source_count; i++) {
        (void)lseek(s->options.source[i].fd, 0, SEEK_SET);
    }
}

void setup_passwords_wipe(struct cli *s)
{
    static const char zero[LIMIT_PASSWORD];
    setup_passwords_rewind(s);
    for (size_t i = 0; i < s->options.source_count; i++) {
        const int fd = s->options.source[i].fd;
        /* A descriptor that was given is somebody else's. */
        if (s->options.source[i].file == NULL && fcntl(fd, F_GET_SEALS) >= 0) {
            (void)!write(fd, zero, sizeof(zero));
            (void)close(fd);
        }
    }
}
