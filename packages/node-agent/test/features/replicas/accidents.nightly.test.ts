/** Replicas that are emptied, recovered or created again, and nodes that lose their state: whole agents on virtual time. */
import { Unauthorized } from "@coterie/election"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { makeFleet, oneGroup, quickly, three, until } from "./fleet.ts"

it.effect("an emptied member gets no clients, is replaced, and keeps its data until it is discarded", () =>
  Effect.gen(function* () {
    const { request, run, says, splitOff, steps } = yield* oneGroup("voter", { replaceAfter: "3s" })
    splitOff("t1", ["n2"])
    const probe = yield* request("/leader?group=t1", { at: "n2" })
    assert.deepInclude(probe, { status: 503, leader: "n3", leaderUrl: "http://n3.t1:1" })

    yield* says("status", /n2 lists only the voter n2, but the group has the voters n1, n2 and n3/)
    yield* says("why replicas t1", /coterie group recover t1 --from n2; otherwise run coterie group discard t1 n2/)
    yield* says("events", /t1: n2 -> n4 is done/, "n1")
    yield* says("replicas", /t1 +ok .*n2 \(stray, kept\)/)
    assert.notMatch(steps().join(), /(stop|destroy) n2(,|$)/)

    assert.match(yield* run("group discard t1 n2"), /^2: .*add --yes/)
    assert.match(yield* run("group discard t1 n2 --yes"), /^0: the data of n2 on n2 is deleted/)
    yield* until(Effect.sync(steps), (all) => all.includes("t1: destroy n2"))
  }).pipe(quickly)
)

it.effect("a leader that no report shows is named only on the word of a voter that may serve", () =>
  Effect.gen(function* () {
    const { request, says, splitOff, state } = yield* oneGroup("voter", { mode: "advise" })
    state.faults.n3 = state.faults.n4 = { list: async () => [] }
    yield* Effect.sleep("5 seconds")
    const probe = request("/leader?group=t1", { at: "n2" })
    assert.deepInclude(yield* probe, { leader: "n3" })
    splitOff("t1", ["n4", "n2"])
    yield* says("status", /n2 lists the voters n2 and n4/)
    yield* Effect.sleep("2 seconds")
    assert.notStrictEqual((yield* probe).leader, "n4")
  }).pipe(quickly)
)

