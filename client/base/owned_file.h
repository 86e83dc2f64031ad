/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the files of a client's directory. */
#ifndef RINGKEEP_CLIENT_BASE_OWNED_FILE_H
#define RINGKEEP_CLIENT_BASE_OWNED_FILE_H

#include "base/os/owned_file.h"

/* Saves a DER certificate as PEM, with owned_file_save. */
enum err owned_file_certificate(const char *path, struct bytes der) MUST_USE;

#endif
