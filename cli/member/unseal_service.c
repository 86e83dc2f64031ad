/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the service's pin, and writes, reads and deletes a stored CO password. */
#include "cli/member/unseal_service.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/file.h"
#include "cli/member/unseal_way.h"

#define FORMER_STAMP UNSEAL_STATE_DIRECTORY "/former-password-stamp"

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

static enum err decrypt(struct cli *s, struct bytes credential, struct cli_password *out)
{
    WAY_RUN_SCOPED run = { 0 };
    way_start_systemd_decrypt(&run, "co", credential);
    REQUIRE(way_finish(&run),
            cli_error(s, ERR_REFUSED, "systemd cannot decrypt the stored CO password: %s",
                      run.failure));
    const struct bytes text = way_output(&run);
    out->size = text.size - (text.data[text.size - 1] == '\n' ? 1 : 0);
    REQUIRE(out->size <= LIMIT_PASSWORD, ERR_PIN_LENGTH);
    memcpy(out->data, text.data, out->size);
    return ERR_OK;
}

enum err unseal_credential_store(struct cli *s, const struct cli_password *p)
{
    WAY_RUN_SCOPED run = { 0 };
    PASSWORD_SCOPED again = { .size = 0 };
    way_start_systemd_encrypt(&run, "co", 0, bytes_of(p->data, p->size));
    REQUIRE(way_finish(&run),
            cli_error(s, ERR_IO, "systemd cannot encrypt the CO password: %s", run.failure));
    TRY(decrypt(s, way_output(&run), &again));
    return cli_file_write(s, UNSEAL_CREDENTIAL, way_output(&run), 0600, true);
}

enum err unseal_credential_read(struct cli *s, struct cli_password *out, uint64_t *pcrs)
{
    BUF_SCOPED credential = { 0 };
    TRY(cli_file_read(s, UNSEAL_CREDENTIAL, WAY_OUTPUT_MAX, &credential));
    *pcrs = way_systemd_pcrs(buf_bytes(&credential));
    return decrypt(s, buf_bytes(&credential), out);
}

enum err unseal_credential_delete(struct cli *s, const char *stamp)
{
    if (access(UNSEAL_CREDENTIAL, F_OK) != 0) {
        return ERR_OK;
    }
    REQUIRE(file_replace(FORMER_STAMP, bytes_of_text(stamp), 0600) == ERR_OK &&
                file_erase(UNSEAL_CREDENTIAL) == ERR_OK &&
                (unlink(UNSEAL_CREDENTIAL) == 0 || errno == ENOENT) &&
                file_sync_name(UNSEAL_CREDENTIAL) == ERR_OK,
            cli_error(s, ERR_IO, "cannot delete the stored CO password %s: %s", UNSEAL_CREDENTIAL,
                      strerror(errno)));
    cli_remark(s, "deleted the stored CO password, which the unseal key replaces");
    return ERR_OK;
}

bool unseal_credential_was_current(const char *stamp)
{
    BUF_SCOPED former = { 0 };
    FD_SCOPED fd = open(FORMER_STAMP, O_RDONLY | O_CLOEXEC);
    return fd >= 0 && stamp[0] != '\0' && buf_read(&former, fd, LIMIT_NAME) == ERR_OK &&
           bytes_equal(buf_bytes(&former), bytes_of_text(stamp));
}
