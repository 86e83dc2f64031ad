#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Builds the manual's site as `make docs` does, checks its links and that it loads nothing from elsewhere, and searches and reads
# it in Chromium from file://. `make test-long` installs Chromium, as does `deploy/install.sh console`.
# shellcheck source=tests/lib/e2e.sh
. "$(dirname "$0")/../../lib/e2e.sh"
site=$DIR/site
build() { (cd "$1" && deploy/site/build.sh "$2"); }
count() { find "$1" -name "$2" | wc -l; }

t "the site is built" build "$here" "$site"
[ "$e2e_failed" -eq 0 ] || e2e_finish
t "it has every page and the changelog" is "$(count "$site" '*.html')" $(($(count "$here/docs" '*.md') + 1))
t "its pages have no dead link, foreign resource or unconverted Markdown" "$here/tests/site/pages.py" "$site"
t "its style sheet loads nothing" no_match -E 'url\(|@import' "$site/site.css"
t "a code block in a list keeps its lines" grep '^<span class="line">core     tasaf-' "$site/operations/migrate-keyring.html"

# -- mistakes in a copy of the sources --
mkdir "$DIR/copy" && cp -r "$here"/{docs,deploy,CHANGELOG.md,NOTICE,VERSION} "$DIR/copy"
t "another directory gives the same site" eval 'build "$DIR/copy" "$DIR/again" && diff -r "$site" "$DIR/again"'
echo '# New' >"$DIR/copy/docs/new.md"
t "a page that the index lacks stops the build" refused_text 1 'index.md does not link to new.md' build "$DIR/copy" "$DIR/again"
echo '[New](new.md) [Gone](gone.md)' >>"$DIR/copy/docs/index.md"
t "a link to a missing page stops the build" refused_text 1 'gone.md' build "$DIR/copy" "$DIR/again"
mkdir "$DIR/faulty"
echo '<a href="#gone">**a</a> <script src="https://example.com/a.js"></script>' >"$DIR/faulty/index.html"
for problem in 'dead link #gone' 'a.js from elsewhere' 'unconverted Markdown'; do
    t "the check of the pages reports: $problem" refused_text 1 "$problem" "$here/tests/site/pages.py" "$DIR/faulty"
done

if command -v chromium >/dev/null; then
    python3 -B "$here/tests/site/search.py" "$site" || e2e_failed=1
else
    skip "the search in a browser" "chromium is not installed"
fi
e2e_finish
