/** Failed disks, hung replicas and versions that do not fit, with whole agents on virtual time. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { quickly, three, until } from "./fleet.ts"
import { emptyPlatform, withAcme } from "./listedFleet.ts"

/** The group runs on n1 to n3, and n4 is a spare. */
const withSpare = Effect.fnUntraced(function* (faultsOfSpare = {}) {
  const fleet = yield* withAcme("learner")
  const process = { id: "1", isBusy: false, isSuspended: false }
  for (const one of fleet.replicas) Object.assign(one, { process, version: "9.1.0" })
  fleet.state.faults.n4 = faultsOfSpare
  yield* fleet.start("n4")
  yield* fleet.says("status", /1 group on 4 nodes; nothing is moving/)
  yield* Effect.sleep("5 seconds")
  fleet.state.log.length = 0
  const on = (node) => fleet.replicas.find((one) => one.node === node)
  const staysCalm = Effect.map(Effect.sleep("50 seconds"), () => assert.deepStrictEqual(fleet.steps(), []))
  return { ...fleet, on, staysCalm }
})

const running = (version, joins) => ({ programs: async () => [{ profile: "default", version, joins }] })

it.effect("a voter on a failed disk stays while it serves, and is then rebuilt without its host", () =>
  Effect.gen(function* () {
    const { on, reaches, request, state, staysCalm } = yield* withSpare()
    state.faults.n3 = { disk: () => Promise.reject(new Error("I/O error")) }
    yield* staysCalm
    Object.assign(on("n3"), { isRunning: false, isBroken: true, spec: { ...on("n3").spec, isRebuilt: true } })
    yield* reaches({ acme: "n1 n2 n4 (n3)" })
    assert.isUndefined(on("n4").spec.isRebuilt)
    yield* until(request("/v1/replicas"), ({ groups }) => groups[0].state === "ok")
    state.faults.n3 = {}
    yield* reaches({ acme: "n1 n2 n4" })
  }).pipe(quickly)
)

it.effect("a hung voter is restarted, but not while it is busy, during a pause, or without a leader", () =>
  Effect.gen(function* () {
    const { on, run, staysCalm, steps } = yield* withSpare()
    const { process } = on("n3")
    Object.assign(on("n3"), { hangs: true, process: { ...process, isBusy: true } })
    yield* staysCalm
    yield* run("pause")
    on("n3").process = process
    yield* staysCalm
    on("n2").hangs = true
    yield* run("resume")
    yield* staysCalm
    on("n2").hangs = false
    yield* until(Effect.sync(steps), ({ length }) => length > 0)
    assert.deepStrictEqual(steps(), ["acme: restart n3'"])
  }).pipe(quickly)
)

it.effect("a restarted voter gets time to open its data, and is rebuilt if it hangs again", () =>
  Effect.gen(function* () {
    const { on, reaches, says, state, staysCalm, steps } = yield* withSpare()
    Object.assign(on("n3"), { hangs: true, keepsHanging: true })
    yield* says("events", /restarted n3\S+ which did not respond/, "n1")
    state.log.length = 0
    yield* staysCalm
    on("n3").process.isSuspended = true
    yield* reaches({ acme: "n1 n2 n4" })
    assert.notInclude(steps(), "acme: restart n3'")
  }).pipe(quickly)
)

it.effect("a node gets a replica only once its version can join the group's oldest member", () =>
  Effect.gen(function* () {
    const { on, reaches, run, says, staysCalm } = yield* withSpare(running("10.2.7", { from: "10" }))
    yield* says("status", /the program on n4 cannot run acme: version 10.2.7[^]*install\s+9\.1/)
    for (const node of ["n1", "n3"]) on(node).version = "10.2.7"
    Object.assign(on("n3"), { isRunning: false, isBroken: true })
    assert.match(yield* run("drain n3"), /n3/)
    yield* says("why replicas acme", /n4 is passed over: version 10.2.7 cannot join/)
    yield* staysCalm
    on("n2").version = "10.0.0"
    yield* reaches({ acme: "n1 n2 n4" })
  }).pipe(quickly)
)

it.effect("a new group begins on a node whose version enough others can join", () =>
  Effect.gen(function* () {
    const { run, state, steps } = yield* emptyPlatform("learner", three)
    state.faults.n1 = state.faults.n2 = running("3.6.0", { from: "3.5", before: "3.7" })
    state.faults.n3 = running("3.4.0", { from: "3.3", before: "3.5" })
    yield* Effect.sleep("5 seconds")
    assert.match(yield* run("group create acme"), /fewer than 3 nodes have versions that can run together/)
    state.faults.n3 = running("3.5.0", { from: "3.4", before: "3.6" })
    yield* Effect.sleep("5 seconds")
    assert.match(yield* run("group create acme"), /acme is whole/)
    assert.strictEqual(steps()[0], "acme: prepare n3'")
  }).pipe(quickly)
)
