import { assert, it } from "@effect/vitest"

import {
  corruptIn,
  findingChanges,
  isClean,
  isOutvoted
} from "../../../../../src/features/replicas/health/core/judgeData.ts"
import { markOf, mergeMarks } from "../../../../../src/features/replicas/model/core/marks.ts"

const sign =
  (kind, more = {}) =>
  (members, witnesses) => ({
    ...more,
    summary: `${members} against ${witnesses}`,
    members: members.split(""),
    evidence: { kind, witnesses: witnesses.split("") }
  })
const [corrupt, failed, differs] = ["corrupt", "failedWrites", "differs"].map((kind) => sign(kind))
const drift = sign("differs", { atStop: "tolerated" })
const mark = (name, kind, more = {}) => ({ group: "g", name, kind, isSet: true, revision: 1, ...more })

/** The voters are a, b and c, and l is a learner. */
const readingOf = (findings, current = "abc", unchecked = []) => {
  const members = [...new Set(["a", "b", "c", ...current.split("")])]
  const copies = members.map((member) => ({
    member,
    canLead: member !== "l",
    state: current.includes(member) ? "current" : "down"
  }))
  return { groups: [{ name: "g", copies }], findings, unchecked }
}

const after = (readings, known = []) =>
  readings.reduce(
    (marks, reading, index) =>
      mergeMarks(
        marks,
        findingChanges(reading, "g", marks).map((change) => Object.assign({ revision: index + 2 }, change))
      ),
    mergeMarks(new Map(), known)
  )

const openIn = (marks) =>
  [...marks.values()]
    .flatMap(({ isSet, kind, name }) => (isSet ? `${name} ${kind}` : []))
    .toSorted()
    .join(", ")

it.each([
  ["one corrupt file", [corrupt("a", "bc")], "a"],
  ["two corrupt files", [corrupt("ab", "c")], "ab"],
  ["a fault in all files", [corrupt("abc", "")], ""],
  ["failed writes and other data", [failed("a", "bc"), differs("a", "bc")], ""]
])("only a broken page of its own marks a replica: %s", (_, findings, expected) => {
  assert.strictEqual(corruptIn(readingOf(findings)).join(""), expected)
  assert.notInclude(openIn(after([readingOf(findings)])), "damaged")
})

const outvoted = readingOf([differs("a", "bc")])

it.each([
  ["a difference lasts", [outvoted], "a differs"],
  ["failed writes last", [readingOf([failed("a", "bc")])], "a differs"],
  [
    "checksums that could not be taken end nothing",
    [outvoted, readingOf([], "abc", [{ isLimit: true, missesComparison: true }])],
    "a differs"
  ],
  [
    "a warning about computed columns keeps no finding open",
    [outvoted, readingOf([], "abc", [{ missesComparison: false }])],
    ""
  ],
  ["a comparison of all voters ends it", [outvoted, readingOf([])], ""],
  [
    "two that agree while the third is down end nothing",
    [readingOf([differs("b", "ac")]), readingOf([], "bc")],
    "b differs"
  ],
  [
    "a comparison that could not run ends nothing",
    [outvoted, readingOf([], "abc", [{ what: "the rows" }])],
    "a differs"
  ],
  ["without a majority, both sides are in doubt", [readingOf([differs("b", "a")], "ab")], "a differs, b differs"],
  ["a majority counts after one of its voters has died", [outvoted, readingOf([differs("b", "a")], "ab")], "a differs"],
  ["a voter that returns decides", [readingOf([differs("b", "a")], "ab"), outvoted], "a differs"],
  [
    "a learner does not help its leader to a majority",
    [readingOf([differs("b", "al")], "abl")],
    "a differs, b differs"
  ],
  ["a learner that differs puts no voter in doubt", [readingOf([differs("l", "a")], "al")], "l differs"],
  [
    "computed values are only noted",
    [readingOf([drift("bc", "a")]), readingOf([drift("a", "bc")])],
    "b drifts, c drifts"
  ],
  [
    "where values drift, failed writes alone show no difference",
    [readingOf([failed("a", "bc"), drift("bc", "a")]), readingOf([failed("a", "bc")], "abc", [{ what: "the rows" }])],
    "b drifts, c drifts"
  ],
  ["computed values keep no other finding open", [outvoted, readingOf([drift("b", "ac")])], "b drifts"]
])("%s", (_, readings, expected) => assert.strictEqual(openIn(after(readings)), expected))

it("no comparison ends a mark, and a clean one ends an earlier release's note of a full disk", () => {
  const known = [mark("a", "damaged"), mark("b", "diskFull")]
  assert.strictEqual(openIn(after([readingOf([], "ab")], known)), "a damaged, b diskFull")
  assert.strictEqual(openIn(after([readingOf([])], known)), "a damaged")
  assert.strictEqual(openIn(after([outvoted], known)), "a damaged")
  assert.isFalse(isClean(readingOf([differs("b", "c")]), "g", after([], known)))
})

const isOut = (marks) => isOutvoted(mark("a"), ["a", "b", "c"], marks)

it("only a majority that agrees outvotes a replica", () => {
  assert.isTrue(isOut(after([outvoted])))
  assert.isFalse(isOut(after([readingOf([differs("b", "a")], "ab")])))
})

it("an agent that has missed a clearing does not bring the mark back", () => {
  const cleared = mergeMarks(new Map(), [mark("a", "damaged", { isSet: false, revision: 2 })])
  assert.isUndefined(markOf(mergeMarks(cleared, [mark("a", "damaged")]), mark("a")))
  assert.isDefined(markOf(mergeMarks(cleared, [mark("a", "damaged", { revision: 2 })]), mark("a")))
})
