/** What ports, backups, handovers and repairs do about a replica that is not healthy. */
import { readFileSync, rmSync, writeFileSync } from "node:fs"

import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"

import { openRegistry } from "../../../../src/features/replicas/registry/Registry.ts"
import { AgentElection } from "../../../../src/runtime/election/AgentElection.ts"
import { makeFleet, quickly, three, until } from "../fleet.ts"
import { forwarderOf, storeOf } from "../memoryServices.ts"

const soon = (holds) => until(Effect.sync(holds), Boolean)

const platform = Effect.gen(function* () {
  const fleet = yield* makeFleet("learner")
  const clock = yield* Clock.Clock
  const each = (make) => Object.fromEntries(three.map((node) => [node, make(node, fleet, clock)]))
  const backups = each(storeOf)
  const forwarders = each(forwarderOf)
  Object.assign(fleet.state, { profiles: {}, damaged: [], backups, forwarders })
  yield* fleet.start(...three)
  yield* fleet.says("status", /on 3 nodes/)
  yield* fleet.run("group create acme")
  const open = () => three.filter((node) => forwarders[node].ports.some(({ isOpen }) => isOpen)).join(" ")
  const on = (node) => fleet.replicas.find((one) => one.node === node)
  return { ...fleet, backups, forwarders, on, open }
})

it.effect("a mark closes the port, outlasts its evidence and its node's copy, and can be cleared", () =>
  Effect.gen(function* () {
    const { backups, forwarders, on, open, run, says, start, state, stateFolder, stop } = yield* platform
    yield* run("pause")
    yield* soon(() => backups.n3.files.length > 0)
    backups.n3.draft = { unchecked: "no time" }
    yield* says("status", /a backup on n3 is unchecked/)
    const damaged = [{ group: "acme", name: on("n3").name, reason: "its disk was full" }]
    const faults = { n3: { diskFaults: async () => ({ isHung: false, timesFull: 0, damaged }) } }
    state.faults = faults
    const files = backups.n3.files.map(({ name }) => name)
    yield* soon(() => open() === "n1 n2")

    Object.assign(state, { findings: {}, faults: {} })
    yield* stop("n3")
    rmSync(`${stateFolder}/test/n3/marks.json`)
    forwarders.n3.ports = []
    yield* start("n3")
    yield* Effect.sleep("20 seconds")
    assert.strictEqual(open(), "n1 n2")
    assert.lengthOf(backups.n3.files, files.length)
    assert.deepStrictEqual(backups.n3.pruned.suspect, files.slice(-1))
    assert.match(yield* run("group backups acme"), /\nn3-.*suspect/)
    assert.notInclude(yield* run("group endpoints acme"), "n3")
    assert.match(yield* run("group show acme"), /agents are paused[^]*n3\S+ is damaged: its disk was full/)
    assert.match(yield* run("group recover acme"), /n3\S+ is damaged/)
    assert.match(yield* run("status"), /n3\S+ is damaged/)

    // The host keeps reporting what it has seen.
    state.faults = faults
    assert.include(yield* run("group clear-mark acme n2"), "no member of group acme on n2 is marked")
    assert.match(yield* run("group clear-mark acme n3"), /^0/)
    yield* soon(() => open() === "n1 n2 n3" && backups.n3.files.length > files.length)
    yield* Effect.sleep("5 seconds")
    assert.strictEqual(open(), "n1 n2 n3")
  }).pipe(quickly)
)

const differing = (members, witnesses) => ({
  code: "memory.differs",
  level: "problem",
  impairs: "copy",
  summary: "its rows differ",
  members: members.map(({ name }) => name),
  evidence: { kind: "differs", witnesses: witnesses.map(({ name }) => name) }
})

it.effect("a difference is a finding until all voters agree, and never starts a rebuild", () =>
  Effect.gen(function* () {
    const { backups, on, open, run, says, state, steps } = yield* platform
    state.log.length = 0
    state.faults.n3 = { diskFaults: async () => ({ isHung: false, timesFull: 1 }) }
    state.findings.acme = differing([on("n3")], [on("n1"), on("n2")])
    yield* says("status", /its rows differ.*replicas\.differs/)
    const { length } = backups.n3.files
    yield* says("status", /n3 takes no backups of acme/)
    assert.lengthOf(backups.n3.files, length)
    assert.strictEqual(open(), "n1 n2 n3")

    Object.assign(state, { findings: {}, unchecked: [{ what: "the rows", needs: "a pause" }] })
    yield* Effect.sleep("15 seconds")
    assert.include(yield* run("status"), "replicas.differs")
    state.unchecked = []
    yield* until(run("status"), (text) => !text.includes("replicas.differs"))
    assert.isEmpty(steps())
  }).pipe(quickly)
)

