/** Whole agents of a platform replace their own voters, on virtual time. */
import { rmSync } from "node:fs"

import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"

import { defineFeature } from "../../../../src/compose.ts"
import { breakDisk } from "../../../runtime/election/breakDisk.ts"
import { makeFleet, quickly, three, until } from "../../replicas/fleet.ts"

/** Votes move only where this key is set. */
const hostKey = defineFeature({ name: "hostKey", config: { replicas: { host: Schema.String } } })

const platformOf = Effect.fnUntraced(function* (ids: string[], sections = {}, replaceAfter = "5s", zones = {}) {
  const fleet = yield* makeFleet("learner", { host: "memory", replaceAfter }, true, three)
  fleet.state.profiles = {}
  const start = (id, own = sections) => fleet.startAs(id, id in zones ? { zone: zones[id] } : {}, [hostKey], own)
  yield* Effect.forEach(ids, (id) => start(id), { concurrency: 5 })
  yield* fleet.says("status", new RegExp(`on ${ids.length} nodes`))
  const election = (at) => Effect.map(fleet.request("/v1/status", { at }), (status) => status.election)
  /** Waits until these vote and have a leader, as the last of them sees it. */
  const vote = (...voters) =>
    until(
      election(voters.at(-1)),
      (now) => voters.includes(now.leader) && now.voters.toSorted().join() === voters.join()
    )
  const keepVoting = (...voters) => Effect.delay(vote(...voters), "12 seconds")
  const powerOff = (id) => (fleet.state.down.add(id), fleet.stop(id))
  return { ...fleet, start, election, vote, keepVoting, powerOff }
})

const joinAt = (port) => ({ membership: { join: true, seeds: [`127.0.0.1:${port}`] } })

it.effect("a platform outlives its three first machines, and still takes new ones", () =>
  Effect.gen(function* () {
    const { powerOff, run, says, start, vote } = yield* platformOf([...three, "n4", "n5"])
    assert.match(yield* run("group create acme"), /^0: /)
    const isWhole = Effect.delay(says("group show acme", /is ok, with 3 of 3/, "n4"), "5 seconds")
    yield* powerOff("n1")
    yield* vote("n2", "n3", "n4")
    yield* isWhole
    yield* powerOff("n2")
    yield* vote("n3", "n4", "n5")
    yield* isWhole
    yield* powerOff("n3")
    yield* says("status", /vote of agent n3 cannot move: no spare/, "n4")
    yield* vote("n3", "n4", "n5")

    yield* start("n6", joinAt(4))
    yield* vote("n4", "n5", "n6")
    yield* isWhole
    assert.match(yield* run("replace n1 --with n6 --dead", "n4"), /^0: [^]*n6 has replaced n1/)
    yield* vote("n4", "n5", "n6")
  }).pipe(quickly)
)

it.effect("a leader that cannot write loses its vote, and regains one only when another voter goes", () =>
  Effect.gen(function* () {
    const { election, keepVoting, run, says, stateFolder, vote } = yield* platformOf([...three, "n4"])
    const { leader } = yield* election("n4")
    const others = [...three.filter((id) => id !== leader), "n4"]
    const repair = breakDisk(`${stateFolder}/test/${leader}`)
    yield* vote(...others)
    assert.include(yield* run("status", "n4"), `${leader} cannot write`)
    repair()
    yield* keepVoting(...others)
    yield* says("status", /status +ok/, leader)

    assert.match(yield* run(`replace n4 --with ${leader}`), /^0: /)
    yield* vote(...three)
  }).pipe(quickly)
)

it.effect("a moved vote survives an outdated file and a wiped disk, but not an operator's order", () =>
  Effect.gen(function* () {
    const { keepVoting, run, says, start, stateFolder, stop, vote } = yield* platformOf([...three, "n4"])
    yield* run("pause")
    yield* stop("n3")
    yield* says("status", /vote of agent n3 cannot move: automatic moves are paused/)
    yield* run("resume")
    yield* vote("n1", "n2", "n4")

    yield* stop("n4")
    const refusal = yield* Effect.flip(start("n4", { election: { voters: [...three, "n5"] } }))
    assert.match(refusal.message, /election\.voters.*\[n1, n2, n4]/)
    rmSync(`${stateFolder}/test/n4`, { recursive: true })
    yield* start("n4")
    yield* says("leader --transfer n4", /^0: /)

    yield* start("n3")
    yield* says("decommission n4 --allow-fewer", /^0: /)
    yield* keepVoting("n1", "n2")
  }).pipe(quickly)
)

it.effect("the move of a vote does not put off the repair of a group", () =>
  Effect.gen(function* () {
    const { election, run, start, state, stop, vote } = yield* platformOf(three, {}, "30s")
    assert.match(yield* run("group create acme"), /^0: /)
    const victim = (yield* election("n2")).leader === "n3" ? "n1" : "n3"
    yield* stop(victim)
    yield* Effect.sleep("10 seconds")
    state.down.add(victim)
    yield* start("n4")
    yield* vote(...three.filter((id) => id !== victim), "n4")
    assert.match(yield* Effect.delay(run("group show acme"), "22 seconds"), /is ok, with 3 of 3/)
  }).pipe(quickly)
)

it.effect("no vote moves with decommission.moveVotes: false", () =>
  Effect.gen(function* () {
    const { election, stop } = yield* platformOf([...three, "n4"], {
      decommission: { enabled: true, moveVotes: false }
    })
    yield* stop("n3")
    assert.deepStrictEqual((yield* Effect.delay(election("n4"), "20 seconds")).voters, three)
  }).pipe(quickly)
)

it.effect("a vote returns to its zone, and the agents then survive the loss of another", () =>
  Effect.gen(function* () {
    const zones = { n1: "a", n2: "b", n3: "c", n4: "b" }
    const { election, start, stop, vote } = yield* platformOf([...three, "n4"], {}, "5s", zones)
    yield* stop("n3")
    yield* vote("n1", "n2", "n4")
    yield* start("n3")
    yield* until(election("n1"), ({ voters }) => voters.length === 3 && !voters.includes("n4"))
    yield* Effect.forEach(["n2", "n4"], stop)
    yield* Effect.delay(vote(...three), "10 seconds")
  }).pipe(quickly)
)

it.effect("a dead voter loses its vote although a new registry of groups is waiting for it", () =>
  Effect.gen(function* () {
    const { loseList, powerOff, run, says, start, stop, vote } = yield* platformOf(three)
    yield* Effect.all([stop("n1"), stop("n2"), powerOff("n3")])
    for (const id of ["n1", "n2"]) loseList(id)
    yield* Effect.forEach(["n1", "n2", "n4"], (id) => start(id), { concurrency: 3 })
    yield* vote("n1", "n2", "n4")
    yield* says("status", /on 3 nodes/)
    assert.match(yield* run("group create acme"), /^0: /)
  }).pipe(quickly)
)
