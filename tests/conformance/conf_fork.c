/* SPDX-License-Identifier: Apache-2.0 */
/* Tests fork, also while other threads are inside module calls. */
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/conformance/conformance.h"

static int bits(CK_RV rv, CK_RV wanted, int bit)
{
    return rv == wanted ? 0 : bit;
}

/* Runs in the child, where the module must be uninitialized and then work after C_Initialize.
 * Returns one bit for each failed step. */
static int child(void)
{
    CK_SESSION_HANDLE s = 0;
    CK_SESSION_INFO info;
    CK_OBJECT_HANDLE o = 0;
    CK_BYTE data[32];
    int bad = bits(f->C_GetSessionInfo(session, &info), CKR_CRYPTOKI_NOT_INITIALIZED, 1);
    bad |= bits(f->C_Initialize(NULL), CKR_OK, 2);
    bad |= bits(f->C_GetSessionInfo(session, &info), CKR_SESSION_HANDLE_INVALID, 4);
    bad |= bits(conf_open(CKF_RW_SESSION, &s), CKR_OK, 8);
    bad |= bits(f->C_GenerateRandom(s, data, 32), CKR_OK, 16);
    bad |= bits(conf_login(s), CKR_OK, 32);
    session = s;
    bad |= bits(conf_aes(&o), CKR_OK, 64);
    bad |= bits(f->C_Finalize(NULL), CKR_OK, 128);
    return bad;
}

static void fork_children(void)
{
    unsigned bad = 0;
    for (int i = 0; i < 5; i++) {
        int status = 0;
        const pid_t pid = fork();
        if (pid == 0) {
            (void)alarm(60); /* turns a hang into a failure */
            _exit(child());
        }
        bad += pid < 0 || waitpid(pid, &status, 0) != pid || status != 0;
        if (status != 0) {
            printf("# child %d ended with status 0x%x\n", i, (unsigned)status);
        }
    }
    check(bad == 0, "children of a program with busy threads start clean");
}

void conf_fork(void)
{
    int status = 0;
    CK_SESSION_INFO info;
    CK_BYTE text[16] = { 0 };
    CK_ULONG size = 16;
    CK_MECHANISM m = { CKM_AES_ECB, NULL, 0 };
    want(CKR_OK, f->C_EncryptInit(session, &m, keys.aes), "the parent starts an encryption");
    const pid_t pid = fork();
    if (pid == 0) {
        _exit(child());
    }
    check(pid > 0 && waitpid(pid, &status, 0) == pid && WIFEXITED(status), "the child exits");
    check(WEXITSTATUS(status) == 0, "the child starts clean, initializes and works");
    want(CKR_OK, f->C_GetSessionInfo(session, &info), "the parent's session is untouched");
    want(CKR_OK, f->C_Encrypt(session, text, 16, text, &size),
         "the parent finishes its encryption");
    conf_among_threads(fork_children);
}