it.effect("a leader that differs from the other survivor is copied only once an operator has chosen it", () =>
  Effect.gen(function* () {
    const { on, request, run, says, start, state, steps, stop } = yield* platform
    const [leader, ...followers] = (yield* request("/v1/groups/acme/endpoints")).endpoints.map(({ node }) => node)
    // Any node may have founded the group. Only n1 votes among the agents, so it must stay up, and gets the commands.
    const [other, dead] = followers[1] === "n1" ? followers.toReversed() : followers
    state.down.add(dead)
    yield* stop(dead)
    state.findings.acme = differing([on(other)], [on(leader)])
    state.log.length = 0
    yield* start("n4")
    yield* says("why replicas acme", /because the leader \S+ differs from other voters/, "n1")
    assert.notInclude(steps().join(), "Promote")
    assert.match(yield* run(`group clear-mark acme ${leader}`, "n1"), /^0/)
    yield* soon(() => steps().join().includes("Promote n4"))
  }).pipe(quickly)
)

it.effect("a drain does not give up a voter that differs", () =>
  Effect.gen(function* () {
    const { layout, on, request, run, says, start, state } = yield* platform
    const [leader, other, odd] = (yield* request("/v1/groups/acme/endpoints")).endpoints.map(({ node }) => node)
    state.findings.acme = differing([on(odd)], [on(leader), on(other)])
    yield* says("status", /replicas\.differs/)
    yield* Effect.andThen(start("n4"), run(`drain ${odd}`))
    yield* says("why replicas acme", /differs from other voters; if its data is wrong/)
    assert.strictEqual(layout().acme, "n1 n2 n3")
  }).pipe(quickly)
)

it.effect("a backup that ends just after a disk was full appears only after a clean comparison", () =>
  Effect.gen(function* () {
    const { backups, on, says, state } = yield* platform
    let filesBefore
    let timesFull = 0
    state.faults.n3 = { diskFaults: async () => ({ isHung: false, timesFull }) }
    // The store reads its draft as it asks for the approval.
    const fillDisk = () => {
      filesBefore ??= backups.n3.files.length
      state.findings.acme = differing([on("n2")], [on("n1"), on("n3")])
      timesFull += 1
      return {}
    }
    Object.defineProperty(backups.n3, "draft", { get: fillDisk })
    yield* says("status", /n3.*no comparison has shown/)
    assert.lengthOf(backups.n3.files, filesBefore)
  }).pipe(quickly)
)

it.effect("a backup is refused as soon as the host reports damage, before the next poll marks its replica", () =>
  Effect.gen(function* () {
    const { backups, on, says, state } = yield* platform
    let filesBefore
    const damage = () => {
      filesBefore ??= backups.n3.files.length
      const damaged = [{ group: "acme", name: on("n3").name, reason: "its disk was full" }]
      state.faults.n3 = { diskFaults: async () => ({ isHung: false, timesFull: 0, damaged }) }
      return {}
    }
    Object.defineProperty(backups.n3, "draft", { get: damage })
    yield* says("status", /n3\S+ is damaged/)
    assert.lengthOf(backups.n3.files, filesBefore)
  }).pipe(quickly)
)

it.effect("a damaged voter keeps its seat while no node has room, so a dead one can still be replaced", () =>
  Effect.gen(function* () {
    const { layout, on, says, start, state, stop } = yield* platform
    const damaged = [{ group: "acme", name: on("n2").name, reason: "its disk was full" }]
    state.faults.n2 = { disk: async () => ({ totalBytes: 100e6, freeBytes: 7e6 }) }
    yield* says("replicas", /93%/)
    state.faults.n2.diskFaults = async () => ({ isHung: false, timesFull: 0, damaged })
    yield* says("status", /no node can take its successor/)
    state.down.add("n3")
    yield* Effect.andThen(stop("n3"), start("n4"))
    yield* soon(() => layout().acme.startsWith("n1 n2 n4"))
  }).pipe(quickly)
)

it.effect("a discarded voter that still runs helps to replace a dead one", () =>
  Effect.gen(function* () {
    const { layout, run, start, state, stop } = yield* platform
    state.faults.n2 = { disk: async () => ({ totalBytes: 100e6, freeBytes: 7e6 }) }
    yield* run("pause")
    assert.match(yield* run("group discard acme n2 --yes"), /^0/)
    state.down.add("n3")
    yield* Effect.andThen(stop("n3"), start("n4", "n5"))
    yield* until(run("resume"), (text) => text.startsWith("0"))
    yield* until(run("why replicas acme"), () => layout().acme.startsWith("n1 n4 n5"))
  }).pipe(quickly)
)

