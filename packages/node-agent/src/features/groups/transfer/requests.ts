/** What every transfer that an operator requests has in common. */
import { Membership } from "@coterie/membership"
import { Effect } from "effect"

import { Caller } from "../../../api/Caller.ts"
import { TargetUnfit, TransferConflict } from "../../../api/problems.ts"
import { EngineHealth } from "../../../engines/EngineHealth.ts"
import type { HandOverFailed } from "../../../engines/HandOver.ts"
import { Overrides } from "../../drain/Overrides.ts"
import type { Neighbour } from "../core/transferRules.ts"

/** The body of a request for a transfer. `to` is a replica, or the node whose agent is beside it. */
export interface TransferRequest {
  readonly group: string
  readonly to: string
  /** Whether to pin the leader to the target. */
  readonly stay?: boolean
  readonly acceptUnchecked?: boolean
  readonly isChecked?: boolean
}

/** The cause of a change that the caller asks for. */
export const callersCause = Effect.gen(function* () {
  const { reason, who } = yield* Caller
  return { kind: "operator", who, ...(reason === undefined ? {} : { reason }) }
})

/**
 * Returns the reading against which the request is checked, taken at most once. It is empty if the caller or the agent
 * that forwarded the request has checked one.
 */
export const readingFor = Effect.fnUntraced(function* ({ group, isChecked }: TransferRequest) {
  const health = yield* EngineHealth
  const needsReading = isChecked !== true && (yield* Caller).via === undefined
  return yield* Effect.cached(needsReading ? health.inspect({ groups: [group], isThorough: true }) : Effect.succeed([]))
})

/** The executor's refusal as a response. */
export const asProblem = ({ detail, reason }: HandOverFailed) =>
  reason === "unchecked" ? new TransferConflict({ detail, reason }) : new TargetUnfit({ detail, reason: "notReady" })

/**
 * The members as candidates for a transfer, which may directly follow `drain` or `undrain`. Until a node has heard of
 * its undrain it would pass leadership on, so this waits for the target.
 */
export const whoDrains = Effect.fnUntraced(function* (targetDrains: (members: ReadonlyArray<Neighbour>) => boolean) {
  const members = yield* (yield* Membership).members
  const candidates = (draining: ReadonlySet<string>) =>
    members.map(({ address, id }): Neighbour => ({ id, address, isDraining: draining.has(id) }))
  return candidates(yield* (yield* Overrides).confirmDraining((draining) => targetDrains(candidates(draining))))
})
