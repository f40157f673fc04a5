/** Which port a group gets, and which nodes listen there. */
import { freePorts } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { makeFleet, quickly, three, until } from "./fleet.ts"
import { imageOf } from "./listedFleet.ts"
import { forwarderOf } from "./memoryServices.ts"

const four = [...three, "n4"]

const platform = Effect.fnUntraced(function* (nodes: string[], upgraded = nodes, settings = {}) {
  const fleet = yield* makeFleet("learner", settings, true)
  const forwarders = Object.fromEntries(upgraded.map((node) => [node, forwarderOf(node, fleet)]))
  Object.assign(fleet.state, { profiles: {}, forwarders })
  yield* fleet.start(...nodes)
  yield* fleet.says("status", new RegExp(`on ${nodes.length} nodes`))
  const listening = (port) => four.filter((id) => forwarders[id]?.ports.some((one) => one.port === port && one.isOpen))
  const listens = (port, expected) =>
    until(
      Effect.sync(() => listening(port).join()),
      (now) => now === expected.join()
    )
  return { ...fleet, forwarders, listens }
})

it.effect("the port follows the voters, closes before a removal, and survives a recovery", () =>
  Effect.gen(function* () {
    const fleet = yield* platform(three, four)
    const { listens, replicas, run, state } = fleet
    assert.match(yield* run("group create acme"), /\nhttp:..n1:30003,http:..n2:30003,http:..n3:30003$/)
    yield* fleet.start("n4")
    yield* run("drain n3")
    yield* listens(30_003, ["n1", "n2", "n4"])
    yield* until(
      Effect.sync(() => state.log.join("\n")),
      (log) => /close n3[^]*remove.* n3/i.test(log)
    )

    for (const replica of replicas) replica.isRunning = replica.node === "n1"
    yield* fleet.says("group recover acme --from n1 --yes", /^0/)
    yield* fleet.says("group show acme", /3 of 3[^]*port: 30003/)
    yield* listens(30_003, ["n1", "n2", "n4"])
    yield* fleet.stop("n1")
    yield* Effect.sleep("20 seconds")
    yield* listens(30_003, ["n1", "n2", "n4"])
    assert.strictEqual(yield* run("group address acme"), `0: ${four.map((id) => `http://${id}:30003`).join()}`)
  }).pipe(quickly)
)

it.effect("an image from when a recovered replica was the only voter gets no clients, even without a coordinator", () =>
  Effect.gen(function* () {
    const fleet = yield* platform(three)
    const { forwarders, listens, replicas, request, run, says, start, state, stop } = fleet
    yield* run("group create acme")
    for (const replica of replicas) replica.isRunning = replica.node === "n3"
    state.isCopying = true
    yield* says("group recover acme --from n3 --yes", /^0/)
    yield* listens(30_003, ["n3"])
    const restore = imageOf(`${fleet.stateFolder}/test/n3`)
    state.isCopying = false
    yield* listens(30_003, three)
    yield* Effect.forEach(["n1", "n3"], stop)
    restore()
    const { name } = replicas.findLast(({ node }) => node === "n3")
    fleet.splitOff("acme", [name])
    forwarders.n3.ports = []
    yield* start("n3")
    yield* Effect.sleep("5 seconds")
    assert.isEmpty(forwarders.n3.ports)
    assert.notInclude(yield* run("group endpoints acme"), "n3")
    assert.deepInclude(yield* request("/leader?group=acme", { at: "n3" }), { isLeader: false })
    yield* start("n1")
    yield* says("status", new RegExp(`${name} lists only the voter`))
  }).pipe(quickly)
)

it.effect("no two groups get the same port, and a freed one is used last", () =>
  Effect.gen(function* () {
    const { forwarders, listens, run } = yield* platform(three)
    yield* Effect.forEach(["a", "b", "c"], (name) => run(`group create ${name}`), { concurrency: 3 })
    const ports = (yield* run("group list")).match(/3000\d/g)
    assert.sameMembers(ports, ["30001", "30002", "30003"])
    assert.deepStrictEqual(forwarders.n3.reserved, [30_001, 30_002, 30_003])
    for (const [line, refusal] of Object.entries({
      [`create d --port ${ports[0]}`]: "belongs to group a",
      [`set a --port ${ports[1]}`]: "belongs to group b",
      "create a --port 40000": "exists, but not at port 40000",
      "create d --port 443": "from 1024 to 65535, not 443",
      "set a --port 65536": "from 1024 to 65535",
      "set a": "give --replicas or --port"
    }))
      assert.include(yield* run(`group ${line}`), refusal)
    yield* run("group delete a --yes")
    yield* listens(Number(ports[0]), [])
    assert.include(yield* run("group create d"), ":30000")
    assert.include(yield* run("group create e"), `:${ports[0]}`)
    assert.match(yield* run("group create f"), /^0[^]*group endpoints f/)
    assert.include(yield* run("group address f"), "has no port: coterie group set f --port")
  }).pipe(quickly)
)

it.effect("a port that is in use is a problem, and its successor outlasts the registry", () =>
  Effect.gen(function* () {
    const { forwarders, listens, loseList, run, says, start, stop } = yield* platform(three)
    forwarders.n3.inUse.push(40_000)
    assert.include(yield* run("group create acme --port 40000"), "2 of its 3 voters can be reached")
    yield* says("status", /! .*port 40000 on n3: the port is in use/)
    assert.include(yield* run("group set acme --port 40001"), "n3:40001")
    yield* listens(40_000, [])
    yield* says("status", /^(?![^]*in use)/)
    yield* stop("n1")
    loseList("n1")
    yield* start("n1")
    yield* says("group list", /acme +40001 +3\/3/)
  }).pipe(quickly)
)

it.effect("an existing group gets a port once the last agent can serve ports", () =>
  Effect.gen(function* () {
    const fleet = yield* platform(three, ["n1", "n2"])
    assert.match(yield* fleet.run("group create acme --port 40000"), /needs an agent with replicas.host on n3/)
    yield* fleet.run("group create acme")
    yield* Effect.sleep("10 seconds")
    assert.include(yield* fleet.run("group address acme"), "has no port")
    yield* fleet.stop("n3")
    fleet.forwarders.n3 = forwarderOf("n3", fleet)
    yield* fleet.start("n3")
    yield* fleet.listens(30_003, three)
  }).pipe(quickly)
)

it.effect("the port of a hung voter is closed until it responds, but only while a majority serves", () =>
  Effect.gen(function* () {
    const { listens, replicas, run, state } = yield* platform(three)
    yield* run("group create acme")
    const [second, third] = ["n2", "n3"].map((id) => replicas.find(({ node }) => node === id))
    second.hangs = third.hangs = true
    yield* Effect.sleep("15 seconds")
    // n1 responds but has no quorum, so its port may close as that of an isolated replica.
    assert.notMatch(state.log.join(), /close n[23]/)
    second.hangs = false
    yield* listens(30_003, ["n1", "n2"])
    third.hangs = false
    yield* Effect.timeout(listens(30_003, three), "5 seconds")
  }).pipe(quickly)
)

it.effect("a group gets neither an agent's port, nor one at which an unreachable node may serve another group", () =>
  Effect.gen(function* () {
    const { run, says, startAs, stop } = yield* platform(three)
    for (const name of ["a", "b"]) yield* run(`group create ${name}`)
    yield* run("pause")
    yield* stop("n3")
    yield* run("group set a --port 40000 --detach")
    assert.include(yield* run("group set b --port 30003 --detach"), "n3 does not respond, and may still serve group a")
    const [port] = yield* Effect.promise(() => freePorts(1))
    yield* startAs("n3", {}, [], { api: { ops: `127.0.0.1:${port}` } })
    yield* says("group set b --port 30003", /^0/)
    assert.include(yield* run(`group set b --port ${port}`), "belongs to the agent on n3")
  }).pipe(quickly)
)

it.effect("an agent says which machine its list lacks", () =>
  Effect.gen(function* () {
    const { run, says, stop } = yield* platform(three)
    yield* run("group create acme --detach", "n1")
    yield* says("group address acme", /n3:30003/, "n1")
    yield* stop("n3")
    yield* says("group address acme", /the list lacks n3, which is down/)
  }).pipe(quickly)
)

it.effect("at rest, the ports cost a node one report for each poll", () =>
  Effect.gen(function* () {
    const { run, state } = yield* platform(three)
    yield* run("group create acme")
    let reports = 0
    Object.defineProperty(state.profiles, "n3", { get: () => void reports++ })
    yield* Effect.sleep("20 seconds")
    // Ten more are for the coordinator.
    assert.closeTo(reports, 20, 10)
  }).pipe(quickly)
)

it.effect("a deleted group's port stays taken while an unreachable node may serve it", () =>
  Effect.gen(function* () {
    const { run, says, start, stop } = yield* platform(three, four)
    yield* run("group create a --port 40000")
    yield* start("n4")
    yield* stop("n3")
    yield* says("group delete a --yes", /^0/)
    yield* says("group create a --port 40000 --detach", /the deleted group a, until n3 returns/)
    yield* start("n3")
    yield* says("group create a --port 40000 --detach", /^0/)
  }).pipe(quickly)
)

it.effect("sets steady ports seldom, unless the host cannot tell, and reopens a lost port at once", () =>
  Effect.gen(function* () {
    const { forwarders, listens, run } = yield* platform(three, three, { interval: "10s" })
    const { n1, n2 } = forwarders
    yield* run("group create acme")
    yield* listens(30_003, three)
    yield* Effect.sleep("15 seconds")
    n1.calls = 0
    Object.assign(n2, { calls: 0, isSteady: undefined })
    yield* Effect.sleep("30 seconds")
    assert.isBelow(n1.calls, n2.calls / 2)
    n1.ports = []
    const before = n2.calls
    yield* until(
      Effect.sync(() => n2.calls),
      (calls) => calls > before + 3
    )
    assert.isTrue(n1.ports[0]?.isOpen)
  }).pipe(quickly)
)
