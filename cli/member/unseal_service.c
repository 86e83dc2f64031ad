/* SPDX-License-Identifier: Apache-2.0 */
/* Writes and tests the credential of automatic unsealing, by running systemd-creds. */
#include "host/tpm.h"
#include "cli/member/unseal_service.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/crypt/systemd_credential.h"
#include "base/file.h"

#define NEW_CREDENTIAL UNSEAL_CREDENTIAL ".new"
#define DECRYPT_MS 60000u /* a TPM can take many seconds to derive its primary key */
#define CREDENTIAL_MAX 65536u
#define FIRST_LINE 80u

void unseal_service_pin(const struct cli *s, const struct known_core *core)
{
    static char file[] = UNSEAL_STATE_DIRECTORY "/cores";
    struct cli service = *s;
    const bool from_remote = s->options.via != NULL || s->options.challenges != NULL || s->confined;
    service.options.socket = NULL;
    service.options.pins = file;
    if (geteuid() != 0 || from_remote || access(file, F_OK) != 0 ||
        strcmp(admin_socket_path(s), admin_socket_path(&service)) != 0) {
        return;
    }
    if (known_cores_replace(&service, core) != ERR_OK) {
        cli_warning(s, "ringkeep-authorize still trusts the previous core; remove %s", file);
    }
}

static bool opens(const char *path)
{
    const char *const decrypt[] = { "systemd-creds", "decrypt", "--name=co", path, "-", NULL };
    FD_SCOPED nowhere = open("/dev/null", O_WRONLY | O_CLOEXEC);
    const struct child_options child = { .argv = decrypt, .stdio = { -1, nowhere, -1 } };
    pid_t pid = 0;
    int status = -1;
    return nowhere >= 0 && child_start(&child, &pid) == 0 && child_wait(pid, DECRYPT_MS, &status) &&
           status == 0;
}

bool unseal_service_store(struct cli *s, const struct cli_password *p)
{
    static const char path[] = NEW_CREDENTIAL;
    BUF_SCOPED text = { 0 };
    char pcrs[32];
    (void)snprintf(pcrs, sizeof pcrs, "--tpm2-pcrs=%u", TPM_PCR_CONSTANT);
    const char *const encrypt[] = {
        "systemd-creds", "encrypt", "--name=co", pcrs, "-", path, NULL
    };
    const mode_t mask = umask(0077);
    const bool stored =
        child_run(encrypt, p->data, p->size) && opens(path) &&
        cli_file_read(s, path, CREDENTIAL_MAX, &text) == ERR_OK &&
        cli_file_write(s, UNSEAL_CREDENTIAL, buf_bytes(&text), 0600, true) == ERR_OK;
    (void)umask(mask);
    (void)unlink(path);
    return stored;
}

static enum unseal_trial try_credential(void)
{
    uint8_t line[FIRST_LINE];
    size_t size = 0;
    FD_SCOPED fd = open(UNSEAL_CREDENTIAL, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || file_read(fd, line, sizeof line, &size) != ERR_OK || !opens(UNSEAL_CREDENTIAL)) {
        return UNSEAL_DOES_NOT_OPEN;
    }
    const uint64_t pcrs = systemd_credential_pcrs(bytes_of(line, size));
    return (pcrs & ~(UINT64_C(1) << TPM_PCR_CONSTANT)) != 0 ? UNSEAL_OPENS_BY_PCRS : UNSEAL_OPENS;
}

enum err unseal_service_test(struct cli *s)
{
    char credential[UNSEAL_TEXT];
    unseal_credential_id(credential);
    REQUIRE(geteuid() == 0 && credential[0] != '\0',
            cli_error(s, ERR_USAGE, "--test-credential needs root, on a member that has run: %s",
                      UNSEAL_FIX));
    const enum unseal_trial result = try_credential();
    TRY(unseal_trial_note(credential, result));
    REQUIRE(result != UNSEAL_DOES_NOT_OPEN,
            cli_error(s, ERR_REFUSED, "systemd cannot decrypt the stored CO password; run: %s",
                      UNSEAL_FIX));
    if (result == UNSEAL_OPENS_BY_PCRS) {
        cli_warning(s,
                    "the stored CO password is bound to boot measurements, which an update can "
                    "change; run: %s",
                    UNSEAL_FIX);
    }
    return output_ok(s);
}
