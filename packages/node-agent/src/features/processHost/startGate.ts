/**
 * After a boot, the host starts no replica before the feature `replicas` has asked the other agents whether its group
 * still exists.
 */
import type { ReplicaSpec } from "@coterie/rebalancer"
import { Effect } from "effect"

import type { HostConfig } from "./config.ts"

type MayStart = (spec: ReplicaSpec | undefined) => boolean

export type StartGate = Effect.Success<ReturnType<typeof makeStartGate>>

/** A program that wraps this host may not pass `allowStarts` on. */
const gateTimeout = "30 seconds"

export const makeStartGate = Effect.fnUntraced(function* ({ replicas }: HostConfig) {
  let rule: MayStart | undefined
  // Only the feature `replicas` adds that key.
  let isWaiting = "mode" in replicas
  yield* Effect.forkScoped(Effect.map(Effect.sleep(gateTimeout), () => (isWaiting = false)))
  const allows: MayStart = (spec) => rule?.(spec) ?? !isWaiting
  return { allows, open: (mayStart: MayStart) => void (rule = mayStart) }
})
