/** Which members are draining, for a transfer that may follow `drain` or `undrain` at once. */
import { Membership } from "@coterie/membership"
import { Duration, Effect, Schedule } from "effect"

import { isDraining } from "../../../runtime/cluster/memberLabels.ts"
import { CurrentConfig } from "../../../runtime/CurrentConfig.ts"
import { Overrides } from "../../drain/Overrides.ts"
import type { Neighbour } from "../core/target.ts"

/** An undrain needs a heartbeat to reach its node, and another one for the node's word to come back; twice that is enough. */
const hearingBeats = 4
const hearingMax = Duration.seconds(8)

/**
 * The members; each drains if operators decided so, or if it says so itself. Where only its own word makes the target drain, waits a few
 * heartbeats for it to change: until a node has heard of its undrain, it would hand leadership on.
 */
export const whoDrains = Effect.fnUntraced(function* (
  targetDrains: (members: ReadonlyArray<Neighbour>) => boolean
) {
  const { drained } = yield* (yield* Overrides).latest()
  const membership = yield* Membership
  const members = (byOwnWord: boolean) =>
    Effect.map(membership.members, (all) =>
      all.map((member): Neighbour => ({
        id: member.id,
        address: member.address,
        isDraining: drained.includes(member.id) || (byOwnWord && isDraining(member))
      }))
    )
  if (targetDrains(yield* members(false))) return yield* members(true)
  const duration = Duration.min(
    Duration.times((yield* CurrentConfig).membership.interval, hearingBeats),
    hearingMax
  )
  return yield* Effect.repeat(members(true), {
    schedule: Schedule.upTo(Schedule.spaced("50 millis"), { duration }),
    while: targetDrains
  })
})
