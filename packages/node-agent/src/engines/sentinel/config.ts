/** The keys in `backend` of Valkey or Redis outside a Cluster. */
import { Schema } from "effect"

import { loginProblems } from "../../config/checks/backendProblems.ts"
import { optional, section } from "../../config/configValues.ts"
import { userKeys } from "../../config/sections/engineKeys.ts"
import { valkeyKeys } from "../valkey/config.ts"

/** The keys. `url` and `servers` may name servers or Sentinels. */
export const sentinelKeys = {
  ...valkeyKeys,
  system: optional(
    section(userKeys).check(Schema.makeFilter((login) => loginProblems(login, { isUserOptional: true }))),
    "Credentials for the Sentinels, if they differ from those for the servers."
  )
}

/** Their values. */
export type SentinelConfig = Schema.Struct.Type<typeof sentinelKeys>
