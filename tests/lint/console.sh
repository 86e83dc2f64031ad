#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Lints the console's modules and checks their JSDoc types. Debian's eslint 6 parses ES2019, so they use no newer syntax.
cd "$(dirname "$0")/../.." || exit 1
export NODE_PATH=/usr/share/nodejs
page=appliance/console/page
status=0
/usr/bin/node /usr/bin/eslint --no-eslintrc --config tests/lint/eslint.json --format unix "$page" || status=1
/usr/bin/node /usr/bin/tsc --noEmit --allowJs --checkJs --strict --skipDefaultLibCheck --target es2020 --typeRoots "$page/none" \
    "$page/types.d.ts" "$page/main.js" || status=1
while IFS=': ' read -r name text; do
    grep -qF "(STATE_$name, ${text%,})" proto/table/state.def || { echo "$page/states.js: $name differs from proto/table/state.def"; status=1; }
done < <(grep '^  ' "$page/states.js")
exit $status
