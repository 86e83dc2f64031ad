# SPDX-License-Identifier: Apache-2.0
"""ringkeep-export: wraps the keys of a backup for another key store (docs/operations/leaving.md).

It shares no code with the rest of Ringkeep, and reads only what docs/internals/formats.md specifies."""
