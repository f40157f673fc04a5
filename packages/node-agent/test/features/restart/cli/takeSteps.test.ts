import { withVirtualTime } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Duration, Effect } from "effect"
import { TestConsole } from "effect/testing"

import { CliFailure, exitCode } from "../../../../src/cli/exit.ts"
import { HandOverFailed } from "../../../../src/engines/HandOver.ts"
import { takeSteps } from "../../../../src/features/restart/cli/takeSteps.ts"
import { nodesOf } from "../../../../src/features/restart/core/nodesOf.ts"
import { requestOf } from "../../../../src/features/restart/core/requestOf.ts"
import { groupOf, readingOf } from "../../../support/engineReadings.ts"
import { plainTerms } from "../core/simulatedEngine.ts"

/** `n1` restarts. It is unreachable without a run id. */
const viewOf = (leader: string, runId?: string) => {
  const copies = ["n1", "n2"].map((member) => ({ member, canLead: true, state: "current" }) as const)
  const silence = { cause: "timedOut", detail: "timed out" } as const
  const reading = {
    members: [runId === undefined ? { name: "n1", silence } : { name: "n1", runId }, { name: "n2" }],
    groups: [{ kind: "group", name: "main", rule: "promotion", leader, copies } as const],
    findings: [],
    unchecked: []
  }
  return { reading, nodes: nodesOf(reading), draining: [], chooserOf: () => "engine" as const }
}

/** Each reading gives the next view, and the last one stays. */
const restart = (views, handOver: Effect.Effect<string, HandOverFailed> = Effect.never, seconds = 2) => {
  const [view] = views
  const progress = { done: [], left: ["n1"] }
  return takeSteps({
    access: {
      read: () => Effect.sync(() => (views.length > 1 ? views.shift() : views[0])),
      checkHandOver: () => Effect.succeed([]),
      handOver: () => handOver,
      howToGoOn: () => "go on"
    },
    commands: new Map([["n1", ["true"]]]),
    limit: Duration.seconds(seconds),
    request: requestOf(plainTerms, progress, view),
    view,
    progress
  }).pipe(Effect.match({ onSuccess: (done) => `restarted ${done.join()}`, onFailure: ({ detail }) => detail }))
}

it.live("stops after a handover that may have lost writes, although the leader has moved", () =>
  Effect.gen(function* () {
    const views = [viewOf("n1", "old"), viewOf("n1", "old"), viewOf("n2", "old"), viewOf("n2", "new")]
    const lossy = Effect.fail(new HandOverFailed({ kind: "unknown", detail: "writes may be lost" }))
    assert.match(yield* restart(views, lossy), /^writes may be lost\nstopped at n1; go on/)
  })
)

it.live("does not take a node that was slow just before the command for restarted", () =>
  Effect.gen(function* () {
    const views = [viewOf("n2", "old"), viewOf("n2"), viewOf("n2", "old")]
    assert.match(yield* restart(views), /n1 has not restarted/)
  })
)

it.effect("does not claim that the same process answers if the node reports no start time", () =>
  Effect.gen(function* () {
    const { reading, ...view } = viewOf("n2", "old")
    const nodes = nodesOf({ ...reading, members: [{ name: "n1" }, { name: "n2" }] })
    assert.match(yield* restart([{ ...view, reading, nodes }]), /n1 was not seen to stop\n.*no start time/)
  }).pipe(withVirtualTime)
)

it.effect("keeps a slow poll that has seen a node without a start time down", () =>
  Effect.gen(function* () {
    const { reading, ...rest } = viewOf("n2", "old")
    const view = {
      ...rest,
      reading,
      nodes: nodesOf({ ...reading, members: [{ name: "n1" }, { name: "n2" }] })
    }
    const progress = { done: [], left: ["n1"] }
    let isDown = false
    const done = yield* takeSteps({
      access: {
        read: () => (isDown ? Effect.delay(Effect.succeed(viewOf("n2")), "3 seconds") : Effect.succeed(view)),
        howToGoOn: () => "go on"
      },
      restartByHost: () =>
        Effect.gen(function* () {
          isDown = true
          yield* Effect.sleep("2 seconds")
          isDown = false
        }),
      limit: Duration.seconds(20),
      request: requestOf(plainTerms, progress, view),
      view,
      progress
    })
    assert.deepStrictEqual(done, ["n1"])
  }).pipe(withVirtualTime)
)

it.live("a restart by host counts turns, as its dry run does", () =>
  Effect.gen(function* () {
    const members = ["a1", "a2", "b1", "b2", "c1", "c2"].map((name) => ({
      name,
      host: name[0],
      runId: "old"
    }))
    const reading = { members, groups: [], findings: [], unchecked: [] }
    const view = { reading, nodes: nodesOf(reading), draining: [], chooserOf: () => undefined }
    const progress = { done: ["a1", "a2"], left: ["b1", "b2", "c1", "c2"] }
    yield* Effect.ignore(
      takeSteps({
        access: { read: () => Effect.succeed(view), howToGoOn: () => "go on" },
        commands: new Map(members.map(({ name }) => [name, ["false"]])),
        limit: Duration.seconds(2),
        request: requestOf({ ...plainTerms, by: "host" }, progress, view),
        view,
        progress
      })
    )
    assert.include(yield* TestConsole.errorLines, "[2/3] b1 and b2")
  }).pipe(Effect.provide(TestConsole.layer))
)

