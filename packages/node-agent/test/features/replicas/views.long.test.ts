/** Every agent answers for every group: whole agents on virtual time. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { makeFleet, quickly, three, until } from "./fleet.ts"

/** n1 coordinates, and has no replica of `far`. n5 has none at all. */
const twoGroups = Effect.gen(function* () {
  const fleet = yield* makeFleet("learner", { mode: "advise" })
  fleet.create("near", three)
  fleet.create("far", ["n2", "n3", "n4"])
  fleet.state.damaged = []
  yield* fleet.start(...three, "n4", "n5")
  yield* fleet.says("status", /2 groups on 5 nodes/)
  const mayStop = (node: string, at: string, more = "") => fleet.request(`/v1/ok-to-stop?node=${node}${more}`, { at })
  return { ...fleet, mayStop }
})

it.effect("an agent without a replica of a group knows its faults, and names the group", () =>
  Effect.gen(function* () {
    const { mayStop, says, state } = yield* twoGroups
    assert.isTrue((yield* mayStop("n3", "n1")).isOk)
    assert.deepStrictEqual((yield* mayStop("n5", "n1")).reasons, [])
    state.damaged = ["n4"]
    const [beside, far, idle] = yield* Effect.forEach(["n2", "n1", "n5"], (at) => mayStop("n3", at))
    assert.match(beside.reasons.join(), /n4/)
    assert.deepStrictEqual([far, idle], [beside, beside])
    assert.isTrue((yield* mayStop("n1", "n1")).isOk, "n1 has no part in the damaged group")
    yield* says("status", /group far: its data is damaged/, "n5")
  }).pipe(quickly)
)

it.effect("a group that no agent can read blocks the stop of its nodes, and nothing claims a repair", () =>
  Effect.gen(function* () {
    const { mayStop, replicas, request, says } = yield* twoGroups
    for (const replica of replicas) replica.isRunning = replica.group !== "far"
    const why = yield* says("why replicas far", /n2 is not running[^]*coterie group recover far --from n2/)
    assert.notMatch(why, /no member|is replaced/)
    const { groups } = yield* until(request("/v1/replicas"), (all) => all.groups[0].state === "unavailable")
    assert.notInclude(JSON.stringify(groups), "stray")

    assert.match((yield* mayStop("n4", "n1")).reasons.join(), /could not check group far, which no agent can read/)
    assert.isTrue((yield* mayStop("n4", "n1", "&acceptUnchecked=true")).isOk)
    assert.isTrue((yield* mayStop("n1", "n4")).isOk)
  }).pipe(quickly)
)

it.effect("a node may not stop while it may hold a group that no report shows", () =>
  Effect.gen(function* () {
    const { create, request, says, start, state, stop } = yield* makeFleet("learner", { mode: "advise" })
    create("near", three)
    create("far", ["n3", "n4", "n5"])
    state.damaged = []
    for (const node of ["n3", "n4", "n5"]) state.faults[node] = { list: () => Promise.reject(new Error("down")) }
    yield* start(...three, "n4", "n5")
    yield* says("status", /on 5 nodes/)
    const reasons = (query: string) => Effect.map(request(`/v1/ok-to-stop?${query}`), (answer) => answer.reasons.join())
    const hidden = /could not check whether a group has all its replicas on n3, n4 and n5/
    assert.match(yield* reasons("node=n4&node=n5"), hidden)
    assert.strictEqual(yield* reasons("node=n4&acceptUnchecked=true"), "")
    assert.strictEqual(yield* reasons("node=n1"), "")

    yield* Effect.forEach(["n3", "n4", "n5"], stop)
    assert.match(yield* reasons("node=n3"), hidden)
    assert.strictEqual(yield* reasons("node=n4&acceptUnchecked=true"), "")
  }).pipe(quickly)
)

it.effect("a note that has lasted is a problem at every agent, also at its first status", () =>
  Effect.gen(function* () {
    const { run, state } = yield* twoGroups
    const slow = { code: "memory.slow", level: "note", summary: "n4 is slow", members: ["n4"] }
    state.findings["far"] = { ...slow, problemAfterMillis: 10_000 }
    assert.match(yield* run("status", "n1"), /note: .*n4 is slow/)
    yield* Effect.sleep("70 seconds")
    for (const at of ["n1", "n4", "n5"]) assert.match(yield* run("status", at), /! .*n4 is slow/)
  }).pipe(quickly)
)

it.effect("an outage is shown for its group, also if the name has a colon", () =>
  Effect.gen(function* () {
    const { create, says, start, state } = yield* makeFleet("learner", { mode: "advise" })
    for (const group of ["tenant", "tenant:7"]) create(group, three)
    state.damaged = []
    const full = { code: "memory.full", level: "outage", summary: "it is full", members: [] }
    state.findings["tenant:7"] = { ...full, subject: "group tenant:7: quota" }
    yield* start(...three)
    assert.notMatch(yield* says("replicas", /tenant:7 .*it is full/), /tenant .*it is full/)
  }).pipe(quickly)
)

it.effect("a node in its turn counts as stopped also while the agents have no leader", () =>
  Effect.gen(function* () {
    const { cutOff, giveTurn, mayStop } = yield* twoGroups
    yield* Effect.asVoid(giveTurn("n3"))
    yield* Effect.sleep("3 seconds")
    cutOff("n1")
    yield* Effect.sleep("20 seconds")
    assert.match((yield* mayStop("n4", "n5")).reasons.join(), /far would stop[^]*counts as stopped: n3/)
  }).pipe(quickly)
)

it.effect("a drain counts a node's replicas in a dry run too, and those that its host cannot list", () =>
  Effect.gen(function* () {
    const { create, run, says, start, state } = yield* makeFleet("learner", { mode: "advise" })
    create("near", three)
    create("far", ["n3", "n4", "n5"])
    for (const node of ["n3", "n4", "n5"]) state.faults[node] = { list: () => Promise.reject(new Error("down")) }
    yield* start(...three, "n4", "n5")
    yield* says("status", /2 groups on 5 nodes[^]*n4 gets no replicas/)
    assert.match(yield* run("drain n4"), /still there: 1 replica/)
    assert.match(yield* run("drain n1 --dry-run"), /1 replica would stay/)
  }).pipe(quickly)
)
