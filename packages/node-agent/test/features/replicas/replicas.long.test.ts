/** Whole agents that move replicas, on virtual time. */
import { assert, it } from "@effect/vitest"
import { Effect, Logger, References } from "effect"

import { locality } from "../../../src/features/locality/feature.ts"
import { hostCall, reportCall, stepCall } from "../../../src/features/replicas/model/nodeCalls.ts"
import { makeFleet, oneGroup, quickly, three, until } from "./fleet.ts"

it.effect("a drain moves a leading replica through a learner, and ends when its data is deleted", () =>
  Effect.gen(function* () {
    const { layout, run, says, state, steps } = yield* oneGroup("learner")
    assert.match(yield* run("drain n3 --wait"), /^0: /)
    assert.deepStrictEqual(layout(), { t1: "n1 n2 n4" })
    assert.deepStrictEqual(steps(), [
      "t1: prepare n4'",
      "t1: Admit n4'",
      "t1: start learner n4'",
      "t1: Promote n4'",
      "t1: TransferLeadership n4'",
      "t1: Remove n3",
      "t1: stop n3",
      "t1: destroy n3"
    ])
    assert.match(yield* run("events", "n1"), /t1: n3 -> n4 began, because the node is drained[^]*t1: n3 -> n4 is done/)
    yield* says("history", /t1 +n4\.\w+ +n3 .*the old leader's replica is being removed/)
    yield* says("leader t1 --json", /"leaderNode": ?"n4",\s*"leaderUrl": ?"http:\/\/n4-\w+\.t1:1"/)

    yield* Effect.sleep("10 seconds")
    const { readings } = state
    yield* Effect.sleep("20 seconds")
    assert.strictEqual(state.readings, readings, "at rest, no group's members are read")
  }).pipe(quickly)
)

it.effect("a move goes on after a step has thrown in the coordinator", () => {
  let hasThrown = false
  const throwsOnce = Logger.make(({ message }) => {
    if (hasThrown || !String(message).includes("a step of a group's replicas")) return
    hasThrown = true
    throw new Error("a faulty logger")
  })
  return Effect.gen(function* () {
    const { layout, run } = yield* oneGroup("learner")
    assert.match(yield* run("drain n3"), /^0: /)
    yield* until(Effect.sync(layout), ({ t1 }) => t1 === "n1 n2 n4")
    assert.isTrue(hasThrown)
  }).pipe(
    Effect.provide(Logger.layer([throwsOnce])),
    Effect.provideService(References.MinimumLogLevel, "Info"),
    quickly
  )
})

it.effect("a drain's dry run names the replicas, and asks for a transfer only if the leader's replica stays", () =>
  Effect.gen(function* () {
    const { create, layout, run, says, startWith } = yield* makeFleet("learner")
    create("t1", ["n3", "n1", "n2"])
    yield* startWith([locality], ...three)
    yield* says("drain n3 --dry-run", /group t1 and 1 replica would stay[^]*--transfer/)
    yield* startWith([locality], "n4")
    yield* says("drain n3 --dry-run", /would move group t1 and 1 replica$/)
    assert.match(yield* run("drain n3 --wait"), /^0: /)
    assert.deepStrictEqual(layout(), { t1: "n1 n2 n4" })
  }).pipe(quickly)
)

it.effect("where the engine cannot promote, the learner joins again as a voter; decommission needs no flag", () =>
  Effect.gen(function* () {
    const { layout, run, steps } = yield* oneGroup("voter")
    assert.match(yield* run("decommission n2", "n1"), /^0: /)
    assert.deepStrictEqual(layout(), { t1: "n1 n3 n4" })
    assert.deepStrictEqual(steps().slice(0, 6), [
      "t1: prepare n4'",
      "t1: start learner n4'",
      "t1: stop n4'",
      "t1: Remove n4'",
      "t1: start voter n4'",
      "t1: Remove n2"
    ])
    assert.match(yield* run("decommission n3 --dry-run", "n1"), /too few other nodes can take them/)
  }).pipe(quickly)
)

it.effect("balancing waits for the CPU, and then makes the fewest moves", () =>
  Effect.gen(function* () {
    const { create, layout, place, run, says, start, state, steps } = yield* makeFleet("learner")
    for (const group of ["t1", "t2", "t3", "t4"]) create(group, three)
    state.cpu = 0.9
    yield* start(...three, "n4")
    yield* says("status", /3 moves planned; balancing is waiting: the CPU of .* is above 80%/)
    assert.match(yield* run("rebalance"), /t\d +n\d +n4 +balance +- +planned/)
    assert.deepStrictEqual(steps(), [])

    Object.assign(state, { cpu: 0.1, isCopying: true })
    yield* says("status", /(t\d: n\d -> n4 \(waiting for n4\.\w+ to catch up, [^)]+\); ){2}1 move planned/)
    state.isCopying = false
    yield* says("status", /nothing is moving/)
    yield* until(Effect.sync(layout), (now) => !Object.values(now).join().includes("("))
    assert.match(yield* run("replicas"), /(n\d +up +- +3 .*\n){4}/)
    assert.lengthOf(
      steps().filter((step) => step.includes("prepare")),
      3
    )

    const first = yield* place("t5")
    const again = yield* place("t5")
    const second = yield* place("t6")
    assert.deepStrictEqual(again, first)
    assert.strictEqual(new Set([...first, ...second].map(({ node }) => node)).size, 4)
    assert.match((yield* Effect.flip(place("t1"))).message, /group t1 exists/)
  }).pipe(quickly)
)

