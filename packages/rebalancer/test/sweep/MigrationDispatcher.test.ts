import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Ref } from "effect"

import { DispatchFailed, MigrationDispatcher } from "../../src/index.ts"
import {
  layerRecordingDispatcher,
  makeDispatcherContract,
  migrationDispatcherContract
} from "../../src/testing/index.ts"

describe("layerRecordingDispatcher", () => {
  const layer = Layer.unwrap(Effect.map(Ref.make([]), layerRecordingDispatcher))
  for (const { name, run } of migrationDispatcherContract) it.effect(name, () => Effect.provide(run, layer))
})

/** The cases that fail with the dispatcher that `make` builds over the owners of the shards. */
const failures = (make) => {
  const owners = []
  return Effect.filter(
    makeDispatcherContract((shard) => Effect.sync(() => [owners[shard]])),
    ({ run }) => {
      owners.splice(0, 2, "1", "2")
      return Effect.isFailure(Effect.provideService(run, MigrationDispatcher, make(owners)))
    }
  )
}

const moveTo = (owners, { shard, target }) => Effect.sync(() => void (owners[shard] = target))

const careful = (owners) => ({
  dispatch: (move) =>
    owners[move.shard] === move.source
      ? moveTo(owners, move)
      : Effect.fail(new DispatchFailed({ move, detail: "the shard is elsewhere" }))
})

describe("the contract that reads the cluster", () => {
  it.effect("passes a dispatcher that moves a shard only from its owner", () => {
    return Effect.map(failures(careful), (failed) => assert.isEmpty(failed))
  })

  it.effect("catches a dispatcher that ignores the source", () =>
    Effect.map(
      failures((owners) => ({ dispatch: (move) => moveTo(owners, move) })),
      (failed) => assert.lengthOf(failed, 1)
    )
  )

  it.effect("catches each method that does nothing", () => {
    const idle = {
      dispatch: () => Effect.void,
      dispatchAll: () => Effect.succeed([]),
      addReplica: () => Effect.void
    }
    return Effect.map(
      failures(() => idle),
      (failed) => assert.lengthOf(failed, 4)
    )
  })
})
