/** The keys of rqlite in `backend`. */
import type { Schema } from "effect"

import { FilePath, optional } from "../../config/configValues.ts"
import { tlsKeys, userKeys } from "../../config/sections/engineKeys.ts"
import { groupedKeys } from "../groupedKeys.ts"

/** The keys. */
export const rqliteKeys = {
  ...groupedKeys("http://127.0.0.1:4001"),
  dataFolder: optional(
    FilePath,
    "Folder whose `*/cluster-state.json` files name the groups. Read before each evaluation."
  ),
  ...userKeys,
  ...tlsKeys
}

/** Their values. */
export type RqliteConfig = Schema.Struct.Type<typeof rqliteKeys>
