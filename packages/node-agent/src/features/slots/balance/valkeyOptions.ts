/** The options of the Valkey engine, out of the agent's configuration. */
import { Duration, Effect } from "effect"

import type { ValkeyEngine } from "../../../engines/valkey/config.ts"
import { valkeyConnection } from "../../../engines/valkey/connection.ts"
import type { SlotsConfig } from "../config.ts"

/** Fails with `AgentFailed` when a file cannot be read. */
export const valkeyOptions = Effect.fnUntraced(function* (
  engine: ValkeyEngine,
  { acceptEvictions, backpressureCpu, enableSlotStats, memoryReserve, mode, pauseMax }: SlotsConfig["rebalancer"]
) {
  return {
    ...(yield* valkeyConnection(engine.engine, engine.path.join("."))),
    pauseMax: Duration.toMillis(pauseMax),
    memoryReserve,
    acceptEvictions,
    ...(backpressureCpu === undefined ? {} : { backpressureCpu }),
    // Acting needs the statistics; advising changes no setting of a server unless it is told to.
    enableSlotStats: enableSlotStats ?? mode === "act"
  }
})
