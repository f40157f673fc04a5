/** The keys of rqlite in `backend`. */
import type { Schema } from "effect"

import { FilePath, optional } from "../../config/configValues.ts"
import { tlsKeys, userKeys } from "../../config/sections/engineKeys.ts"
import { groupedKeys } from "../groupedKeys.ts"

export const rqliteKeys = {
  ...groupedKeys("http://127.0.0.1:4001"),
  dataFolder: optional(
    FilePath,
    "Directory in which the agent finds its groups. Each file `*/cluster-state.json` has a group's `namespace_name`, and `local_ports.rqlite_http_port` for its node on 127.0.0.1."
  ),
  ...userKeys,
  ...tlsKeys
}

export type RqliteConfig = Schema.Struct.Type<typeof rqliteKeys>
