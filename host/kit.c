/* SPDX-License-Identifier: Apache-2.0 */
/* Names, reads and writes the files of a recovery kit. */
#include "host/kit.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/os/os.h"
#include "base/syserr.h"

enum err kit_path(const char *directory, const char *name, char out[PATH_MAX])
{
    REQUIRE(directory[0] != '\0', syserr_code(ENOENT, "use a directory with an empty name"));
    REQUIRE(snprintf(out, PATH_MAX, "%s/%s", directory, name) < PATH_MAX,
            syserr_code(ENAMETOOLONG, "use %.80s", directory));
    return ERR_OK;
}

enum err kit_password_path(const char *kit,
                           const char *keyring,
                           const char *role,
                           char out[PATH_MAX])
{
    char name[PATH_MAX];
    REQUIRE(strchr(keyring, '/') == NULL,
            syserr_code(EINVAL, "name a file after the keyring %s, which has a slash", keyring));
    (void)snprintf(name, sizeof name, KIT_KEYRINGS "/%s.%s" KIT_PIN_ENDING, keyring, role);
    return kit_path(kit, name, out);
}

enum err kit_read(const char *path, struct buf *out)
{
    FD_SCOPED fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    REQUIRE(fd >= 0, syserr("open %s", path));
    return buf_read(out, fd, KIT_FILE_MAX);
}

enum err kit_make_parent(const char *path)
{
    char copy[PATH_MAX];
    (void)snprintf(copy, sizeof copy, "%.*s", (int)os_path_directory_size(path) - 1, path);
    return file_make_directory(copy, 0700, NULL);
}

enum err kit_version_path(const char *path, char out[KIT_VERSION_PATH])
{
    for (unsigned n = 1; n <= KIT_VERSIONS; n++) {
        (void)snprintf(out, KIT_VERSION_PATH, "%s.%u", path, n);
        if (access(out, F_OK) != 0) {
            return ERR_OK;
        }
    }
    return syserr_code(EEXIST, "keep more than %u earlier versions of %s", KIT_VERSIONS, path);
}

enum err kit_store(const char *path, struct bytes content)
{
    BUF_SCOPED present = { 0 };
    char numbered[KIT_VERSION_PATH];
    TRY(kit_make_parent(path));
    if (access(path, F_OK) == 0) {
        TRY(kit_read(path, &present));
        if (secret_equal(buf_bytes(&present), content)) {
            return ERR_OK;
        }
        TRY(kit_version_path(path, numbered));
        TRY(file_save(numbered, buf_bytes(&present), 0600, FILE_EXCLUSIVE | FILE_UNNAMED));
    }
    return file_save(path, content, 0600, FILE_UNNAMED);
}
