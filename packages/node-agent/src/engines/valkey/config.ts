/** The keys of a Valkey or Redis Cluster in `backend`. */
import { Schema } from "effect"

import { engineUrl, issueAt } from "../../config/configValues.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { type EngineAt, enginesOf } from "../../config/sections/backendSchema.ts"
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

/** A configured Valkey Cluster. */
export type ValkeyEngine = EngineAt<ValkeyConfig>

const valkeyEngines = (config: Pick<RuntimeConfig, "backend" | "backends">) =>
  enginesOf(config).filter((at): at is ValkeyEngine => at.engine.kind === "valkey")

/** The Valkey Cluster that `backend` or `backends` name; undefined when there is none. */
export const valkeyEngine = (config: Pick<RuntimeConfig, "backend" | "backends">): ValkeyEngine | undefined =>
  valkeyEngines(config)[0]

/** Refuses a second Valkey Cluster, and a second engine with primaries. */
export const oneValkey = (config: RuntimeConfig): ReadonlyArray<Schema.FilterIssue> =>
  enginesOf(config)
    .filter(({ engine }) => engine.kind === "valkey" || engine.kind === "sentinel")
    .slice(1)
    .map(({ engine, path }) =>
      issueAt(
        path,
        engine.kind === "valkey" && valkeyEngines(config).length > 1
          ? "is a second Valkey Cluster; an agent balances only one"
          : "is a second Valkey or Redis; an agent places the primaries of only one"
      )
    )
