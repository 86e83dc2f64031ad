/* SPDX-License-Identifier: Apache-2.0 */
/* How a PKCS#11 module exports a function and lays out a structure on each system. */
#ifndef RINGKEEP_BASE_OS_ABI_H
#define RINGKEEP_BASE_OS_ABI_H

#ifdef _WIN32
#define OS_EXPORTED __attribute__((dllexport))
#define OS_PKCS11_LAYOUT __attribute__((packed, gcc_struct))
#else
#define OS_EXPORTED __attribute__((visibility("default")))
#define OS_PKCS11_LAYOUT
#endif

#endif
