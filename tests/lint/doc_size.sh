#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Fails unless the pages in docs/, including the generated ones, have fewer than 95,000 words as wc counts them.
set -euo pipefail
cd "$(dirname "$0")/../.."
export LC_ALL=C.UTF-8
limit=95000
words=$(find docs -name '*.md' -exec cat {} + | wc -w)
echo "docs/ has $words words, and must stay under $limit"
if [ "$words" -ge "$limit" ]; then
    echo "Remove repetition, or move detail into the code; do not drop words from sentences. The longest pages are:"
    find docs -name '*.md' -exec wc -w {} \; | sort -n | tail -n 5
    exit 1
fi
