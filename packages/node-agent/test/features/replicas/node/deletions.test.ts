/** Each way of deleting a replica leaves a line in the log. */
// @effect-diagnostics effectFnImplicitAny:off
import { join } from "node:path"

import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"

import * as proofs from "../../../../src/features/replicas/model/core/lifecycle/mayDelete.ts"
import { checkedHost } from "../../../../src/features/replicas/node/checkedHost.ts"
import { deleteReplica } from "../../../../src/features/replicas/node/deletions.ts"
import { openReplicaStore } from "../../../../src/features/replicas/node/ReplicaStore.ts"
import { loggedEvents } from "../../../support/loggedEvents.ts"
import { temporaryFolder } from "../../../temporaryFolder.ts"
import { makeMemoryPlatform } from "../memoryPlatform.ts"

const named = { group: "t1", name: "n1" }
const replica = { ...named, isRunning: false, spec: { id: "a" } }
const none = { intents: [], retired: [], admitted: [] }

/** By the function of `mayDelete.ts`. */
const ways = {
  proofByOrder: ["order", { ...none, retired: [named] }, { differs: false, token: 1 }],
  proofByTombstone: ["tombstone", undefined, { deleted: ["a"], abandoned: [] }],
  proofByDeletedGroup: [
    "deletedGroup",
    { ...none, intents: [{ ...named, stage: "learner" }] },
    new Map([["a", "deleted"]])
  ],
  proofByFailedFounding: ["failedFounding", named],
  proofByUncommittedCopy: ["uncommittedCopy", { ...none, copies: [named] }]
}

const loggedBy = Effect.fnUntraced(function* (proof, faults = {}) {
  const platform = makeMemoryPlatform("learner")
  platform.create("t1", ["n1", "n2", "n3"])
  platform.state.faults.n1 = faults
  const host = checkedHost(platform.hostOf("n1"), () => ({ hostTimeout: Duration.seconds(30) }))
  const store = yield* openReplicaStore(join(yield* temporaryFolder, "replicas.json"))
  const { layer, lines } = loggedEvents("replicas.delete")
  yield* deleteReplica(proof, { host, store }, { list: host.list }).pipe(Effect.ignore, Effect.provide(layer))
  return lines
})

it.effect.each(Object.entries(proofs).filter(([name]) => name.startsWith("proofBy")))(
  "a deletion by $0 is logged",
  ([way, prove]) =>
    Effect.gen(function* () {
      const [ground, ...evidence] = ways[way]
      const lines = yield* loggedBy(prove(replica, ...evidence))
      assert.lengthOf(lines, 1)
      assert.include(lines[0], { group: "t1", replica: "n1", ground })
    })
)

it.effect("a deletion that fails is not logged as done", () =>
  Effect.gen(function* () {
    const faults = { destroy: () => Promise.reject(new Error("the disk is dead")) }
    assert.isEmpty(yield* loggedBy(proofs.proofByFailedFounding(replica, named), faults))
  })
)
