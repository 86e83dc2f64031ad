/* SPDX-License-Identifier: Apache-2.0 */
/* The findings of `check`, which go to the log as they are made. */
#ifndef RINGKEEP_GATEWAY_SETUP_FINDING_H
#define RINGKEEP_GATEWAY_SETUP_FINDING_H

#include "proto/finding.h"

#define FOUND(grade, name, about)                                                                  \
    ((struct finding){ .id = (name), .severity = (grade), .subject = (about) })

/* Logs a finding at the level of its severity. */
void setup_finding(struct finding f, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
