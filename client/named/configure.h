/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a change of a named key's settings without making it. */
#ifndef RINGKEEP_CLIENT_NAMED_CONFIGURE_H
#define RINGKEEP_CLIENT_NAMED_CONFIGURE_H

#include "client/named/key.h"

/* Fails as ringkeep_named_configure would if these settings do not suit the key. */
enum err named_check_configuration(const struct ringkeep_named *key,
                                   unsigned fields,
                                   const struct ringkeep_named_settings *settings) MUST_USE;

#endif