const at = (runId, value) => {
  const view = viewOf("n2", runId)
  const groups = [{ ...view.reading.groups[0], position: { name: "revision", value } }]
  return { ...view, reading: { ...view.reading, groups } }
}

it.live("stops when data is missing, and does not offer to restart that node again", () =>
  Effect.gen(function* () {
    assert.match(
      yield* restart([at("old", 9), at("old", 9), at("new", 1)]),
      /^data is missing\n .*from 9 to 1 .*\n .*directory.*\nrestarted n1$/
    )
  })
)

it.effect("stops after two failovers that have paused writes in vain", () =>
  Effect.gen(function* () {
    let tries = 0
    const view = { ...viewOf("n1", "old"), chooserOf: () => "we" }
    const unchanged = Effect.sync(() => (tries++, "n1"))
    assert.match(yield* restart([view], unchanged), /^n1 still leads group main\n {2}each try pauses writes/)
    assert.strictEqual(tries, 2)
  }).pipe(withVirtualTime)
)

it.live("names a leader that does not return", () =>
  Effect.gen(function* () {
    const views = [viewOf("n1", "old"), viewOf("n2", "old"), viewOf("n2", "new")]
    assert.strictEqual(yield* restart(views), "restarted n1")
    assert.include(
      yield* TestConsole.errorLines,
      "note: the leadership of group main has moved from n1 to n2, and stays there"
    )
  }).pipe(Effect.provide(TestConsole.layer))
)

it.effect("stops at the node whose turn is next, and not at the first that is left", () =>
  Effect.gen(function* () {
    const view = viewOf("n1", "old")
    const progress = { done: [], left: ["n1", "n2"] }
    const run = {
      access: { howToGoOn: () => "go on" },
      limit: Duration.seconds(2),
      request: requestOf(plainTerms, progress, view),
      view,
      progress
    }
    // A turn ends, and then the cluster refuses the credentials.
    run.access.read = () =>
      Effect.suspend(() => {
        run.request = { ...run.request, done: ["n0"] }
        return Effect.fail(new CliFailure({ code: exitCode.refused, detail: "refused" }))
      })
    assert.include((yield* Effect.flip(takeSteps<never>(run))).detail, "stopped at n2; go on")
  }).pipe(withVirtualTime)
)

const count = (text, part) => text.split(part).length - 1

it.effect(
  "fails if the last turn leaves a new problem, and prints its cause and its remedy on lines of their own",
  () =>
    Effect.gen(function* () {
      const view = viewOf("n2", "new")
      const findings = [
        { code: "x.quota", level: "problem", members: ["n1"], summary: "n1 is full", remedy: "raise it" }
      ]
      const views = [
        viewOf("n2", "old"),
        viewOf("n2", "old"),
        viewOf("n2", "old"),
        { ...view, reading: { ...view.reading, findings } }
      ]
      assert.deepStrictEqual((yield* restart(views, undefined, 600)).split("\n"), [
        "new since the restart began",
        "  n1 is full [x.quota]",
        "  raise it",
        "  --ignore x.quota accepts that",
        "fix this before you go on, because the next run takes it for an old problem",
        "  if a new setting has caused it, correct the setting and restart n1 again",
        "restarted n1"
      ])
    }).pipe(withVirtualTime)
)

it.effect("prints the remedy for a node that stays down only once", () =>
  Effect.gen(function* () {
    const failure = yield* restart(
      [viewOf("n2", "old"), viewOf("n2", "old"), viewOf("n2", "old"), viewOf("n2")],
      undefined,
      60
    )
    assert.match(failure, /^gave up after 1m\n {2}n1 does not answer/)
    assert.strictEqual(count([...(yield* TestConsole.errorLines), failure].join("\n"), "check its host"), 1)
  }).pipe(withVirtualTime)
)

const viewWith = (n2, state, lagMs?) => {
  const group = groupOf("main", { n3: "current", n1: "current", n2: state })
  const reading = readingOf([{ name: "n1", runId: "old" }, { name: "n2", ...n2 }, { name: "n3" }], group)
  return { reading, nodes: nodesOf(reading), draining: [], chooserOf: () => "we", lagMs }
}

it.effect.each([
  { source: "the word of a member's peers", doubt: { isReachedByPeers: true }, lagMs: undefined },
  { source: "what the agents have kept", doubt: {}, lagMs: 2000 }
])("runs no command on $source, which may be older than a death", ({ doubt, lagMs }) =>
  Effect.gen(function* () {
    const before = viewWith(doubt, "current", lagMs)
    const after = viewWith({ silence: { cause: "refused", detail: "refused" } }, "down")
    const views = [before, before]
    yield* Effect.forkChild(
      Effect.delay(
        Effect.sync(() => void (views[0] = after)),
        1500
      )
    )
    assert.match(yield* restart(views), /not ok to stop n1/)
  }).pipe(withVirtualTime)
)