it.effect("a group that refuses the agents gets no advice to recover, however the refusal is worded", () =>
  Effect.gen(function* () {
    const { replicas, says, state } = yield* oneGroup("voter")
    state.readFailure = Object.defineProperty(new Unauthorized({ detail: "" }), "message", {
      value: "no entry"
    })
    for (const replica of replicas) replica.isRunning = replica.node === "n3"
    yield* says("why replicas t1", /refuses the agents' credentials[^]*n3 cannot read it: no entry/)
  }).pipe(quickly)
)

it.effect.each(["lists the other voters", "is stopped"])(
  "a cluster of one does not become the group while a real member %s",
  (state) =>
    Effect.gen(function* () {
      const { create, replicas, says, splitOff, start, steps } = yield* makeFleet("voter")
      create("t1", three)
      splitOff("t1", ["n2"])()
      replicas[0].isRunning = state !== "is stopped"
      replicas[2].isRunning = false
      yield* start("n1", "n2", "n4")
      yield* says("why replicas t1", /n1 (lists the voters n1, n2 and n3|may belong to a larger cluster)/)
      yield* Effect.sleep("10 seconds")
      assert.deepStrictEqual(steps(), [])
    }).pipe(quickly)
)

it.effect("a survivor becomes the group only by recover, and the lost replicas are stopped and kept", () =>
  Effect.gen(function* () {
    const fleet = yield* oneGroup("learner", { replaceAfter: "3s" })
    const { cutOff, reaches, reconnect, request, run, says, splitOff, start, state, steps } = fleet
    for (const node of ["n2", "n3"]) cutOff(node)
    state.down.add("n2").add("n3")
    assert.match(yield* run("group recover t1 --from n1 --yes", "n1"), /^5: .*first recover it with the engine's/)
    assert.match(yield* run("group discard t1 n3 --yes", "n1"), /^5: group t1 cannot be read/)
    splitOff("t1", ["n1"])()
    yield* says("status", /coterie group recover t1 --from n1/, "n1")
    assert.deepStrictEqual(steps(), [])

    const { id } = (yield* request("/v1/replicas")).groups[0]
    assert.match(yield* run("group recover t1 --from n1 --yes", "n1"), /^0: [^]*every write that only n2 and n3 have/)
    const retry = yield* request("/v1/groups/t1/recover", { body: { from: "n1", id } })
    assert.strictEqual(retry.status, 409)
    yield* start("n5")
    yield* reaches({ t1: "n1 n4 n5 (n3) (n2)" })

    state.down.clear()
    reconnect()
    yield* until(Effect.sync(steps), (all) => all.includes("t1: stop n2") && all.includes("t1: stop n3"))
    yield* says("status", /a stopped replica of group t1 keeps its data/, "n1")
    assert.match(yield* run("drain n2 --wait", "n1"), /coterie group discard t1 n2/)
    assert.notMatch(steps().join(), /destroy/)
  }).pipe(quickly)
)

it.effect("a group that is created again does not delete the old one, whose nodes return one by one", () =>
  Effect.gen(function* () {
    const { create, request, says, splitOff, start, state, steps, stop } = yield* makeFleet("learner")
    create("t1", ["n3", "n4", "n5"])
    yield* start(...three, "n4", "n5")
    yield* until(
      request("/v1/replicas"),
      ({ groups }) => groups?.[0].id !== undefined && groups[0].replicas.length === 3
    )
    yield* Effect.sleep("3 seconds")
    yield* Effect.forEach([...three, "n4", "n5"], stop, { concurrency: 5 })
    for (const node of ["n3", "n4", "n5"]) state.down.add(node)
    splitOff("t1", ["n1", "n2", "n6"])()
    yield* start("n1", "n2", "n6")
    yield* says("replicas", /t1 +ok/)
    for (const node of ["n3", "n4", "n5"]) {
      state.down.delete(node)
      yield* start(node)
      yield* says("why replicas t1", new RegExp(`${node} belongs to an earlier group of this name`))
    }
    yield* until(request("/leader?group=t1", { at: "n3" }), ({ leader }) => leader === "n1")
    assert.deepStrictEqual(steps(), [])
  }).pipe(quickly)
)

it.effect("a replica that has seen a later term keeps its data after the new cluster reaches that term", () =>
  Effect.gen(function* () {
    const fleet = yield* oneGroup("learner", { replaceAfter: "1h" })
    const { cutOff, reconnect, replicas, says, splitOff, state, steps } = fleet
    const restart = Effect.fnUntraced(function* (leader: { isRunning: boolean }) {
      for (const isRunning of [false, true]) {
        leader.isRunning = isRunning
        yield* Effect.sleep("6 seconds")
      }
    })
    yield* restart(replicas[0])
    cutOff("n3")
    state.down.add("n3")
    yield* says("replicas", /n3 +dead/)
    splitOff("t1", ["n1", "n2", "n4"])()
    yield* says("why replicas t1", /voters on n1, n2 and n4/)
    yield* Effect.sleep("6 seconds")
    state.down.clear()
    reconnect()
    yield* says("why replicas t1", /n3 has followed a leader in term 2/)
    yield* restart(replicas[1])
    yield* says("why replicas t1", /n3 is no member, but nothing shows/)
    assert.deepStrictEqual(steps(), [])
  }).pipe(quickly)
)

it.effect("a host can delete a group, and create it again on other nodes", () =>
  Effect.gen(function* () {
    const { create, reaches, replicas, says, start, state } = yield* oneGroup("learner")
    state.wanted.clear()
    replicas.length = 0
    yield* start("n5")
    yield* says("status", /0 groups on 5 nodes/)
    create("t1", ["n3", "n4", "n5"])
    state.wanted.set("t1", 4)
    yield* reaches({ t1: "n1 n3 n4 n5" })
  }).pipe(quickly)
)

it.effect("a member that has lost its ledger adopts the record, and can be drained", () =>
  Effect.gen(function* () {
    const { layout, loseLedger, run, start, stop } = yield* oneGroup("learner")
    yield* stop("n3")
    loseLedger("n3")
    yield* start("n3")
    assert.match(yield* run("drain n3 --wait"), /^0: /)
    assert.deepStrictEqual(layout(), { t1: "n1 n2 n4" })
  }).pipe(quickly)
)

it.effect("a replica that is no member keeps its data if nothing proves its removal", () =>
  Effect.gen(function* () {
    const { replicas, says, steps } = yield* oneGroup("learner")
    replicas.push({
      group: "t1",
      name: "n4",
      node: "n4",
      url: "http://n4:1",
      peerAddress: "n4:2",
      isRunning: false
    })
    yield* says("status", /n4 is no member, but nothing shows that this group has removed it/)
    yield* Effect.sleep("5 seconds")
    assert.deepStrictEqual(steps(), [])
  }).pipe(quickly)
)

it.effect("discard rebuilds a leader on its own node, but not while the other voters are no sound majority", () =>
  Effect.gen(function* () {
    const { create, layout, run, says, start, state, steps } = yield* makeFleet("learner")
    create("t1", ["n3", "n1", "n2"])
    state.damaged = ["n1"]
    yield* start(...three)
    yield* says("status", /1 group on 3 nodes/)
    assert.match(yield* run("group discard t1 n3 --yes"), /^5: only 1 of the 3 voters of group t1 would be sound/)
    state.damaged = []
    assert.match(yield* run("group discard t1 n3 --yes"), /^0: the voter n3 leaves/)
    yield* until(Effect.sync(steps), (all) => all.includes("t1: destroy n3"))
    assert.deepStrictEqual(steps().slice(0, 3), ["t1: prepare n3'", "t1: TransferLeadership n1", "t1: Remove n3"])
    assert.deepStrictEqual(layout(), { t1: "n1 n2 n3" })
  }).pipe(quickly)
)

it.effect("a damaged learner gets no vote, and another node takes the replica", () =>
  Effect.gen(function* () {
    const { create, reaches, run, says, start, state, steps } = yield* makeFleet("learner")
    create("t1", three)
    state.damaged = ["n4"]
    yield* start(...three, "n4")
    yield* says("status", /1 group on 4 nodes/)
    yield* run("drain n3")
    yield* says("status", /n4 gets no replicas for now: n4\.\w+ is damaged/)
    yield* start("n5")
    yield* reaches({ t1: "n1 n2 n5" })
    assert.notInclude(steps(), "t1: Promote n4'")
  }).pipe(quickly)
)

it.effect("no replica starts at an address that another group still lists", () =>
  Effect.gen(function* () {
    const { create, replicas, says, start, state, steps } = yield* makeFleet("voter", { replaceAfter: "1h" })
    create("lost", ["n1", "n2", "n4"])
    replicas.pop()
    create("t1", three)
    state.wanted.set("t1", 4)
    state.faults.n4 = {
      list: async () =>
        replicas.filter(({ node }) => node === "n4").map((one) => Object.assign(one, { peerAddress: "n4.lost:2" }))
    }
    yield* start(...three, "n4")
    yield* says("status", /prepare\(\) returned an address that group lost still lists/)
    assert.notMatch(steps().join(), /start/)
  }).pipe(quickly)
)

it.effect(
  "a survivor whose agent has seen the old voters waits for recover, although no running agent knows the id",
  () =>
    Effect.gen(function* () {
      const { create, says, splitOff, start, state, steps } = yield* makeFleet("learner")
      create("t1", ["n2", "n3", "n4"])
      state.down.add("n3").add("n4")
      yield* start("n1", "n2", "n5")
      yield* says("why replicas t1", /n2 responds/)
      splitOff("t1", ["n2"])()
      yield* says("status", /it has been in a larger cluster[^]*coterie group recover t1 --from n2/)
      assert.deepStrictEqual(steps(), [])
    }).pipe(quickly)
)
