/* SPDX-License-Identifier: Apache-2.0 */
/* An application that loads its key and then becomes a daemon: it forks, changes directory, closes
 * all descriptors and opens files of its own. RINGKEEP_CONF may be relative. */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/conformance/conformance.h"

#define FILES 32

static int open_descriptors(void)
{
    int count = 0;
    for (int fd = 3; fd < 1024; fd++) {
        count += fcntl(fd, F_GETFD) >= 0;
    }
    return count;
}

static bool works(void)
{
    CK_OBJECT_HANDLE key = 0;
    return f->C_Initialize(NULL) == CKR_OK && conf_open(0, &session) == CKR_OK &&
           conf_login(session) == CKR_OK && conf_aes(&key) == CKR_OK;
}

static bool become_daemon(void)
{
    int files[FILES];
    bool good = chdir("/") == 0 && unsetenv("PWD") == 0;
    for (int fd = 3; fd < 1024; fd++) {
        (void)close(fd);
    }
    for (int i = 0; i < FILES; i++) {
        files[i] = open("/dev/null", O_WRONLY);
    }
    good = good && works() && f->C_Finalize(NULL) == CKR_OK;
    for (int i = 0; i < FILES; i++) {
        good = good && write(files[i], "x", 1) == 1;
    }
    return good && works();
}

void conf_daemon(void)
{
    CK_OBJECT_HANDLE key = 0;
    const int in_parent = open_descriptors();
    int status = -1;
    const pid_t child = fork();
    if (child == 0) {
        const bool fewer = open_descriptors() < in_parent;
        _exit((become_daemon() ? 0 : 1) | (fewer ? 0 : 2));
    }
    check(waitpid(child, &status, 0) == child && WIFEXITED(status), "the child exits");
    check((WEXITSTATUS(status) & 1) == 0,
          "the child works after chdir and keeps its own descriptors");
    check((WEXITSTATUS(status) & 2) == 0, "the child inherits no connection");
    want(CKR_OK, conf_aes(&key), "the parent still works after the fork");
}
