/**
 * Joins the shards of one name: this process hosts the shards that the coordinator leases to it, and tracks the owners
 * of the others.
 */
import { Election } from "@coterie/election"
import { runName } from "@coterie/election/internal/core/incarnations"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Clock, Duration, Effect, Option, Random, Stream } from "effect"

import { Planner } from "../../Planner.ts"
import { makeOwnerLookup } from "../calls/ownerLookup.ts"
import { clockDrift } from "../core/timing.ts"
import { writeStates } from "../host/core/hostCopies.ts"
import { hostShards, type ShardHost } from "../host/hostShards.ts"
import { ownedCount } from "../host/leaveShards.ts"
import { HostedEntities } from "../model/HostedEntities.ts"
import type { ShardsOptions } from "../model/ShardsOptions.ts"
import { hostWork, type ShardCode } from "../standbys/hostWork.ts"
import type { Copies } from "../standbys/keepCopies.ts"
import { guardCount } from "./guardCount.ts"
import { nodeShards } from "./nodeShards.ts"
import { reportShards } from "./reportShards.ts"
import { timingOf } from "./timingOf.ts"

/** Joins the shards until the scope closes. Without `run`, this process hosts no shard and only tracks the owners. */
export const joinShards = Effect.fnUntraced(function* <State, R, R2>(
  options: ShardsOptions,
  code: ShardCode<State, R, R2>
) {
  const { capacity, expect, handOver, interval, name, shards, zone } = options
  const election = yield* Election
  const timing = yield* timingOf(options)
  const count = yield* guardCount(options)
  const node = yield* nodeShards(timing)
  if (node.timing.leaseMillis !== timing.leaseMillis)
    yield* Effect.logWarning(
      `the coordinator ignores the interval of the shards ${name}, because it uses that of the first kind or ShardDirectory in this process. Give them all the same interval, or start these shards first`
    )
  const hosted = yield* hostWork({ ...options, self: election.self, leaseMillis: timing.leaseMillis }, code).pipe(
    Effect.provideService(HostedEntities, node.entities)
  )
  const { copies, work } = hosted
  const host = yield* hostShards(
    {
      space: { name, shards, ...(expect === undefined ? {} : { expect }) },
      run: runName(yield* Clock.currentTimeMillis, yield* Random.next),
      proof: node.proof.name,
      capacity: code.run === undefined ? 0 : capacity,
      handOverMillis: Duration.toMillis(handOver),
      intervalMillis: Duration.toMillis(interval),
      zone,
      drift: clockDrift,
      // A planner of the user's chooses the owners alone.
      tellsUptime: Option.isNone(yield* Effect.serviceOption(Planner)),
      obeysOnlyLeader: election.confirmedChanges !== undefined
    },
    {
      work: { ...work, start: (shard) => Effect.andThen(node.proof.noteStart, work.start(shard)) },
      renew: (to, renewal) => Effect.suspend(() => (count.isConfirmed() ? node.renew(to, renewal) : Effect.undefined)),
      onAnswer: copies && (({ roles }) => copies.apply({ _tag: "Assigned", roles }))
    }
  )
  const accepted = host.until(() => host.state.owners.known.version > 0)
  yield* Effect.forkScoped(Effect.andThen(accepted, count.keep))
  if (copies !== undefined) yield* announceCopies(copies, host, options.standbys)
  yield* reportShards(options, host, hosted)
  const untilReady = Effect.andThen(
    election.untilVoted ?? Effect.void,
    host.until(() => host.state.isReady === true)
  )
  const firstReady = yield* Effect.forkScoped(untilReady)
  yield* node.open(name, {
    asked: (from, ask) => host.apply({ _tag: "Asked", from, ask }),
    isReady: () => firstReady.pollUnsafe()?._tag === "Success" && !host.state.draining,
    stoppedRun: () => (host.state.leaving && ownedCount(host) === 0 ? host.state.options.run : undefined)
  })
  yield* (election.confirmedChanges ?? election.changes).pipe(
    Stream.runForEach(({ leader }) => host.apply({ _tag: "LeaderKnown", node: leader })),
    keepRunning("shards"),
    Effect.forkScoped
  )
  return { host, node, timing, untilReady, ...hosted, ...(yield* makeOwnerLookup(host.state.owners)) }
})

/**
 * Keeps the coordinator informed of this process's copies: hands their states to the host now, and after each change
 * until the scope closes.
 */
const announceCopies = Effect.fnUntraced(function* (
  { hasChanged, state }: Pick<Copies, "hasChanged" | "state">,
  host: ShardHost,
  standbys: number
) {
  const { warmUpMillis } = state.options
  const announce = Effect.suspend(() => {
    hasChanged.closeUnsafe()
    const copies = { standbys, warmUpMillis, states: writeStates(state), roles: state.roles }
    return host.apply({ _tag: "CopiesChanged", copies })
  })
  yield* announce
  yield* hasChanged.await.pipe(Effect.andThen(announce), Effect.forever, keepRunning("shards"), Effect.forkScoped)
})