it.effect("a damaged leader hands over and is rebuilt on its own machine, but only once", () =>
  Effect.gen(function* () {
    const { backups, on, request, says, state, steps } = yield* platform
    const [{ name, node }] = (yield* request("/v1/groups/acme/endpoints")).endpoints
    state.log.length = 0
    backups[node].draft = { damage: "a page is broken" }
    yield* soon(() => state.log.length > 0)
    backups[node].draft = {}
    yield* soon(() => on(node).name !== name)
    assert.match(steps().join(), /TransferLeadership.*start learner.*destroy/)
    backups[node].draft = { damage: "a page is broken" }
    yield* says("status", /it was rebuilt less than a day ago/)
  }).pipe(quickly)
)

it.effect("without a quorum, the port closes, and the address stays listed", () =>
  Effect.gen(function* () {
    const { on, open, run, says } = yield* platform
    on("n2").isRunning = on("n3").isRunning = false
    yield* says("group show acme", /acme is unavailable[^]*n1\S+ is isolated/)
    yield* soon(() => open() === "")
    yield* Effect.sleep("20 seconds")
    assert.strictEqual(open(), "")
    assert.include(yield* run("group endpoints acme"), "n1")
    Object.assign(on("n2"), { isRunning: true, exits: { count: 3, last: "SIGKILL" } })
    yield* soon(() => open() === "n1 n2")
    yield* says("status", /is unstable.*SIGKILL/)
  }).pipe(quickly)
)

it.effect("a follower whose reads have failed for 30 s is isolated, and closes its port", () =>
  Effect.gen(function* () {
    const { on, open, request, run, says } = yield* platform
    const [, follower] = (yield* request("/v1/groups/acme/endpoints")).endpoints.map(({ node }) => node)
    // A shorter failure does not count towards a later one.
    for (const [failsReads, seconds] of [
      [true, 12],
      [false, 3],
      [true, 25]
    ]) {
      on(follower).failsReads = failsReads
      yield* Effect.sleep(`${seconds} seconds`)
      assert.strictEqual(open(), "n1 n2 n3")
    }
    assert.notInclude(yield* run("group show acme"), "isolated")
    yield* says("group show acme", new RegExp(`${follower}\\S+ is isolated: its reads hang.*coterie restart`))
    yield* soon(() => !open().includes(follower))
    assert.strictEqual(open(), three.filter((node) => node !== follower).join(" "))
    on(follower).failsReads = false
    yield* soon(() => open() === "n1 n2 n3")
  }).pipe(quickly)
)

it.effect("a backup that is dated in the future is listed last", () =>
  Effect.gen(function* () {
    const { backups, request } = yield* platform
    yield* soon(() => backups.n1.files.length > 0)
    backups.n1.files.push({ ...backups.n1.files[0], name: "future", takenAt: 9e12 })
    assert.include((yield* request("/v1/groups/acme/backups")).backups.at(-1), {
      name: "future",
      isMisdated: true
    })
  }).pipe(quickly)
)

it.effect("a node keeps the fields of a later release in its records", () =>
  Effect.gen(function* () {
    const { says, start, stateFolder, stop } = yield* platform
    const file = `${stateFolder}/test/n3/replicas.json`
    const read = () => JSON.parse(readFileSync(file, "utf8"))
    yield* stop("n3")
    const before = read()
    before.later = before.records[0].later = before.records[0].identity.later = 1
    writeFileSync(file, JSON.stringify(before))
    yield* start("n3")
    yield* says("group set acme --port 40000", /^0/)
    assert.nestedInclude(read(), {
      later: 1,
      "records[0].port": 40_000,
      "records[0].later": 1,
      "records[0].identity.later": 1
    })
  }).pipe(quickly)
)

const entry = (replicas) => ({ later: 1, group: { id: "x", replicas, profile: "default", later: 2 } })

const page = (replicas) => ({
  schema: "group-list/v1",
  later: 3,
  listings: [
    ["a", entry(replicas)],
    ["b", entry(3)]
  ]
})

it.effect(
  "the registry keeps the fields of a later release",
  () =>
    Effect.gen(function* () {
      let text = JSON.stringify(page(3))
      const open = Effect.succeed({ change: (next) => Effect.map(next(text), (after) => (text = after)) })
      const registry = yield* openRegistry(Array.from({ length: 16 }, () => ({ open })))
      yield* registry.change("a", ({ group }) => Effect.succeed({ group: { ...group, replicas: 5 } }))
      assert.deepStrictEqual(JSON.parse(text), page(5))
    }).pipe(Effect.provideService(AgentElection, {})) as Effect.Effect<void>
)

it.effect("a broken page that all copies share marks none of them", () =>
  Effect.gen(function* () {
    const { backups, open, says } = yield* platform
    for (const store of Object.values(backups))
      Object.assign(store, { files: [], draft: { damage: "a page is broken" } })
    assert.notInclude(yield* says("status", /n3 takes no backups of acme/), "replicas.damaged")
    assert.strictEqual(open(), "n1 n2 n3")
  }).pipe(quickly)
)
