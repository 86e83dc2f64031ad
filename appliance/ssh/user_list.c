/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the replicated accounts to the file that `ringkeep-people` reads. */
#include "appliance/ssh/user_list.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "appliance/limits.h"
#include "appliance/ssh/ssh_users.h"
#include "base/file.h"
#include "base/log.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

static enum err put_account(void *arg, struct bytes name, const Ringkeep__AccountRow *row)
{
    char line[LIMIT_ACCOUNT + 32];
    (void)snprintf(line, sizeof line, "account %.*s %u\n", (int)name.size, (const char *)name.data,
                   row->number);
    return buf_append(arg, bytes_of_text(line), LIMIT_SSH_USERS_FILE);
}

static enum err make(const struct appliance *a, uint64_t *index, struct buf *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(a->store, &view));
    if (store_view_index(view) == *index) {
        return ERR_OK;
    }
    *index = store_view_index(view);
    TRY(buf_append(out, bytes_of_text(SSH_USERS_HEAD), LIMIT_SSH_USERS_FILE));
    return query_each_account(view, bytes_of(NULL, 0), put_account, out);
}

void ssh_users_notes_check(struct ssh_users_notes *n, const struct appliance *a)
{
    BUF_SCOPED text = { 0 };
    uint8_t digest[DIGEST_SIZE];
    if (n->path[0] == '\0' || make(a, &n->index, &text) != ERR_OK || text.size == 0) {
        return;
    }
    const struct bytes content = buf_bytes(&text);
    digest_sha256(&content, 1, digest);
    /* Do not create the file until there is an account. */
    const bool no_accounts = text.size == strlen(SSH_USERS_HEAD) && access(n->path, F_OK) != 0;
    if (no_accounts || memcmp(digest, n->digest, sizeof digest) == 0) {
        return;
    }
    if (file_save(n->path, content, 0600, FILE_SOLE_WRITER | FILE_NO_SYNC) != ERR_OK) {
        log_warn("accounts: cannot write %s: %s; changes will not reach SSH", n->path,
                 strerror(errno));
        n->index = 0; /* makes the next check retry */
        return;
    }
    memcpy(n->digest, digest, sizeof digest);
}

bool ssh_users_is_user(const char *account, unsigned uid, unsigned gid)
{
    BUF_SCOPED passwd = { 0 };
    struct stat st;
    const int fd = open(SSH_USERS_USERS "/passwd", O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
    if (fd < 0) {
        return false;
    }
    const bool trusted = fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_uid == 0 &&
                         (st.st_mode & (S_IWGRP | S_IWOTH)) == 0 &&
                         buf_read(&passwd, fd, LIMIT_SSH_USERS_FILE) == ERR_OK;
    (void)close(fd);
    return trusted && ssh_users_passwd_has(buf_bytes(&passwd), account, uid, gid);
}

void ssh_users_beside(const char *socket, const char *name, char out[SETTINGS_PATH])
{
    const char *slash = strrchr(socket, '/');
    const int n = snprintf(out, SETTINGS_PATH, "%.*s%s",
                           slash == NULL ? 0 : (int)(slash + 1 - socket), socket, name);
    out[socket[0] == '\0' || n < 0 || n >= (int)SETTINGS_PATH ? 0 : n] = '\0';
}
