/* SPDX-License-Identifier: Apache-2.0 */
/* Declares the functions listed in functions.def and vendor.def. Only p11.h includes this. */
#ifndef RINGKEEP_CLIENT_PKCS11_FUNCTIONS_H
#define RINGKEEP_CLIENT_PKCS11_FUNCTIONS_H

struct CK_HA_STATUS;

#define FUNCTION(name, parameters, ...) CK_RV p11_##name parameters;
#define FUNCTION_3 FUNCTION
#define FUNCTION_3_2 FUNCTION
#define VENDOR FUNCTION
#include "client/pkcs11/functions.def"
#include "client/pkcs11/vendor.def"
#undef VENDOR
#undef FUNCTION
#undef FUNCTION_3
#undef FUNCTION_3_2

#endif
