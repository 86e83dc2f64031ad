/* SPDX-License-Identifier: Apache-2.0 */
/* Prints a word of a command that the user will paste, quoted if necessary. */
#ifndef RINGKEEP_CLIENT_CLI_SHELL_WORD_H
#define RINGKEEP_CLIENT_CLI_SHELL_WORD_H

#include <stdio.h>

void shell_word_put(FILE *out, const char *text);
/* An argument of ssh passes through two shells: the user's and the remote one. */
void shell_word_put_remote(FILE *out, const char *text);

#endif
