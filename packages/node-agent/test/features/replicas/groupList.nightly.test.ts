/** The agents keep the list of groups, with whole agents on virtual time. */
import { writeFileSync } from "node:fs"

import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect } from "effect"

import { oneGroup, quickly, three, until } from "./fleet.ts"
import { emptyPlatform, urls, withAcme, withoutHealth } from "./listedFleet.ts"

describe("create", () => {
  it.effect.each(["learner", "voter"] as const)("returns a whole group, which any agent finds (%s)", (joinsAs) =>
    Effect.gen(function* () {
      const { layout, run, state } = yield* withAcme(joinsAs)
      assert.deepStrictEqual(layout(), { acme: "n1 n2 n3" })
      for (const at of three) assert.lengthOf(urls(yield* run("group endpoints acme", at)), 3)
      const steps = state.log.length
      assert.match(yield* run("group create acme", "n3"), /^0: group acme exists already/)
      assert.match(yield* run("group create acme --replicas 4"), /exists, with 3 replicas/)
      assert.lengthOf(state.log, steps)
    }).pipe(quickly)
  )

  it.effect("refuses a bad name, count or profile, and too few nodes, and changes nothing", () =>
    Effect.gen(function* () {
      const { run, state } = yield* emptyPlatform("learner", three, { n1: ["default", "big"] })
      const refusals = {
        "group create Acme_1": /lower-case letters/,
        "group create acme --replicas 2": /3 to 15 replicas, not 2/,
        "group create acme --replicas 5": /5 replicas need 5 nodes/,
        "group create acme --profile huge": /no node can run the profile huge; the nodes have big and default/,
        "group create acme --profile big": /only n1 can take one; n2 and n3: the profile or its program is missing/,
        "group set acme --replicas 3": /there is no group acme/,
        "group delete acme --yes": /there is no group acme/,
        "group endpoints acme": /there is no group acme/
      }
      for (const [line, pattern] of Object.entries(refusals)) {
        const said = yield* run(line)
        assert.match(said, pattern)
        assert.notMatch(said, /^0/)
      }
      assert.deepStrictEqual(state.log, [])
    }).pipe(quickly)
  )

  it.effect("names a node whose disk is too full", () =>
    Effect.gen(function* () {
      const { run, says, state } = yield* emptyPlatform("learner", three)
      state.faults["n3"] = { disk: async () => ({ totalBytes: 1e9, freeBytes: 7e7 }) }
      yield* says("replicas", /CPU +DISK\n[^]*n3 .* 93%/)
      assert.match(yield* run("group create acme"), /n3: the disk is 93% full/)
    }).pipe(quickly)
  )

  it.effect("says at every agent why a replica cannot run, and how to rebuild it", () =>
    Effect.gen(function* () {
      const { replicas, run, says } = yield* withAcme("voter")
      const replica = replicas.find(({ node }) => node === "n3")
      Object.assign(replica, { isRunning: false, isBroken: true, problem: "its data is gone" })
      const finding = /n3\S* of group acme cannot run on n3: its data is gone/
      yield* says("status", finding)
      for (const at of three) assert.match(yield* run("status", at), finding)
      yield* says("why replicas acme", /is not running: its data is gone/)
      yield* says("replicas", /acme +degraded/)
      assert.match(yield* run("group show acme"), /acme is degraded, with 2 of 3 voters/)
    }).pipe(quickly)
  )

  it.effect("uses only the nodes that have the profile, and gives no address before a majority votes", () =>
    Effect.gen(function* () {
      const { reaches, run, says, state } = yield* emptyPlatform("learner", [...three, "n4"], { n2: [] })
      state.isCopying = true
      yield* run("group create acme --detach")
      yield* says("group show acme", /acme is \w+ \(founding\), with 1 of 3 voters: .*catch up/)
      assert.match(yield* run("group endpoints acme"), /still being created/)
      state.isCopying = false
      yield* reaches({ acme: "n1 n3 n4" })
      assert.match(yield* run("why replicas acme"), /n2 is passed over: it cannot run the profile default/)
    }).pipe(quickly)
  )

  it.effect("reports a first replica that fails, and begins again under a new id", () =>
    Effect.gen(function* () {
      const { reaches, replicas, run, state } = yield* emptyPlatform("learner", three)
      for (const node of three) state.faults[node] = { found: () => Promise.reject(new Error("bad flag")) }
      const said = yield* run("group create acme")
      assert.match(said, /was not created: on n\d, bad flag; Coterie begins again/)
      assert.deepStrictEqual(replicas, [])
      const first = /id: (\w+)/.exec(yield* run("group show acme"))[1]
      state.faults = {}
      yield* reaches({ acme: "n1 n2 n3" })
      assert.notInclude(yield* run("group show acme"), first)
    }).pipe(quickly)
  )

  it.effect("restores a backup that is larger than any other request, and refuses another file", () =>
    Effect.gen(function* () {
      const { has, run, state, stateFolder } = yield* emptyPlatform("voter", three)
      const file = `${stateFolder}/acme.db`
      writeFileSync(file, "a letter")
      assert.match(yield* run(`group create acme --from ${file}`), /nothing was restored: the file is no backup/)
      yield* has(0)
      assert.match(yield* run("group show acme"), /there is no group acme/)
      writeFileSync(file, "backup".padEnd(3_000_000, "."))
      assert.match(yield* run(`group create acme --from ${file}`), /acme is whole/)
      assert.match(state.log.join("\n"), /found with "backup\.+" of 3000000 bytes n2/)
      assert.match(yield* run(`group create acme --from ${file}`), /exists, so nothing was restored/)
    }).pipe(quickly)
  )

  it.effect("says who owns the list if the host has its own", () =>
    Effect.gen(function* () {
      const { run } = yield* oneGroup("learner")
      for (const line of ["create t2", "set t1 --replicas 4", "delete t1 --yes"])
        assert.match(yield* run(`group ${line}`), /wanted\(\) of this program's own host owns the registry/)
      assert.lengthOf(urls(yield* run("group endpoints t1", "n4")), 3)
    }).pipe(quickly)
  )
})

it.effect("set grows and shrinks a group", () =>
  Effect.gen(function* () {
    const { has, run, says, start } = yield* withAcme("learner")
    assert.match(yield* run("group set acme --replicas 4"), /4 replicas need 4 nodes/)
    yield* start("n4")
    yield* says("group set acme --replicas 4", /whole, with 4 voters/)
    assert.match(yield* run("group set acme --replicas 3"), /whole, with 3 voters/)
    yield* has(3)
  }).pipe(quickly)
)

it.effect("clients find their group without a coordinator, and a lost list loses no group", () =>
  Effect.gen(function* () {
    const { loseList, run, says, start, state, stop } = yield* withAcme("learner")
    const before = yield* run("group show acme")
    const steps = state.log.length
    yield* stop("n1")
    yield* Effect.sleep("10 seconds")
    assert.lengthOf(urls(yield* run("group endpoints acme")), 2)
    loseList("n1")
    yield* start("n1")
    assert.strictEqual(withoutHealth(yield* says("group show acme", /is ok, with 3 of 3/)), withoutHealth(before))
    assert.lengthOf(state.log, steps)
  }).pipe(quickly)
)

describe("delete", () => {
  it.effect("reaches a node that was down, and spares the successor", () =>
    Effect.gen(function* () {
      const { layout, powerOff, powerOn, reaches, replicas, run, says, start } = yield* withAcme("learner")
      yield* powerOff("n3")
      yield* says("replicas", /n3 +dead/)
      assert.match(yield* run("group delete acme"), /add --yes/)
      assert.lengthOf(replicas, 3)
      assert.match(yield* run("group delete acme --yes"), /acme is deleted\n.*later: n3/)
      assert.deepStrictEqual(
        replicas.map(({ node }) => node),
        ["n3"]
      )
      yield* says("status", /the deletion of acme is waiting for n3/)
      yield* start("n4")
      yield* says("group create acme", /acme is whole/)
      assert.deepStrictEqual(layout(), { acme: "n1 n2 n4 (n3)" })
      yield* powerOn("n3")
      assert.notMatch(yield* run("group endpoints acme"), /n3/)
      yield* reaches({ acme: "n1 n2 n4" })
      yield* until(run("status"), (said) => !said.includes("deletion"))
    }).pipe(quickly)
  )

  it.effect("keeps the name while a majority of the old voters could serve, and goes by the id", () =>
    Effect.gen(function* () {
      const { has, powerOff, powerOn, request, run, says } = yield* withAcme("voter")
      const stale = yield* request("/v1/groups/acme/delete", { body: { id: "0" } })
      assert.match(stale.detail, /the request has the id 0/)
      yield* powerOff("n2", "n3")
      yield* says("replicas", /n2 +dead[^]*n3 +dead/, "n1")
      yield* run("group delete acme --yes", "n1")
      assert.match(yield* run("group create acme", "n1"), /could still serve on n2 and n3/)
      yield* powerOn("n2", "n3")
      yield* has(0)
      yield* says("group create acme", /acme is whole/)
    }).pipe(quickly)
  )
})

it.effect("recover serves from a copy of the survivor, and keeps the old replicas until a deletion", () =>
  Effect.gen(function* () {
    const { has, powerOff, powerOn, replicas, run, says, state } = yield* withAcme("voter")
    const old = new Set(replicas.map(({ url }) => url))
    assert.match(yield* run("group recover acme --from n1 --yes"), /has a quorum.*nothing to recover/)
    state.lastIndex = { n2: 7 }
    assert.match(yield* run("group recover acme"), /n2 has the most recent log/)
    yield* powerOff("n2", "n3")
    yield* says("why replicas acme", /gone for good, run coterie group recover acme --from n1/, "n1")
    assert.match(yield* run("group recover acme --from n1 --yes", "n1"), /^0: .*continues from a copy of n1/)
    const [first, ...more] = urls(yield* says("group endpoints acme", /http/, "n1"))
    assert.deepStrictEqual([old.has(first), more], [false, []])
    assert.match(yield* run("group recover acme --from n1 --yes", "n1"), /nothing to recover/)

    yield* powerOn("n2", "n3")
    for (const at of three) assert.isEmpty(urls(yield* run("group endpoints acme", at)).filter((url) => old.has(url)))
    yield* says("group show acme", /is ok, with 3 of 3 voters\n/)
    assert.deepStrictEqual(
      replicas.filter(({ url }) => old.has(url)).map(({ isRunning }) => isRunning),
      [false, false, false]
    )
    yield* run("group delete acme --yes")
    yield* has(0)
  }).pipe(quickly)
)

it.effect("a rebuilt voter that breaks too is not rebuilt again", () =>
  Effect.gen(function* () {
    const { has, replicas, says, state } = yield* withAcme("learner")
    const breakThird = () =>
      Object.assign(
        replicas.find(({ node }) => node === "n3"),
        { isRunning: false, isBroken: true }
      )
    const first = breakThird()
    yield* until(
      Effect.sync(() => replicas.includes(first)),
      (isThere) => !isThere
    )
    yield* has(3)
    breakThird()
    const steps = state.log.length
    yield* says("status", /a rebuilt voter of group acme has broken too/)
    yield* Effect.sleep("40 seconds")
    assert.lengthOf(state.log, steps)
  }).pipe(quickly)
)

it.effect("a command that was sent to a lost coordinator goes on with the next one", () =>
  Effect.gen(function* () {
    const { cutOff, request, run, says } = yield* emptyPlatform("learner", three, {}, three)
    yield* says("group create acme", /is whole/)
    const { coordinator } = yield* request("/v1/replicas")
    const at = three.find((id) => id !== coordinator)
    cutOff(coordinator)
    const [time, said] = yield* Effect.timed(run("group set acme --replicas 3 --detach", at))
    assert.match(said, /^0: /)
    assert.isBelow(Duration.toSeconds(time), 30)
  }).pipe(quickly)
)
