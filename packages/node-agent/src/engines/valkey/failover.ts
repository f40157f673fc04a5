/** The driver's failover, with the agent's failure in place of the driver's. */
import { Effect } from "effect"

import { HandOverFailed } from "../HandOver.ts"
import type { ValkeyFailover } from "./driver/valkey.ts"

type Driver = ValkeyFailover["Service"]

const failures = {
  blocked: { kind: "notNow", reason: "blocked" },
  denied: { kind: "refused" },
  timedOut: { kind: "unknown", reason: "timedOut" },
  unknown: { kind: "unknown" }
} as const

export const promote = (driver: Driver, ...servers: Parameters<Driver["promote"]>) =>
  Effect.mapError(driver.promote(...servers), ({ detail, kind }) => new HandOverFailed({ ...failures[kind], detail }))

/** Fails if one of the servers would deny a failover. Returns what could not be checked. */
export const checkPermissions = Effect.fnUntraced(function* (driver: Driver, addresses: ReadonlyArray<string>) {
  const { blockers, unchecked } = yield* driver.checkRights(addresses)
  const detail = blockers.map(({ problem, remedy }) => `${problem}; ${remedy}`).join("; ")
  return blockers.length === 0 ? unchecked : yield* new HandOverFailed({ kind: "refused", detail })
})
