/** Commands on the list of groups that are doubled, fail halfway, or meet nodes and copies from an earlier time. */
import { cpSync, rmSync, writeFileSync } from "node:fs"

import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"

import { reportCall } from "../../../src/features/replicas/model/nodeCalls.ts"
import { quickly, three, until } from "./fleet.ts"
import { emptyPlatform, urls, withAcme } from "./listedFleet.ts"

const isWhole = /is ok, with 3 of 3 voters\n/

const waitFor = (holds: () => boolean) => until(Effect.sync(holds), (isTrue) => isTrue)

describe("after a recovery", () => {
  const recovered = Effect.gen(function* () {
    const fleet = yield* withAcme("voter")
    const old = fleet.replicas.find(({ node }) => node === "n1").name
    yield* fleet.powerOff("n2", "n3")
    yield* fleet.says("group recover acme --from n1 --yes", /continues from/, "n1")
    yield* fleet.powerOn("n2", "n3")
    yield* fleet.says("group show acme", isWhole)
    return { ...fleet, old }
  })

  it.effect("a repeated command does not go back to the old replica, unless it says so", () =>
    Effect.gen(function* () {
      const { old, replicas, run, start } = yield* recovered
      yield* start("n4")
      yield* run("drain n1")
      yield* waitFor(() => replicas.filter(({ node }) => node === "n1").length === 1)
      assert.include(yield* run("group recover acme --from n1 --yes"), `5: group acme has gone on without ${old}`)
      assert.include(yield* run(`group recover acme --from ${old} --again --yes`), `continues from a copy of ${old}`)
    }).pipe(quickly)
  )

  it.effect("the old replicas have no say if the next recovery fails", () =>
    Effect.gen(function* () {
      const { holdFounding, old, powerOff, powerOn, run, says } = yield* recovered
      yield* powerOff("n2", "n3")
      const founding = holdFounding("n1")
      const recovery = yield* Effect.forkChild(run("group recover acme --from n1 --yes", "n1"))
      yield* Effect.sleep("8 seconds")
      founding.reject(new Error("no room"))
      assert.match(yield* Fiber.join(recovery), /the recovery has failed/)
      assert.notInclude(yield* run("group recover acme", "n1"), old)
      yield* powerOn("n2", "n3")
      yield* says("group show acme", isWhole)
    }).pipe(quickly)
  )

  it.effect("the old replicas get no clients, even while only the list knows of the recovery", () =>
    Effect.gen(function* () {
      const fleet = yield* emptyPlatform("voter", [...three, "n4"], { n1: [] })
      const { powerOff, powerOn, replicas, run, says } = fleet
      yield* run("group create acme")
      const old = [...replicas]
      yield* powerOff("n2", "n3")
      yield* says("group recover acme --from n4 --yes", /continues from/, "n1")
      const recoveredAt = urls(yield* run("group endpoints acme", "n1"))
      yield* Effect.sleep("1 second")
      yield* powerOff("n4", "n1")
      yield* powerOn(...three)
      yield* waitFor(() => old.every(({ isRunning }) => !isRunning))
      assert.isEmpty(urls(yield* run("group endpoints acme")))
      yield* says("group recover acme", /from before the last recovery[^]*--from n\d\.\w+$/)
      yield* powerOn("n4")
      yield* says("group show acme", isWhole)
      assert.includeMembers(urls(yield* run("group endpoints acme")), recoveredAt)
    }).pipe(quickly)
  )
})

