/** The keys of a Valkey or Redis Cluster in `backend`. */
import { Schema } from "effect"

import { engineUrl } from "../../config/configValues.ts"
import { clusteredKeys, tlsKeys, userKeys } from "../../config/sections/engineKeys.ts"

/** The address of a server of a Valkey or Redis Cluster. */
const ValkeyUrl = engineUrl(
  "valkey://127.0.0.1:6379",
  (text) => /^(valkeys?|rediss?):\/\/[^/@?#\s]+\/?$/.test(text) && URL.canParse(text)
).check(
  Schema.isPattern(/:\d{1,5}\/?$/, {
    message: "expected an address with a port, such as valkey://127.0.0.1:6379"
  })
)

/** The keys. */
export const valkeyKeys = { ...clusteredKeys(ValkeyUrl), ...userKeys, ...tlsKeys }

/** Their values. */
export type ValkeyConfig = Schema.Struct.Type<typeof valkeyKeys>
