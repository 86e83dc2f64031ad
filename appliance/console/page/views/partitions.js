// SPDX-License-Identifier: Apache-2.0
// Partitions: keyrings with separate officers and a quota.
import { rowsOf } from "../api.js";
import { list } from "../table.js";
import { heading } from "../widgets.js";
import { KEYRING_COLUMNS, keyringActions } from "./keyrings.js";

export const partitionsView = () => [
  heading("Partitions", "A partition is a keyring for a tenant, with its own officers and a storage quota."),
  list({ name: "Partitions", load: rowsOf("partition list"), empty: "There are no partitions yet.", columns: KEYRING_COLUMNS, actions: keyringActions }),
];
