/** Agents that each read the engine by themselves, and see different things. */
import { ConsensusGroups, type EngineReading, InMemoryGroups } from "@coterie/election"
import { makeMemoryNetwork } from "@coterie/membership/testing"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Metric, References } from "effect"
import { TestClock } from "effect/testing"

import { diagnose } from "../../src/engines/core/diagnose.ts"
import { EngineHealth } from "../../src/engines/EngineHealth.ts"
import { okToStopReport } from "../../src/features/okToStop/layer.ts"
import { readNodes } from "../../src/features/restart/readNodes.ts"
import { mergeReadings, withUncheckedMembers } from "../../src/runtime/engines/core/mergeReadings.ts"
import { EventLog } from "../../src/runtime/events/EventLog.ts"
import { statusReport } from "../../src/runtime/status/handlers.ts"
import { Status } from "../../src/runtime/status/Status.ts"
import { configFrom } from "../AgentConfig.ts"
import { builtInAgent } from "../builtInAgent.ts"

const names = ["m1", "m2", "m3"]
const refused = { cause: "refused", detail: "ECONNREFUSED" } as const

/** The reading of an agent that reaches only these members. */
const reading = (
  reached: ReadonlyArray<string>,
  { leader }: { leader?: string } = { leader: "m1" }
): EngineReading => ({
  members: names.map((name) => ({ name, ...(!reached.includes(name) && { silence: refused }) })),
  groups: [
    {
      kind: "group",
      name: "db",
      rule: "quorum",
      leader,
      copies: names.map((member) => ({
        member,
        canLead: true,
        state: reached.includes(member) ? "current" : "down"
      }))
    }
  ],
  findings: [],
  unchecked: []
})

const pass = (seconds: number) => Effect.replicateEffect(TestClock.adjust("1 second"), seconds, { discard: true })

/** The agent `aN` runs beside `mN`, in a zone of its own; `a4` has no engine. */
const startAgents = Effect.fnUntraced(
  function* (inspect: (member: string) => EngineReading) {
    const groups = InMemoryGroups.layer({ groups: { db: { leader: "m1", voters: names } } })
    const world = Context.get(yield* Layer.build(groups), InMemoryGroups)
    const network = yield* makeMemoryNetwork
    const ids = ["a1", "a2", "a3", "a4"]
    const agents = yield* Effect.forEach(
      ids,
      Effect.fnUntraced(function* (id, index) {
        const member: string | undefined = names.at(index)
        const config = yield* configFrom({
          cluster: "test",
          node: { id, advertise: `http://${id}`, zone: `zone-${id}` },
          api: { ops: "127.0.0.1:0" },
          membership: { peers: ids.map((peer) => ({ id: peer, address: `http://${peer}` })) },
          election: { strategy: "none" },
          locality: { enabled: false }
        })
        const agent = builtInAgent({
          config,
          heartbeatTransport: network.layer(`http://${id}`),
          ...(member !== undefined && {
            consensusGroups: Layer.succeed(ConsensusGroups, {
              ...world.at(member),
              inspect: () => Effect.sync(() => inspect(member))
            })
          })
        })
        return yield* Layer.build(Layer.provide(agent, Layer.succeed(Metric.MetricRegistry, new Map())))
      })
    )
    yield* pass(5)
    const statuses = Effect.andThen(
      pass(3),
      Effect.forEach(agents, (services) => Effect.provideContext(statusReport, services))
    )
    return { agents, statuses, world }
  },
  Effect.provideService(References.MinimumLogLevel, "None")
)

describe("agents that each reach only the engine node beside them", () => {
  it.effect("are ok, know each member's zone, and all report what one member finds", () =>
    Effect.gen(function* () {
      const full = { code: "db.full", level: "outage", members: ["m3"], summary: "m3 is full" } as const
      let isFull = false
      const { agents, statuses } = yield* startAgents((member) => ({
        ...reading([member]),
        findings: isFull && member === "m3" ? [full] : []
      }))
      for (const { problems } of yield* statuses) assert.deepStrictEqual(problems, [])
      const reports = yield* Context.get(agents[0], EngineHealth).inspect()
      const members = reports.flatMap((report) => report.reading.members)
      assert.deepInclude(members[2], { name: "m3", aliases: ["a3"], zone: "zone-a3" })
      isFull = true
      for (const { findings, status } of yield* statuses)
        assert.deepStrictEqual([status, findings[0]], ["degraded", full])
    })
  )

  it.effect("ask to start a member that is down, unless it is being decommissioned", () =>
    Effect.gen(function* () {
      let down = ""
      const { agents, statuses, world } = yield* startAgents((member) => reading(member === down ? [] : [member]))
      down = "m3"
      yield* world.kill("m3")
      // This engine's members are fixed, so the remedy does not offer `replace`.
      for (const { problems } of yield* statuses)
        assert.match(problems.join("\n"), /^m3 does not answer.*; start m3 \(if it exits, read its log\)$/)
      yield* Context.get(agents[0], Status).retireMembers(Effect.succeed(["a3"]))
      assert.match(
        (yield* statuses)[0].problems.join("\n"),
        /^m3 does not answer.*coterie decommission a3 --dead takes it out$/
      )
    })
  )

  it("name a member whose own agent sees no leader as cut off", () => {
    const theirs = new Map([
      ["m2", reading(["m2"])],
      ["m3", reading(["m3"], {})]
    ])
    assert.deepStrictEqual(
      diagnose(mergeReadings(reading(["m1"]), theirs)).findings.map(({ code, members }) => [code, members]),
      [["copy.cutOff", ["m3"]]]
    )
  })

  it("say what they could not check beside agents that share no readings", () => {
    const known = withUncheckedMembers(reading(["m1"]), ["m2", "m3"])
    assert.strictEqual(diagnose(known).verdict, "ok")
    assert.include(known.unchecked[0].what, "m2 and m3")
  })
})