it.effect("a dead agent or a reboot replaces nothing; a dead node is replaced, and cleaned up when it returns", () =>
  Effect.gen(function* () {
    const { cutOff, reaches, reconnect, run, says, state, steps } = yield* oneGroup("learner")
    cutOff("n3")
    yield* says("replicas", /n3 +dead/)
    assert.notMatch(yield* run("groups --json"), /"leader":|leaderUrl/)
    yield* Effect.sleep("25 seconds")
    state.down.add("n3")
    yield* says("status", /group t1 has fewer working voters than wanted/)
    yield* Effect.sleep("12 seconds")
    state.down.clear()
    yield* Effect.sleep("15 seconds")
    assert.deepStrictEqual(steps(), [])

    state.cpu = 1
    state.down.add("n3")
    yield* reaches({ t1: "n1 n2 n4 (n3)" })
    assert.deepStrictEqual(steps().slice(0, 3), ["t1: prepare n4'", "t1: Remove n3", "t1: Admit n4'"])
    state.down.clear()
    reconnect()
    yield* reaches({ t1: "n1 n2 n4" })
  }).pipe(quickly)
)

it.effect("a voter is replaced although its node died before any of the running agents started", () =>
  Effect.gen(function* () {
    const { reaches, start, state, stop } = yield* oneGroup("learner")
    yield* Effect.sleep("3 seconds")
    yield* Effect.forEach([...three, "n4"], stop, { concurrency: 4 })
    state.down.add("n3")
    yield* start("n1", "n2", "n4")
    yield* reaches({ t1: "n1 n2 n4 (n3)" })
  }).pipe(quickly)
)

it.effect("decommission --dead does not wait for replaceAfter, and goes on during a pause", () =>
  Effect.gen(function* () {
    const { cutOff, layout, run, says, state } = yield* oneGroup("voter", { replaceAfter: "1h" })
    yield* run("pause --for 1h")
    cutOff("n3")
    state.down.add("n3")
    yield* says("replicas", /n3 +dead/)
    assert.match(yield* run("decommission n3 --dead"), /^0: /)
    assert.deepStrictEqual(layout(), { t1: "n1 n2 n4 (n3)" })
  }).pipe(quickly)
)

it.effect("a coordinator that restarts resumes the move, and keeps to the pause", () =>
  Effect.gen(function* () {
    const { create, reaches, run, says, start, state, steps, stop } = yield* oneGroup("learner")
    yield* run("pause --for 1h")
    create("t2", ["n1", "n2", "n4"])
    state.wanted.set("t2", 4)
    state.isCopying = true
    yield* run("drain n3")
    yield* says("why replicas t1", /t1: n3 -> n4 began .* its step: waiting for n4\.\w+ to catch up/)
    yield* stop("n1")
    state.isCopying = false
    yield* start("n1", "n5")
    yield* reaches({ t1: "n1 n2 n4", t2: "n1 n2 n4" })
    yield* says("why replicas t2", /t2: a new replica on n5 is planned[^]*paused/)
    assert.deepStrictEqual(
      steps().filter((step) => step.includes("prepare")),
      ["t1: prepare n4'"]
    )
    yield* run("resume")
    yield* reaches({ t1: "n1 n2 n4", t2: "n1 n2 n4 n5" })
    state.wanted.set("t2", 3)
    yield* says("why replicas t2", /t2 has its voters on n\d, n\d and n\d\n/)
  }).pipe(quickly)
)

it.effect("a move to a host that fails is cancelled, and another node takes the replica", () =>
  Effect.gen(function* () {
    const { reaches, run, says, start, state } = yield* oneGroup("learner")
    state.faults.n4 = { start: () => Promise.reject(new Error("no space left")) }
    yield* run("drain n3")
    yield* says("status", /n4 gets no replicas for now: start\(\) failed: no space left/)
    yield* start("n5")
    yield* reaches({ t1: "n1 n2 n5" })
    assert.match(yield* run("events", "n1"), /t1: n3 -> n4 is cancelled/)
  }).pipe(quickly)
)

