/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the launcher's control messages, the file that names the MTK's TPM index, and the header
 * of a systemd credential. */
#include <string.h>

#include "base/control.h"
#include "base/crypt/systemd_credential.h"
#include "host/tpm.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct control m;
    struct tpm_index t;
    uint8_t again[CONTROL_MAX];
    if (control_decode(bytes_of(data, size), &m) == ERR_OK) {
        const size_t written = control_encode(&m, again);
        fuzz_must(m.error == ERR_PROTOCOL ||
                      bytes_equal(bytes_of(again, written), bytes_of(data, size)),
                  "a message has one encoding");
        fuzz_must(strpbrk(m.text, "\r\n\033") == NULL, "its text cannot forge a log line");
    }
    if (tpm_index_parse(bytes_of(data, size), &t) == ERR_OK) {
        fuzz_must(t.index[0] == '0' && strspn(t.pcrs, "0123456789,") == strlen(t.pcrs),
                  "no field can become an option of tpm2-tools");
    }
    fuzz_must(systemd_credential_pcrs(bytes_of(data, size)) == 0 || size >= 76,
              "only a complete header names PCRs");
    return 0;
}

void fuzz_seeds(void)
{
    const struct control m = { .op = CONTROL_TAMPER, .time_s = 7, .text = "lid" };
    uint8_t frame[CONTROL_MAX];
    fuzz_seed("event", bytes_of(frame, control_encode(&m, frame)));
    fuzz_seed("credential", bytes_of_text("k6iUCUh0RJCQyvL8k8q1UyAAAAABAAAADAAAABAAAADINUssuz3EerAy"
                                          "fwUAAAAAgAAAAAAAAAALACM\n"));
    fuzz_seed("index", bytes_of_text("0x01000001 0,7 none\n"));
}