describe("a restore that is under way", () => {
  const restoring = Effect.gen(function* () {
    const fleet = yield* emptyPlatform("voter", three)
    writeFileSync(`${fleet.stateFolder}/acme.db`, "backup")
    const restore = `group create acme --detach --from ${fleet.stateFolder}/acme.db`
    const founding = fleet.holdFounding("n2")
    const first = yield* Effect.forkChild(fleet.run(restore, "n2"))
    while (!founding.hasBegun) yield* Effect.sleep("10 millis")
    return { ...fleet, restore, finish: Effect.andThen(Effect.sync(founding.resolve), Fiber.join(first)) }
  })

  it.effect("is not given up for a second one at another agent", () =>
    Effect.gen(function* () {
      const { finish, restore, run } = yield* restoring
      assert.match(yield* run(restore, "n3"), /exists, so nothing was restored/)
      assert.match(yield* finish, /^0: /)
    }).pipe(quickly)
  )

  it.effect("fails if its group is deleted meanwhile", () =>
    Effect.gen(function* () {
      const { finish, has, run } = yield* restoring
      yield* run("group delete acme --yes")
      assert.match(yield* finish, /^5: nothing was restored: group acme has been deleted/)
      yield* has(0)
    }).pipe(quickly)
  )
})

it.effect("a decommissioned node that returns does not bring a deleted group back", () =>
  Effect.gen(function* () {
    const { has, powerOff, powerOn, run, says } = yield* emptyPlatform("voter", [...three, "n4"], { n4: [] })
    yield* run("group create acme")
    yield* powerOff("n3")
    yield* run("group delete acme --yes")
    yield* says("decommission n3 --dead --allow-fewer --accept-unchecked", /n3 is decommissioned/)
    yield* until(run("status"), (said) => !said.includes("deletion"))
    yield* powerOn("n3")
    yield* says("status", /the registry omits group acme/)
    yield* until(run("group endpoints acme", "n3"), (said) => urls(said).length === 0)
    assert.match(yield* run("recommission n3"), /^0: /)
    yield* Effect.sleep("10 seconds")
    assert.match(yield* run("group show acme"), /there is no group acme/)
    yield* run("group delete acme --yes")
    yield* has(0)
  }).pipe(quickly)
)

it.effect("a node obeys no deletion of a deposed coordinator", () =>
  Effect.gen(function* () {
    const { calls, has, replicas } = yield* withAcme("voter")
    const deleted = { deleted: [replicas[0].spec.id], abandoned: [] }
    yield* reportCall.call(calls(), "n3", { token: 2 ** 52 })
    yield* reportCall.call(calls(), "n3", { token: 2 ** 52 - 1, deleted })
    yield* Effect.sleep("2 seconds")
    assert.lengthOf(replicas, 3)
    yield* reportCall.call(calls(), "n3", { token: 2 ** 52, deleted })
    yield* has(2)
  }).pipe(quickly)
)

it.effect("a group returns to the list although all agents have lost their state", () =>
  Effect.gen(function* () {
    const { run, says, start, state, stateFolder, stop } = yield* withAcme("voter")
    const before = yield* run("group endpoints acme")
    const steps = state.log.length
    yield* Effect.forEach(three, stop)
    rmSync(`${stateFolder}/test`, { recursive: true })
    yield* start(...three)
    yield* says("group show acme", isWhole)
    yield* until(run("group endpoints acme"), (said) => said === before)
    assert.lengthOf(state.log, steps)
  }).pipe(quickly)
)

it.effect("a list from the time of a failed founding does not begin a ready group again", () =>
  Effect.gen(function* () {
    const { powerOff, run, says, start, state, stateFolder, stop } = yield* emptyPlatform("voter", three)
    for (const node of three) state.faults[node] = { found: () => Promise.reject(new Error("bad flag")) }
    yield* run("group create acme")
    const notes = `${stateFolder}/test/n1/notes`
    const copy = `${stateFolder}/copy`
    cpSync(notes, copy, { recursive: true })
    state.faults = {}
    yield* run("group create acme")
    const steps = state.log.length
    yield* stop("n1")
    yield* powerOff("n2", "n3")
    cpSync(copy, notes, { recursive: true })
    yield* start("n1", "n4", "n5")
    yield* says("group show acme --json", /"state": ?"ready"/, "n1")
    assert.lengthOf(state.log, steps)
  }).pipe(quickly)
)