it.effect("an agent that sees only part of the cluster is degraded, until other agents show it the rest", () =>
  Effect.gen(function* () {
    let isForwarded = true
    const { agents, statuses } = yield* startAgents((member) => {
      const seen = reading(names)
      const reached = isForwarded ? "m1" : member
      const members = names.map((name) =>
        name === reached ? { name } : { name, silence: refused, isOutOfReach: true, isReachedByPeers: true }
      )
      return { ...seen, members }
    })
    const [{ problems, status }] = yield* statuses
    assert.strictEqual(status, "degraded")
    assert.match(problems.join(), /cannot be reached from here/)
    const [{ diagnosis }] = yield* Context.get(agents[0], EngineHealth).inspect()
    assert.strictEqual(diagnosis.verdict, "ok")
    isForwarded = false
    for (const report of yield* statuses) assert.deepStrictEqual(report.problems, [])
  })
)

it.effect("agents at rest seldom read the members, and still record a state that does not pass", () =>
  Effect.gen(function* () {
    const slow = {
      code: "db.slow",
      level: "note",
      members: ["m2"],
      summary: "m2 is slow",
      problemAfterMillis: 10_000
    } as const
    let count = 0
    let isSlow = false
    const { agents } = yield* startAgents((member) => {
      if (member === "m1") count++
      return { ...reading(names), findings: isSlow ? [slow] : [] }
    })
    count = 0
    yield* pass(60)
    assert.isAtMost(count, 4)
    isSlow = true
    yield* pass(50)
    const events = yield* Context.get(agents[0], EventLog).recent({ limit: 100 })
    assert.include(JSON.stringify(events), "m2 is slow")
  })
)

it.effect("a restart sees a short stop of a member that reports no start time", () =>
  Effect.gen(function* () {
    let reached = names
    const { agents } = yield* startAgents(() => reading(reached))
    const poll = Effect.map(Effect.provideContext(readNodes("fresh"), agents[0]), ({ nodes }) =>
      nodes.flatMap(({ answers, name }) => (answers ? [] : [name]))
    )
    assert.deepStrictEqual(yield* poll, [])
    // The agent beside the member has just seen it run.
    yield* Context.get(agents[1], EngineHealth).inspect({ maxAge: "now" })
    reached = ["m1", "m3"]
    yield* TestClock.adjust("200 millis")
    assert.deepStrictEqual(yield* poll, ["m2"])
  })
)

it.effect.each([
  ["that is back before the agent beside it is asked", names, ["m1", "m3"], names],
  ["that only the agent beside it reaches", ["m1"], ["m1"], []]
])("the first poll of a restart sees the stop of a member %s", ([, before, after, beside]) =>
  Effect.gen(function* () {
    let seen = { m1: before, m2: names, m3: names }
    const { agents } = yield* startAgents((member) => reading(seen[member]))
    yield* Context.get(agents[1], EngineHealth).inspect({ maxAge: "now" })
    yield* Effect.provideContext(readNodes("thorough"), agents[0])
    seen = { ...seen, m1: after, m2: beside }
    const { nodes } = yield* Effect.provideContext(readNodes("fresh"), agents[0])
    assert.isFalse(nodes.find(({ name }) => name === "m2").answers)
  })
)

it.effect.each([true, false])("ok-to-stop answers %s just after a member's state has changed to that", (isUp) =>
  Effect.gen(function* () {
    let reached = isUp ? ["m1", "m2"] : names
    const { agents } = yield* startAgents(() => reading(reached))
    yield* Context.get(agents[0], EngineHealth).inspect()
    reached = isUp ? names : ["m1", "m2"]
    const asking = yield* okToStopReport({ nodes: ["m2"], hosts: [], zones: [] }).pipe(
      Effect.provideContext(agents[0]),
      Effect.forkChild({ startImmediately: true })
    )
    yield* pass(3)
    assert.strictEqual((yield* Fiber.join(asking)).isOk, isUp)
  })
)

it.effect.each([
  { when: "at once if its agent reaches every member", reaches: () => names, isAtOnce: true },
  { when: "only after the kept observations have expired otherwise", reaches: (own: string) => [own], isAtOnce: false }
])("ok-to-stop answers $when", ({ isAtOnce, reaches }) =>
  Effect.gen(function* () {
    const { agents } = yield* startAgents((member) => reading(reaches(member)))
    const asking = yield* okToStopReport({ nodes: ["m2"], hosts: [], zones: [] }).pipe(
      Effect.provideContext(agents[0]),
      Effect.forkChild({ startImmediately: true })
    )
    yield* pass(1)
    assert.strictEqual(asking.pollUnsafe() !== undefined, isAtOnce)
    yield* pass(2)
    assert.isTrue((yield* Fiber.join(asking)).isOk)
  })
)

it.effect("ok-to-stop does not trust what the peers of a member that has just died still say of it", () =>
  Effect.gen(function* () {
    const vouched = {
      ...reading(names),
      members: [{ name: "m1" }, { name: "m2" }, { name: "m3", isReachedByPeers: true }]
    }
    let isNoticed = false
    const { agents } = yield* startAgents(() => (isNoticed ? reading(["m1", "m2"]) : vouched))
    const asking = yield* okToStopReport({ nodes: ["m2"], hosts: [], zones: [] }).pipe(
      Effect.provideContext(agents[0]),
      Effect.forkChild({ startImmediately: true })
    )
    yield* pass(3)
    isNoticed = true
    yield* pass(3)
    assert.isFalse((yield* Fiber.join(asking)).isOk)
  })
)
