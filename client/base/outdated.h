/* SPDX-License-Identifier: Apache-2.0 */
/* The text of the one ERR_UNREACHABLE in which every member may be up. It replaces the general text
 * of that error (client/base/text.h). The call can be repeated after a synchronization. */
#ifndef RINGKEEP_CLIENT_BASE_OUTDATED_H
#define RINGKEEP_CLIENT_BASE_OUTDATED_H

#define CLIENT_TEXT_ALL_OUTDATED                                                                   \
    "each keyring of the HA group has missed a different change of this key, so none may use it; " \
    "the KRCO must run 'ringkeep hagroup synchronize'"

#endif
