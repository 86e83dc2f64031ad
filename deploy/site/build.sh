#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# build.sh TARGET: run in the source tree, builds the manual as a site in TARGET, whose contents it replaces. It starts
# from the pages as they are installed, in which no link leaves the manual.
set -euo pipefail
target=${1:?usage: build.sh TARGET}
command -v mkdocs >/dev/null || { echo "error: the manual's site needs MkDocs 1.4 or later; install the package mkdocs" >&2; exit 1; }
umask 022
pages=$(mktemp -d)
trap 'rm -rf "$pages"' EXIT
deploy/package/install-docs.sh "$pages"
SITE_PAGES=$pages SITE_VERSION=$(<VERSION) PYTHONDONTWRITEBYTECODE=1 \
    mkdocs build --config-file deploy/site/mkdocs.yml --site-dir "$(realpath -m "$target")" 2>&1 | sed '/^INFO/d' >&2
