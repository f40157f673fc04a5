import { assert, it } from "@effect/vitest"

import { judgeData } from "../../../../../src/features/replicas/health/core/judgeData.ts"
import { markOf, mergeMarks } from "../../../../../src/features/replicas/model/core/marks.ts"

const sign = (kind) => (members, witnesses) => ({
  members: members.split(""),
  evidence: { kind, witnesses: witnesses.split("") }
})
const [corrupt, failed, differs] = ["corrupt", "failedWrites", "differs"].map(sign)
const copies = ["a", "b", "c"].map((member) => ({ member, canLead: true, state: "current" }))
const mark = (name, kind, more = {}) => ({ group: "g", name, kind, isSet: true, revision: 1, ...more })

it.each([
  ["a full disk that has lost nothing", [], "a", "Clean Clean Clean"],
  ["one corrupt file", [corrupt("a", "bc")], "", "Damaged Unknown Unknown"],
  ["two corrupt files", [corrupt("ab", "c")], "", "Damaged Damaged Unknown"],
  ["a fault in all files", [corrupt("abc", "")], "", "Unknown Unknown Unknown"],
  ["failed writes on a full disk", [failed("a", "bc")], "a", "Damaged Unknown Unknown"],
  ["failed writes and other data", [failed("a", "bc"), differs("a", "bc")], "", "Damaged Unknown Unknown"],
  ["a commit that no counter shows", [differs("a", "bc")], "a", "Damaged Unknown Unknown"],
  [
    "a leader whose followers have yet to fail the statement",
    [failed("a", "bc")],
    "",
    "Unknown Unknown Unknown"
  ],
  ["a difference without a cause", [differs("a", "bc")], "", "Outvoted Unknown Unknown"],
  [
    "a duplicate of a dropped row",
    [failed("b", "a"), failed("c", "a"), differs("a", "bc")],
    "a",
    "Damaged Unknown Unknown"
  ],
  [
    "a duplicate of a row that two have dropped",
    [failed("c", "ab"), differs("c", "ab")],
    "ab",
    "Unknown Unknown Unknown"
  ],
  ["three full disks", [failed("a", "bc"), differs("a", "bc")], "abc", "Unknown Unknown Unknown"]
])("%s", (_, findings, full, expected) => {
  const reading = { groups: [{ name: "g", copies }], findings, unchecked: [] }
  const marks = mergeMarks(
    new Map(),
    full.split("").map((name) => mark(name, "diskFull"))
  )
  assert.strictEqual(
    copies.map(({ member: name }) => judgeData(reading, { group: "g", name }, marks)._tag).join(" "),
    expected
  )
})

it("a comparison that could not run clears nobody", () => {
  const reading = { groups: [{ name: "g", copies }], findings: [], unchecked: [{ what: "the rows" }] }
  assert.strictEqual(judgeData(reading, { group: "g", name: "a" }, new Map())._tag, "Unknown")
})

it("an agent that has missed a clearing does not bring the mark back", () => {
  const cleared = mergeMarks(new Map(), [mark("a", "damaged", { isSet: false, revision: 2 })])
  assert.isUndefined(markOf(mergeMarks(cleared, [mark("a", "damaged")]), mark("a")))
  assert.isDefined(markOf(mergeMarks(cleared, [mark("a", "damaged", { revision: 2 })]), mark("a")))
})
