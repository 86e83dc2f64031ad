# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash
# quoted TEXT: prints it as one word for any POSIX shell, unlike printf %q. The programs use base/shell_word.h for this.
quoted() {
    if [[ $1 =~ ^[a-zA-Z0-9._/:-]+$ ]]; then printf %s "$1"; else printf "'%s'" "${1//\'/\'\\\'\'}"; fi
}
