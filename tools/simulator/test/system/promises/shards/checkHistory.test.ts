import { assert, describe, it } from "vitest"

import { checkHistory, graceMillis } from "../../../../src/system/promises/shards/checkHistory.ts"
import { coverageOf, gapsIn } from "../../../../src/system/promises/shards/coverage.ts"
import type { CallKind, HistoryEvent, Outcome, ProcessReport } from "../../../../src/system/promises/shards/History.ts"

/** Events in the order in which they are listed, 1 ms apart unless they name a time. */
type Step = Partial<HistoryEvent>

const historyOf = (steps: ReadonlyArray<Step>, stored: ReadonlyArray<string> = []) => ({
  shards: 2,
  hasState: false,
  events: steps.map((step, at) => ({ at, ...step }) as HistoryEvent),
  stored: new Set(stored)
})
const broken = (steps: ReadonlyArray<Step>, stored?: ReadonlyArray<string>) =>
  checkHistory(historyOf(steps, stored)).map(({ rule }) => rule)

const by = (process: string, report: ProcessReport, awakeMillis = 0): Step => ({
  ...report,
  process,
  awakeMillis
})
const started = (process: string, token: number, { isOwner = true, shard = 0 } = {}) =>
  by(process, { _tag: "Started", shard, token, isOwner })
const called = (kind: CallKind, id = "x", process = "a") => by(process, { _tag: "Called", id, kind, limitMillis: 500 })
const handled = (process = "b", { id = "x", isOwner = true, shard = 0, token = 1 } = {}) =>
  by(process, { _tag: "Handled", id, shard, token, isOwner })
const returned = (outcome: Outcome, { awakeMillis = 0, id = "x", isIntact = true, process = "a" } = {}) =>
  by(process, { _tag: "Returned", id, outcome, isIntact }, awakeMillis)

const write = (process: string, shard: number, owner = shard === 0 ? "a" : "b") => {
  const id = `${process}${shard}`
  return [called("write", id, process), handled(owner, { id, shard }), returned("answered", { id, process })]
}

describe("checkHistory, on calls", () => {
  it.each([
    ["read", "answered"],
    ["write", "failed"],
    ["write", "unknown"],
    ["throw", "failed"],
    ["hang", "unknown"],
    ["unsendable", "unknown"]
  ] as const)("accepts a %s that ran and ended as %s", (kind, outcome) => {
    assert.isEmpty(broken([called(kind), handled(), returned(outcome)]))
  })

  it.each(["notRun", "unknown"] as const)("accepts a call that did not run and ended as %s", (outcome) => {
    assert.isEmpty(broken([called("write"), returned(outcome)]))
  })

  it.each(["b", "c"])("finds a handler that ran again in %s", (process) => {
    assert.deepStrictEqual(broken([called("read"), handled("b"), handled(process), returned("answered")]), ["ranTwice"])
  })

  it("finds a call that was reported as not run, and ran before or after that", () => {
    assert.deepStrictEqual(broken([called("read"), handled(), returned("notRun")]), ["notRunButRan"])
    assert.deepStrictEqual(broken([called("read"), returned("notRun"), handled()]), ["notRunButRan"])
  })

  it.each([
    ["an answer without a handler", [called("read"), returned("answered")]],
    ["an answer that could not be sent", [called("unsendable"), handled(), returned("answered")]],
    ["an error of a handler that hangs", [called("hang"), handled(), returned("failed")]],
    ["a changed answer", [called("read"), handled(), returned("answered", { isIntact: false })]],
    ["a changed error", [called("throw"), handled(), returned("failed", { isIntact: false })]]
  ])("finds %s", (_, steps) => {
    assert.deepStrictEqual(broken(steps), ["wrongOutcome"])
  })

  it.each(["write", "lateWrite"] as const)("finds an acknowledged %s that the database lacks", (kind) => {
    const steps = [called(kind), handled(), returned("answered")]
    assert.isEmpty(broken(steps, ["x"]))
    assert.deepStrictEqual(broken(steps, ["y"]), ["lostWrite"])
  })

  it("finds a call of a calm burst without an answer, unless a shard moved meanwhile", () => {
    const burst: ReadonlyArray<Step> = [{ _tag: "CalmBurst", prefix: "x" }, called("read"), handled()]
    const ended = by("b", { _tag: "Ended", shard: 0, token: 1 })
    assert.isEmpty(broken([...burst, returned("answered")]))
    assert.isEmpty(broken([...burst, ended, returned("unknown")]))
    assert.deepStrictEqual(broken([ended, ...burst, returned("unknown"), ended]), ["lostCall"])
  })
})

