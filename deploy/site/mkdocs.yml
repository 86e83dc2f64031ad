# SPDX-License-Identifier: Apache-2.0
# The settings of `make docs`; build.sh sets the variables. hooks.py takes the navigation from docs/index.md.
site_name: Ringkeep
docs_dir: !ENV SITE_PAGES
strict: true
# From file://, a browser does not open a directory's index.html.
use_directory_urls: false
# The search of MkDocs' themes needs a web server, and their libraries differ between Debian's releases.
theme:
  name: null
  custom_dir: theme
  search_index_only: true
plugins: [search]
hooks: [hooks.py]
markdown_extensions: [sane_lists]
extra:
  version: !ENV SITE_VERSION
