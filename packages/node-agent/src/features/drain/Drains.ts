/** Who drains, for a hand-over that may follow `drain` or `undrain` at once. */
import type { Decided } from "@coterie/rebalancer"
import { Duration, Effect, Option, Schedule, Stream } from "effect"

import type { AgentBlocks } from "../../AgentBlocks.ts"
import { isDraining } from "../../runtime/cluster/memberLabels.ts"
import type { Neighbour } from "../groups/core/target.ts"

type Blocks = Pick<AgentBlocks["Service"], "config" | "decisions" | "membership">

/** A hand-over of a group must also work while the agents have no leader to ask. */
const readTimeout = Duration.seconds(1)
/** An undrain needs a heartbeat to reach its node, and another one for the node's word to come back; twice that is enough. */
const hearingBeats = 4
const hearingMax = Duration.seconds(8)

/** The drains and pins among what operators decided. */
export type Steering = Pick<Decided, "drained" | "drainedServers" | "pins">

/** The drains and pins, as far as this node has heard. */
export const decidedAsHeard = ({ decisions }: Pick<Blocks, "decisions">): Effect.Effect<Steering> =>
  Effect.map(
    Stream.runHead(decisions?.changes ?? Stream.empty),
    Option.getOrElse(() => ({ drained: [], pins: [] }))
  )

/** The drained nodes, as far as this node has heard. */
export const drainedAsHeard = (blocks: Blocks): Effect.Effect<ReadonlyArray<string>> =>
  Effect.map(decidedAsHeard(blocks), ({ drained }) => drained)

/** The drains and pins by the word of the agents' leader, which knows of every confirmed decision; without its answer, as heard. */
export const decidedNow = (blocks: Blocks): Effect.Effect<Steering> =>
  blocks.decisions === undefined
    ? decidedAsHeard(blocks)
    : blocks.decisions.read.pipe(
        Effect.timeout(readTimeout),
        Effect.catch(() => decidedAsHeard(blocks))
      )

/**
 * The members; each drains if operators decided so, or if it says so itself. Where only its own word makes the target drain, waits a few
 * heartbeats for it to change: until a node has heard of its undrain, it would hand leadership on.
 */
export const whoDrains = Effect.fnUntraced(function* (
  blocks: Blocks,
  targetDrains: (members: ReadonlyArray<Neighbour>) => boolean
) {
  const { drained } = yield* decidedNow(blocks)
  const members = (byOwnWord: boolean) =>
    Effect.map(blocks.membership.members, (all) =>
      all.map((member): Neighbour => ({
        id: member.id,
        address: member.address,
        isDraining: drained.includes(member.id) || (byOwnWord && isDraining(member))
      }))
    )
  if (targetDrains(yield* members(false))) return yield* members(true)
  const duration = Duration.min(Duration.times(blocks.config.membership.interval, hearingBeats), hearingMax)
  return yield* Effect.repeat(members(true), {
    schedule: Schedule.upTo(Schedule.spaced("50 millis"), { duration }),
    while: targetDrains
  })
})