describe("checkHistory, on owners", () => {
  it("accepts tokens that rise within each shard", () => {
    assert.isEmpty(broken([started("a", 5), started("a", 1, { shard: 1 }), started("b", 6)]))
  })

  it("finds a token that fell or was given out twice", () => {
    assert.deepStrictEqual(broken([started("a", 5), started("b", 4)]), ["tokenFell"])
    assert.deepStrictEqual(broken([started("a", 5), started("b", 5)]), ["tokenFell"])
    assert.deepStrictEqual(broken([started("a", 5), started("b", 5, { isOwner: false })]), ["tokenFell"])
  })

  it("accepts work that starts late with an old token and fails its check", () => {
    assert.isEmpty(broken([started("b", 5), started("a", 4, { isOwner: false })]))
  })

  it("finds an owner whose check passes after the next owner has started", () => {
    const moved = [started("a", 1), started("b", 2)]
    assert.isEmpty(broken([...moved, handled("a", { isOwner: false }), handled("b", { token: 2 })]))
    assert.deepStrictEqual(broken([...moved, handled("a")]), ["twoOwners"])
  })
})

describe("checkHistory, on promises", () => {
  const tooLate = 500 + graceMillis + 1
  const laterOn = by("a", { _tag: "Coordinating", isCoordinator: true }, tooLate)

  it("finds a call that is open past its limit, whether it settles later or not", () => {
    assert.deepStrictEqual(broken([called("hang"), laterOn]), ["openPromise"])
    assert.deepStrictEqual(broken([called("hang"), returned("unknown", { awakeMillis: tooLate })]), ["openPromise"])
    assert.isEmpty(broken([called("hang"), returned("unknown", { awakeMillis: tooLate - 1 }), laterOn]))
  })

  it("does not count the time for which the caller stood still or was dead", () => {
    assert.isEmpty(broken([called("hang"), { ...returned("unknown"), at: 60_000 }]))
    assert.isEmpty(broken([called("hang", "x", "b"), laterOn]))
  })

  it("finds a stop() past its limit", () => {
    const stop = by("a", { _tag: "Invoked", id: "s", method: "stop", limitMillis: 500 })
    assert.deepStrictEqual(broken([stop, by("a", { _tag: "Settled", id: "s" }, tooLate)]), ["openPromise"])
  })

  it("finds a promise that is open when its process ends by itself", () => {
    const drain = by("a", { _tag: "Invoked", id: "d", method: "drain" })
    const exiting = by("a", { _tag: "Exiting" })
    assert.isEmpty(broken([drain, laterOn, by("a", { _tag: "Settled", id: "d" }), exiting]))
    assert.deepStrictEqual(broken([drain, called("hang"), exiting]), ["openPromise", "openPromise"])
  })

  it("finds a process that crashed", () => {
    assert.deepStrictEqual(broken([{ _tag: "BadExit", process: "a", detail: "crashed (1)" }]), ["badExit"])
  })
})

describe("checkHistory, after a fault", () => {
  const calm: Step = { _tag: "Calm", processes: ["a", "b"] }
  const allButOne = [...write("a", 0), ...write("b", 0), ...write("a", 1)]
  const details = (steps: ReadonlyArray<Step>) =>
    checkHistory(historyOf(steps, ["a0", "a1", "b0", "b1"])).map(({ detail, rule }) => `${rule}: ${detail}`)
  const notRunning = "shardNotRunning: in 60 s without a fault,"

  it("accepts that every process writes to every shard", () => {
    assert.isEmpty(details([calm, ...allButOne, ...write("b", 1)]))
  })

  it.each([
    ["never", [calm, ...allButOne]],
    ["only before", [...write("b", 1), calm, ...allButOne]],
    ["only after a minute", [calm, ...allButOne, ...write("b", 1).map((step) => Object.assign(step, { at: 60_001 }))]]
  ])("finds a shard that a process reached %s", (_, steps) => {
    assert.deepStrictEqual(details(steps), [`${notRunning} b could not write to shards 1`])
  })

  it("finds a process that gets no shard", () => {
    const steps = [calm, ...write("a", 0), ...write("b", 0), ...write("a", 1, "a"), ...write("b", 1, "a")]
    assert.deepStrictEqual(details(steps), [`${notRunning} b ran no shard`])
  })
})

describe("coverage", () => {
  it("does not let a run pass in which nothing broke because little happened", () => {
    const history = historyOf([started("b", 1), called("write"), handled(), returned("answered")], ["x"])
    assert.isEmpty(checkHistory(history))
    assert.include(coverageOf(history), { calls: 1, remote: 1, answered: 1, writes: 1, notRun: 0, moves: 0 })
    assert.include(gapsIn(coverageOf(history)), "notRun is 0; a run needs at least 10")
  })
})