it.effect("hosts that hang or return nonsense are reported, and nothing is changed", () =>
  Effect.gen(function* () {
    const { says, state, steps } = yield* oneGroup("learner")
    state.faults.n1 = { wanted: async () => [{ group: "t1", replicas: 0 }] }
    state.faults.n2 = { list: async () => [{ group: "t1" }] }
    state.faults.n3 = { list: () => new Promise(() => {}) }
    yield* says("status", /wanted\(\) must give 3 to 15 replicas, not 0 for t1/)
    yield* says("status", /n2 gets no replicas for now: list\(\) returned an invalid result/)
    yield* says("status", /n3 gets no replicas for now: list\(\) did not return within 2s/)
    state.faults = { n2: { list: async () => [] } }
    yield* says("status", /a host's list\(\) omits a running voter of group t1 \(t1: n2\)/)
    yield* Effect.sleep("15 seconds")
    assert.deepStrictEqual(steps(), [])
  }).pipe(quickly)
)

it.effect("by default the agents only advise, here to spread a group over the zones", () =>
  Effect.gen(function* () {
    const { create, run, says, startIn, steps } = yield* makeFleet("learner", { mode: "advise" })
    create("t1", three)
    yield* Effect.forEach(Object.entries({ n1: "a", n2: "a", n3: "b", n4: "c" }), ([id, zone]) => startIn(id, zone))
    yield* says("rebalance", /replicas.mode: act[^]*t1 +n[12] +n4 +zone/)
    assert.match(yield* run("drain n3 --wait"), /^[^0].*the agents only advise/)
    assert.deepStrictEqual(steps(), [])
  }).pipe(quickly)
)

it.effect("a node in its turn is neither emptied nor replaced, and the restart waits for a running move", () =>
  Effect.gen(function* () {
    const { cutOff, giveTurn, reaches, reconnect, run, says, state, steps } = yield* oneGroup("learner", {
      replaceAfter: "5s"
    })
    yield* Effect.gen(function* () {
      yield* Effect.asVoid(giveTurn("n3"))
      yield* says("replicas", /n3 +restarting/)
      cutOff("n3")
      state.down.add("n3")
      yield* Effect.sleep("25 seconds")
      yield* says("why replicas t1", /n3 has been unreachable .* coterie restart --cancel/)
      state.down.clear()
      reconnect()
      yield* says("why replicas t1", /3 respond/)
    }).pipe(Effect.scoped)
    assert.deepStrictEqual(steps(), [])

    state.isCopying = true
    yield* run("drain n2")
    yield* says("status", /waiting for n4\.\w+ to catch up/)
    const obstacle = yield* giveTurn("n1")
    assert.strictEqual(yield* obstacle, "a replica is moving (t1: n2 -> n4)")
    state.isCopying = false
    yield* reaches({ t1: "n1 n3 n4" })
    assert.isUndefined(yield* obstacle)
  }).pipe(quickly)
)

it.effect("a host that hands out a member's address is avoided, and that member's data is kept", () =>
  Effect.gen(function* () {
    const { replicas, run, says, state, steps } = yield* oneGroup("learner")
    state.faults.n4 = {
      list: async () =>
        replicas.filter(({ node }) => node === "n4").map((one) => Object.assign(one, { peerAddress: "n2.t1:2" }))
    }
    yield* run("drain n3")
    yield* says("status", /n4 gets no replicas for now: prepare\(\) returned the address of the member n2/)
    yield* Effect.sleep("5 seconds")
    assert.deepStrictEqual(steps(), ["t1: prepare n4'"])
  }).pipe(quickly)
)

it.effect("a surplus leader stays while the others are damaged, and a damaged voter is trimmed first", () =>
  Effect.gen(function* () {
    const { create, reaches, run, says, start, state, steps } = yield* makeFleet("learner")
    create("t1", ["n4", ...three])
    state.wanted.set("t1", 4)
    state.damaged = three
    yield* start(...three, "n4")
    yield* says("status", /1 group on 4 nodes/)
    yield* run("pause --for 1h")
    state.wanted.set("t1", 3)
    yield* says("status", /more voters than wanted/)
    yield* run("drain n4")
    yield* says("why replicas t1", /n1 is kept, because n2 is damaged: its data is damaged/)
    assert.deepStrictEqual(steps(), [])
    state.damaged = ["n2"]
    yield* until(Effect.sync(steps), (all) => all.length > 0)
    assert.strictEqual(steps()[0], "t1: Remove n2")
    state.damaged = []
    yield* reaches({ t1: "n1 n2 n3" })
  }).pipe(quickly)
)

it.effect("agents without keys advise, and accept no change from a peer", () =>
  Effect.gen(function* () {
    const { calls, create, says, start, steps } = yield* makeFleet("learner", { mode: "advise" }, false)
    create("t1", [...three, "n4"])
    yield* start(...three, "n4")
    yield* says("status", /1 group on 4 nodes/)
    const asked = { token: 1000, group: "t1" }
    const nodes = [...three, "n4"].map((id) => ({ id, state: "up", isDrained: false, hasTurn: false }))
    const none = { replicas: [], intents: [], admitted: [], dead: [], givenUp: [] }
    for (const call of [
      hostCall.call(calls(), "n3", { ...asked, order: { _tag: "Retire", name: "n3" }, command: [] }),
      stepCall.call(calls(), "n3", { ...asked, facts: { ...none, wanted: 3, nodes, drop: "n4" } })
    ])
      assert.match(yield* Effect.flip(call), /agents without keys do not accept commands/)
    assert.deepStrictEqual(steps(), [])

    yield* reportCall.call(calls(), "n3", { token: 1000 })
    const { report } = yield* reportCall.call(calls(), "n3", { token: 1 })
    assert.isUndefined(report.problem, "a peer has raised the fencing token")
  }).pipe(quickly)
)
