import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { oneGroup, quickly } from "./fleet.ts"

it.effect("an intent that cannot be decoded holds every move back, shows in status, and is not overwritten", () =>
  Effect.gen(function* () {
    const { reaches, run, says, steps, storeIntent } = yield* oneGroup("learner")
    const holdsBack = Effect.fnUntraced(function* (title: string) {
      yield* says("status", new RegExp(`stored ${title} cannot be decoded.*agent.unreadableIntent`))
      yield* run("drain n2")
      yield* Effect.sleep("15 seconds")
      assert.deepStrictEqual(steps(), [])
      assert.include(yield* run("replicas"), `no replica moves, because the stored ${title}`)
    })
    yield* storeIntent("restart", { progress: "of a later release" })
    yield* holdsBack("restart")
    yield* storeIntent("decommission", [{ node: "n3", state: "of a later release" }])
    yield* storeIntent("restart", null)
    yield* holdsBack("list of decommissions")
    assert.match(yield* run("decommission n3 --detach"), /^5: .*cannot be decoded/)

    yield* storeIntent("decommission", null)
    yield* reaches({ t1: "n1 n3 n4" })
  }).pipe(quickly)
)
