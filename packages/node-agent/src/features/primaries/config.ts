/** The section `primaries`. */
import { durationBetween, name, oneOf, optional, withDefault } from "../../config/configValues.ts"
import type { ConfigWith } from "../../config/runtimeConfig.ts"

export const primariesKeys = {
  mode: withDefault(
    oneOf("advise", "act"),
    "advise",
    "Valkey and Redis: `advise` names the failovers that would place the primaries better; with `act` the elected agent starts them."
  ),
  cooldown: withDefault(
    durationBetween("1s", "7d"),
    "1m",
    "Time that the agents wait after any failover before they start another. A replica must also have been running for this long before they promote it."
  ),
  preferredZone: optional(
    name(256),
    "The zone that should hold the primaries, as long as that does not make their spread over hosts and zones less even."
  )
}

export type PrimariesConfig = ConfigWith<{ readonly primaries: typeof primariesKeys }>
