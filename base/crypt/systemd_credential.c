/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the PCRs in a credential's header, because systemd-creds cannot print them. */
#include "base/crypt/systemd_credential.h"

#include <string.h>

#include "base/crypt/base64.h"

/* The first line of a credential holds, in base64: the kind of key in 16 bytes, four u32 of which
 * the third is the IV's size, the padded IV, and for a TPM the u64 mask of PCRs. */
enum { HEADER_TEXT = 76, KIND_SIZE = 16, IV_SIZE_AT = 24, IV_SIZE = 12, PCRS_AT = 48 };

uint64_t systemd_credential_pcrs(struct bytes text)
{
    static const char *const with_tpm[] = {
        "0c7cc07b117645919c4b0bea08bc20fe", /* --with-key=tpm2 */
        "93a894094874449090caf2fc93cab553", /* host+tpm2 */
        "faf7eb9341e3412ca1a436f95a29362f", /* tpm2-with-public-key */
        "af4950a849134eb1a73846304ff30c05", /* host+tpm2-with-public-key */
    };
    BUF_SCOPED header = { 0 };
    char kind[2 * KIND_SIZE + 1];
    if (text.size < HEADER_TEXT ||
        base64_to((const char *)text.data, HEADER_TEXT, &header, HEADER_TEXT) != ERR_OK ||
        header.size < PCRS_AT + sizeof(uint64_t) || get_u32(header.data + IV_SIZE_AT) != IV_SIZE) {
        return 0;
    }
    (void)hex_from(bytes_of(header.data, KIND_SIZE), kind);
    for (size_t i = 0; i < sizeof with_tpm / sizeof with_tpm[0]; i++) {
        if (strcmp(kind, with_tpm[i]) == 0) {
            return get_u64(header.data + PCRS_AT);
        }
    }
    return 0;
}
