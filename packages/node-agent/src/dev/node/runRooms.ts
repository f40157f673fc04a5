/**
 * The shards of the demo: chat rooms that do nothing. Their leases, standbys and moves are real; their load is a number
 * that the demo sets.
 */
import { Election } from "@coterie/election"
import { PeerCalls, Reachability } from "@coterie/membership"
import { Planner, ShardKind, ShardLease } from "@coterie/rebalancer"
import { Duration, Effect, Layer } from "effect"

import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { type StartNode, zoneOf } from "./nodeConfig.ts"

const usersPerRoom = 10
const usersPerBusyRoom = 60

/** Runs the node's rooms until the scope closes, and keeps their numbers in `owned`. */
export const runRooms = Effect.fnUntraced(function* (
  { nodes, self, timing }: StartNode,
  owned: Set<number>,
  isBusy: (shard: number) => boolean
) {
  const { election } = yield* AgentElection
  if (election === undefined) return
  const { calls } = yield* Reachability
  const rooms = ShardKind.make({ name: "rooms", shards: 8 * nodes.length }).layer({
    expect: nodes.length,
    interval: Duration.millis(timing.memberHeartbeatMillis),
    zone: zoneOf(self),
    standbys: 1,
    load: (shard) => ({ users: isBusy(shard) ? usersPerBusyRoom : usersPerRoom }),
    state: { open: () => Effect.void, catchUp: () => Effect.succeed(0) },
    run: () =>
      ShardLease.use(({ shard }) =>
        Effect.acquireRelease(
          Effect.sync(() => void owned.add(shard)),
          () => Effect.sync(() => owned.delete(shard))
        )
      )
  })
  // Without a planner of its own, a hot shard moves after a minute of overload. An audience does not wait so long.
  yield* Layer.build(
    Layer.provide(rooms, [Planner.layer(), Layer.succeed(Election, election), Layer.succeed(PeerCalls, calls)])
  )
})
