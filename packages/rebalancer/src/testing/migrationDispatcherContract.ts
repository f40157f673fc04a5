/**
 * What every migration dispatcher does. Run each case against a fresh cluster of the nodes 1, 2 and 3, with shard 0 on
 * node 1 and shard 1 on node 2.
 */
import { type ContractCase, expect } from "@coterie/membership/testing"
import { Cause, Effect, Exit } from "effect"

import { MigrationDispatcher, type PlannedMove } from "../sweep/MigrationDispatcher.ts"

const move: PlannedMove = { shard: 0, source: "1", target: "2", group: 1 }
const otherMove: PlannedMove = { shard: 1, source: "2", target: "3", group: 2 }
const impossibleMove: PlannedMove = { shard: 0, source: "3", target: "2", group: 1 }

/**
 * The part of the contract that needs no reading of the cluster. A dispatcher that does nothing passes it, so prefer
 * `makeDispatcherContract`.
 */
export const migrationDispatcherContract: ReadonlyArray<ContractCase<MigrationDispatcher>> = [
  {
    name: "returns once a move is carried out",
    run: Effect.flatMap(MigrationDispatcher, (dispatcher) => dispatcher.dispatch(move))
  },
  {
    name: "carries moves of different groups out at the same time",
    run: Effect.flatMap(MigrationDispatcher, (dispatcher) =>
      Effect.forEach([move, otherMove], (each) => dispatcher.dispatch(each), {
        concurrency: 2,
        discard: true
      })
    )
  },
  {
    name: "survives a move that does not fit the cluster, and goes on",
    run: Effect.gen(function* () {
      const dispatcher = yield* MigrationDispatcher
      const exit = yield* Effect.exit(dispatcher.dispatch(impossibleMove))
      yield* expect(
        Exit.isSuccess(exit) || !Cause.hasDies(exit.cause),
        "a move that does not fit to fail with DispatchFailed, if at all",
        exit
      )
      yield* dispatcher.dispatch(otherMove)
    })
  }
]

/** A dispatcher may refuse an outdated move, or ignore it. */
const attempt = (planned: PlannedMove) =>
  Effect.flatMap(MigrationDispatcher, (dispatcher) =>
    Effect.ignore(dispatcher.dispatch({ ...planned, kind: "replica" }))
  )

/**
 * The whole contract of `MigrationDispatcher`. `replicasOf` reads which nodes have a shard; at the start, shard 0 is on
 * node 1 and shard 1 on node 2.
 */
export const makeDispatcherContract = <E, R>(
  replicasOf: (shard: number) => Effect.Effect<ReadonlyArray<string>, E, R>
): ReadonlyArray<ContractCase<MigrationDispatcher | R>> => {
  const expectOn = (shard: number, ...wanted: ReadonlyArray<string>) =>
    Effect.flatMap(Effect.orDie(replicasOf(shard)), (found) =>
      expect(found.toSorted().join() === wanted.join(), `shard ${shard} to be on ${wanted.join(" and ")}`, found)
    )
  return [
    ...migrationDispatcherContract,
    {
      name: "has moved the shard, and no other, when it returns",
      run: Effect.gen(function* () {
        yield* (yield* MigrationDispatcher).dispatch({ ...move, kind: "replica" })
        yield* expectOn(0, "2")
        yield* expectOn(1, "2")
      })
    },
    {
      name: "leaves a shard alone that is not on the move's source",
      run: Effect.andThen(attempt(impossibleMove), expectOn(0, "1"))
    },
    {
      name: "keeps the shard on its target when the next leader repeats the move",
      run: Effect.andThen(Effect.repeat(attempt(move), { times: 1 }), expectOn(0, "2"))
    },
    {
      name: "has moved all shards of a batch, if it takes batches",
      run: Effect.gen(function* () {
        const dispatcher = yield* MigrationDispatcher
        if (dispatcher.dispatchAll === undefined) return
        const failures = yield* dispatcher.dispatchAll([
          { ...move, kind: "replica" },
          { ...otherMove, kind: "replica" }
        ])
        yield* expect(failures.length === 0, "no move to fail", failures)
        yield* expectOn(0, "2")
        yield* expectOn(1, "3")
      })
    },
    {
      name: "adds a replica and then drops the leader's, if it has those methods",
      run: Effect.gen(function* () {
        const dispatcher = yield* MigrationDispatcher
        if (dispatcher.addReplica === undefined) return
        yield* Effect.orDie(dispatcher.addReplica({ kind: "add", shard: 0, node: "3" }))
        yield* expectOn(0, "1", "3")
        if (dispatcher.dropReplica === undefined) return
        yield* Effect.orDie(dispatcher.dropReplica({ kind: "drop", shard: 0, node: "1" }))
        yield* expectOn(0, "3")
      })
    }
  ]
}
