import {
  combineGroups,
  ConsensusError,
  ConsensusGroups,
  InMemoryGroups,
  Unavailable,
  Unsupported
} from "@coterie/election"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { TestClock } from "effect/testing"

import { LeaderLocality, RttProbe } from "../src/index.ts"
import { agent, evaluateOne, reasonOf } from "./support/agent.ts"

const voters = ["far", "n1", "n2"]
const world = { groups: { db: { leader: "far", voters } } }
const probe = RttProbe.layerMemory("far", { far: { n1: 200, n2: 256 } })

const readingOf = (copies, findings = []) => ({
  members: voters.map((name) => ({ name, silence: copies[name]?.silence })),
  groups: [
    {
      kind: "group",
      name: "db",
      rule: "quorum",
      leader: "far",
      copies: voters.map((member) => Object.assign({ member, canLead: true, state: "current" }, copies[member]))
    }
  ],
  findings,
  unchecked: []
})
const behind = { state: "behind" }
const damaged = readingOf({}, [{ impairs: "copy", members: ["n1"], summary: "its file is corrupt" }])
const failing = (reason) => () => Effect.fail(new ConsensusError({ group: "db", operation: "inspect", reason }))
const showing = (copies) => () => Effect.sync(() => readingOf(copies))

/** Without an inspection, each policy would choose n1. */
const inspecting = (inspect, { inputs, ...options } = {}) =>
  Effect.provide(
    agent({
      engine: () => ({ inspect }),
      inputs,
      options,
      world: { ...world, ownRtt: true, rtt: (...ends) => (ends.includes("far") ? "256 millis" : "20 millis") }
    })
  )
const leaderAfter = (time) =>
  Effect.andThen(
    TestClock.adjust(time),
    InMemoryGroups.use((groups) => Effect.map(groups.at("far").status("db"), ({ leader }) => leader))
  )
const endsAt = (leader) => Effect.map(leaderAfter("5 minutes"), (found) => assert.strictEqual(found, leader))

describe("placement passes over a replica", () => {
  for (const policy of ["nearestPeer", "quorumLatency", "staticPreference"])
    it.effect(`that lags, under ${policy}`, () =>
      endsAt("n2").pipe(
        inspecting(showing({ n1: behind }), {
          policy,
          ...(policy === "staticPreference" && { preference: ["n1", "n2"] })
        })
      )
    )

  for (const n1 of [{ state: "cutOff" }, { state: "unknown" }, { canLead: false }, { unfit: { reason: "is full" } }])
    it.effect(`with ${JSON.stringify(n1)}`, () => endsAt("n2").pipe(inspecting(showing({ n1 }))))

  it.effect("whose data is damaged", () =>
    endsAt("n2").pipe(inspecting(({ readsData }) => Effect.succeed(readsData ? damaged : readingOf({}))))
  )

  it.effect("that the program's own reading shows as damaged", () =>
    endsAt("n2").pipe(inspecting(undefined, { inputs: { dataReading: () => Effect.succeed(damaged) } }))
  )

  it.effect("only until it has caught up, and names it", () => {
    const copies = { n1: behind, n2: behind }
    return Effect.gen(function* () {
      assert.strictEqual(yield* leaderAfter("3 minutes"), "far")
      assert.match((yield* (yield* LeaderLocality).explain("db")).summary, /n\d has not caught up with group db/)
      copies.n1 = {}
      yield* endsAt("n1")
    }).pipe(inspecting(showing(copies)))
  })

  it.effect("of one of several engines", () => {
    const reading = readingOf({ n1: behind })
    const inspect = ({ groups }) => (groups[0] === "db" ? Effect.succeed(reading) : Effect.die("no such group"))
    const main = Layer.effect(
      ConsensusGroups,
      Effect.map(InMemoryGroups, (all) => ({ ...all.at("far"), inspect }))
    )
    return Effect.provide(
      endsAt("n2"),
      LeaderLocality.layer({ mode: "act", policy: "nearestPeer" }).pipe(
        Layer.provide([probe, combineGroups({ main })]),
        Layer.provideMerge(InMemoryGroups.layer(world))
      )
    )
  })
})

describe("a transfer", () => {
  const unavailable = failing(new Unavailable({ detail: "busy" }))
  for (const [name, inspect, leader] of [
    ["goes ahead if the driver cannot inspect", failing(new Unsupported({ detail: "too old" })), "n1"],
    [
      "goes ahead if only the engine can reach the target",
      showing({ n1: { state: "unknown", silence: { cause: "refused" } } }),
      "n1"
    ],
    ["waits while the inspection fails", unavailable, "far"],
    ["waits while the inspection hangs", () => Effect.never, "far"]
  ])
    it.effect(name, () => endsAt(leader).pipe(inspecting(inspect)))

  for (const [name, inspect, leader] of [
    ["takes the next voter at once", showing({ n1: behind }), "n2"],
    ["goes ahead although the inspection fails", unavailable, "n1"]
  ])
    it.effect(`for a drain ${String(name)}`, () =>
      Effect.gen(function* () {
        yield* (yield* LeaderLocality).setStance("draining")
        assert.strictEqual(yield* leaderAfter("5 seconds"), leader)
      }).pipe(inspecting(inspect, { policy: "quorumLatency" }))
    )
})

it.effect("without a RowExchange, the decision and its explanation say so", () =>
  Effect.gen(function* () {
    assert.include(reasonOf(yield* Effect.repeat(evaluateOne, { times: 5 })).detail, "RowExchange")
    assert.include((yield* (yield* LeaderLocality).explain("db")).summary, "n1-n2 cannot arrive without a RowExchange")
  }).pipe(
    Effect.provide(
      LeaderLocality.layer({ policy: "quorumLatency", probesPerRound: 1 }).pipe(
        Layer.provide([probe, InMemoryGroups.layerNode("far")]),
        Layer.provide(InMemoryGroups.layer(world))
      )
    )
  )
)
