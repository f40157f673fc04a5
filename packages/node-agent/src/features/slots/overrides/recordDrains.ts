/** Keeps the servers that each drain covers up to date among the overrides; `core/shardDrains.ts` says why. */
import { Effect, Schedule, Stream } from "effect"

import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { recordedServers, updatedServers } from "../core/shardDrains.ts"
import { Slots } from "../Slots.ts"

/** Only the agents' leader writes. Returns whether a record may still change. */
const updateRecords = Effect.gen(function* () {
  const { current, decisions } = yield* Overrides
  const before = yield* current
  const open = before.drained.filter((node) => recordedServers(before, node)?.length !== 0)
  const isLeader = yield* (yield* AgentElection).election?.isLeader ?? Effect.succeed(false)
  if (decisions === undefined || open.length === 0 || !isLeader) return open.length > 0
  const update = Effect.gen(function* () {
    const topology = yield* (yield* Slots).topology
    const drains = yield* current
    for (const node of open) {
      const servers = updatedServers(topology, drains, node)
      if (servers !== undefined) yield* decisions.decide({ _tag: "drainServers", node, servers })
    }
  })
  // The next round tries again, and `status` reports servers or voters that do not answer.
  return yield* Effect.as(Effect.ignore(update), true)
})

/** Updates the records after each override, and every 2 s while one is open, until the scope closes. */
export const recordDrains = Overrides.use(({ changes }) =>
  changes.pipe(
    Stream.changesWith((one, other) => one.version === other.version),
    Stream.switchMap(() =>
      Stream.fromEffect(
        Effect.repeat(updateRecords, { schedule: Schedule.spaced("2 seconds"), while: (isOpen) => isOpen })
      )
    ),
    Stream.runDrain,
    Effect.forkScoped
  )
)
