/** What a node does about a group that has been deleted. */
import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"

import { hostCall } from "../../../../src/features/replicas/model/nodeCalls.ts"
import { checkedHost } from "../../../../src/features/replicas/node/checkedHost.ts"
import { makeCommandHandler } from "../../../../src/features/replicas/node/hostCommands.ts"
import { openReplicaStore } from "../../../../src/features/replicas/node/ReplicaStore.ts"
import { makeFleet, quickly, three, until } from "../fleet.ts"

const settings = () => ({ hostTimeout: Duration.seconds(30) })

const withGroup = Effect.gen(function* () {
  const fleet = yield* makeFleet("learner")
  fleet.state.profiles = {}
  yield* fleet.start(...three)
  yield* fleet.says("status", /on 3 nodes/)
  yield* fleet.run("group create acme")
  const order = { _tag: "Prepare", name: "n4.0000000a", cause: "balance" }
  return { ...fleet, prepare: { token: 0, group: "acme", command: [], spec: fleet.replicas[0].spec, order } }
})

it.effect("refuses a deposed coordinator's order, although it would do nothing", () =>
  Effect.gen(function* () {
    const { calls, prepare, says } = yield* withGroup
    yield* says("group delete acme --yes", /^0/)
    assert.match(yield* Effect.flip(hostCall.call(calls(), "n3", prepare)), /has seen the fencing token/)
  }).pipe(quickly)
)

it.effect("deletes a replica that was joining it, and of which no other node knew", () =>
  Effect.gen(function* () {
    const { hostOf, prepare, replicas, says, start, stateFolder } = yield* withGroup
    const host = checkedHost(hostOf("n4"), settings)
    const store = yield* openReplicaStore(`${stateFolder}/test/n4/replicas.json`)
    const obey = yield* makeCommandHandler({ host, settings, marks: { current: () => new Map() }, store }, host)
    yield* obey(prepare)
    yield* says("group delete acme --yes", /^0/)
    const nodes = Effect.sync(() => replicas.map(({ node }) => node).join(" "))
    yield* until(nodes, (left) => left === "n4")
    yield* Effect.sleep("30 seconds")
    yield* start("n4")
    yield* until(nodes, (left) => left === "")
  }).pipe(quickly)
)
