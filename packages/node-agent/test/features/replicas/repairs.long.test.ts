/** The repairs that need no operator, with whole agents on virtual time. `replicas.long.test.ts` has the rarer cases. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { oneGroup, quickly } from "./fleet.ts"

it.effect("a dead node's voter is replaced, but not before replaceAfter", () =>
  Effect.gen(function* () {
    const { cutOff, reaches, says, state, steps } = yield* oneGroup("learner")
    cutOff("n3")
    state.down.add("n3")
    yield* says("replicas", /n3 +dead/)
    yield* says("why replicas t1", /n3 has been unreachable for 1[2-5]/)
    assert.deepStrictEqual(steps(), [])
    yield* reaches({ t1: "n1 n2 n4 (n3)" })
  }).pipe(quickly)
)

it.effect("a node that a stored restart has drained keeps its replicas, also before its turn", () =>
  Effect.gen(function* () {
    const { drainForRestart, says, steps } = yield* oneGroup("learner")
    yield* drainForRestart("n3")
    yield* says("replicas", /n3 +restarting/)
    yield* Effect.sleep("5 seconds")
    assert.deepStrictEqual(steps(), [])
  }).pipe(quickly)
)

it.effect("a stopped voter stays, and is rebuilt once its host reports it as broken", () =>
  Effect.gen(function* () {
    const { layout, replicas, says, steps } = yield* oneGroup("learner", { replaceAfter: "3s" })
    const third = Object.assign(replicas[0], { isRunning: false })
    yield* says("status", /down on a healthy node \(t1: n3\)[^]*coterie group discard t1 n3/)
    assert.deepStrictEqual(steps(), [])

    third.peerAddress = "elsewhere:2"
    yield* says("status", /the group lists n3 at n3.t1:2, and its host at elsewhere:2/)
    third.isBroken = true
    yield* says("events", /t1: delete the data of n3/, "n1")
    assert.match(layout().t1, /^n1 n2 n[34]$/)
  }).pipe(quickly)
)
