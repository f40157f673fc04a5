import { describe, expect, it } from "vitest"

import { brokenDemands } from "../../../src/diagnosis/core/brokenDemands.ts"
import { scoresOf } from "../../../src/diagnosis/core/score.ts"

const silent = {
  code: "member.silent",
  level: "problem",
  members: ["n2"],
  cause: "timedOut",
  summary: "n2 is silent"
}
const look = (source, phase, second, findings = []) => ({
  source,
  phase,
  from: second * 1000,
  to: second * 1000 + 100,
  isOk: findings.every(({ level }) => level === "note"),
  findings,
  said: findings.map(({ summary }) => summary).join()
})
/** One round a second, which fails in the given seconds. */
const rounds = (firstFailed = -1, lastFailed = -1) =>
  Array.from({ length: 100 }, (_, second) => ({
    from: second * 1000,
    to: second * 1000 + 50,
    error: second >= firstFailed && second <= lastFailed ? "refused" : undefined
  }))
const stop = { question: "ok-to-stop n1", killed: ["n1"], said: "" }

/** n2 freezes at second 10, and is repaired at second 40. */
const history = ({ sick = [silent], more = [], ...changes } = {}) => ({
  faults: [{ name: "frozen", members: ["n2"], causes: ["timedOut"] }],
  running: ["n1", "n2", "n3"],
  complaints: [],
  repairedAt: 40_000,
  rounds: rounds(),
  looks: [
    ...["check", "status"].flatMap((source) => [
      look(source, "healthy", 5),
      look(source, "sick", 30, source === "check" ? sick : [silent]),
      look(source, "repaired", 45)
    ]),
    ...more
  ],
  looksAtHurt: [{ ...look("check", "sick", 31, [silent]), member: "n2" }],
  remedies: [{ command: "mend", isFindingGone: true, isServed: true }],
  stops: [
    { ...stop, answer: { isOk: true, members: ["n1"] }, isServed: true },
    { ...stop, answer: { isOk: false, members: ["n1"] }, isServed: false }
  ],
  ...changes
})
const demands = (changes = {}) => brokenDemands(history(changes)).map((line) => line.split(":")[0])

const at = (findings = [silent]) => demands({ looksAtHurt: [{ ...look("check", "sick", 31, findings), member: "n2" }] })

const faults = (words) => [{ name: "quota", members: [], affected: ["n2"], words }]

describe("the checker of the diagnosis", () => {
  it("passes a right diagnosis", () => expect(demands()).toEqual([]))

  it("fails a hurt member's own view that passes for the cluster's", () => {
    const noLeader = { ...silent, code: "group.noLeader", level: "outage" }
    expect([at([]), at([noLeader]), at([{ ...silent, members: ["n1"] }])]).toEqual([
      ["falseOk"],
      ["falseOutage"],
      ["wrongMember"]
    ])
  })

  it.each([
    ["after 10 s of failures", rounds(10, 35), ["falseOk"]],
    ["after 9 s of failures", rounds(11, 35), []],
    ["when the next round works", rounds(5, 20), []]
  ])("judges an ok %s", (_, failing, expected) =>
    expect(demands({ rounds: failing, more: [look("status", "changing", 20)] })).toEqual(expected)
  )

  it.each([
    ["on the healthy cluster", look("check", "healthy", 6, [silent]), ["falseProblem"]],
    ["29 s after the repair", look("status", "repaired", 69, [silent]), []],
    ["30 s after the repair", look("status", "repaired", 70, [silent]), ["falseProblem"]]
  ])("judges a problem %s", (_, found, expected) => expect(demands({ more: [found] })).toEqual(expected))

  it("fails a run in which Coterie was never asked", () =>
    expect(demands({ looks: [] })).toEqual(["falseProblem", "unnamed", "falseProblem", "unnamed"]))

  const quorum = { code: "group.noQuorum", level: "outage", members: ["n2"], summary: "no quorum" }
  it.each([
    ["nothing", [], ["unnamed"]],
    ["another cause", [{ ...silent, cause: "refused" }], ["unnamed"]],
    ["a mere note", [{ ...silent, level: "note" }], ["unnamed"]],
    ["a note that would become a problem", [{ ...silent, level: "note", problemAfterMillis: 1 }], []],
    ["another member", [{ ...silent, members: ["n3"] }], ["unnamed", "wrongMember"]],
    ["to start what runs", [{ ...silent, remedy: "start n2" }], ["startsWhatRuns"]],
    ["a lost quorum while the client works", [silent, quorum], ["falseOutage"]]
  ])("judges a check that says %s", (_, sick, expected) => expect(demands({ sick })).toEqual(expected))

  it("demands the words of a fault that is no silence", () => {
    expect(demands({ faults: faults("is silent") })).toEqual([])
    expect(demands({ faults: faults("quota") })).toEqual(["unnamed", "unnamed"])
  })

  it.each([{ error: "exit code 1" }, { isFindingGone: false }, { isServed: false }])(
    "fails a remedy with %o",
    (change) =>
      expect(demands({ remedies: [{ command: "mend", isFindingGone: true, ...change }] })).toEqual(["failedRemedy"])
  )

  it.each([
    ["a yes after which the client fails", { isOk: true, members: ["n1"] }, false],
    ["a no after which the client works", { isOk: false, members: ["n1"] }, true],
    ["an answer about other members", { isOk: true, members: ["n3"] }, true],
    ["a missing answer", undefined, false]
  ])("fails %s", (_, answer, isServed) =>
    expect(demands({ stops: [{ ...stop, answer, isServed }] })).toEqual(["wrongStop"])
  )
})

describe("the score", () => {
  it("credits the engine's own tools with the member alone, and Coterie only with member and cause", () => {
    const sick = [{ ...silent, cause: "unknown" }]
    expect(scoresOf(history({ sick, complaints: ["n2 is unhealthy"] }))).toEqual([
      { fault: "frozen", byCoterie: false, byOwnTools: true }
    ])
    expect(scoresOf(history({ complaints: ["n3 is unhealthy"] }))).toEqual([
      { fault: "frozen", byCoterie: true, byOwnTools: false }
    ])
  })
})
