import { assert, describe, it } from "vitest"

import { applyRules, differences, resolve, rule } from "../../../src/rules.ts"

const page = { meaning: "", seen: "", remedy: "" }
const finding = (code, level, members, more = {}) => ({
  code,
  level,
  members,
  summary: code,
  explains: [],
  ...more
})
const shown = (findings, options?) =>
  resolve(findings, options).findings.map(({ code, level, members }) => `${level} ${code} ${members.join()}`)

describe("a rule that must last", () => {
  const paused = rule({
    code: "paused",
    level: "outage",
    lasts: 1000,
    detect: (names: ReadonlyArray<string>) => names.map((name) => ({ members: [name] })),
    summary: ({ members }) => `${members.join()} is paused`,
    page
  })

  const levels = (millisAgo) => applyRules([paused], ["a", "b"], { facts: ["a"], millisAgo }).map(({ level }) => level)

  it("has its level only where an earlier look, long enough ago, shows the same case", () => {
    assert.deepStrictEqual(levels(1000), ["outage", "note"])
    assert.deepStrictEqual(levels(999), ["note", "note"])
  })

  it("has its level once an agent has seen it for that long", () => {
    const findings = applyRules([paused], ["a"])
    assert.deepStrictEqual(shown(findings, { ageOf: () => 999 }), ["note paused a"])
    assert.deepStrictEqual(shown(findings, { ageOf: () => 1000 }), ["outage paused a"])
  })
})

describe("resolve", () => {
  const cutOff = finding("copy.cutOff", "problem", ["a"])

  it("leaves out a consequence at the same members, and with explainsAll at any", () => {
    const other = { ...cutOff, members: ["b"] }
    const disk = finding("disk", "problem", ["a"], { explains: ["copy.cutOff"] })
    assert.deepStrictEqual(shown([cutOff, other, disk]), ["problem copy.cutOff b", "problem disk a"])
    assert.deepStrictEqual(shown([other, { ...disk, explainsAll: ["copy.cutOff"] }]), ["problem disk a"])
  })

  it("hides that a member is cut off behind any problem only for an engine without rules", () => {
    const expires = finding("expires", "problem", ["a"])
    assert.lengthOf(shown([cutOff, expires]), 2)
    assert.deepStrictEqual(shown([cutOff, { ...expires, explains: undefined }]), ["problem expires a"])
  })

  it("keeps the first of the findings that explain each other", () => {
    const silent = finding("member.silent", "problem", ["a"], { cause: "refused" })
    const own = { ...silent, summary: "the engine's own", explains: undefined }
    assert.deepStrictEqual(
      resolve([own, silent]).findings.map(({ summary }) => summary),
      [own.summary]
    )
    const circle = [
      finding("disk", "outage", ["a"], { explains: ["log"] }),
      finding("log", "outage", ["a"], { explains: ["disk", "copy.cutOff"] })
    ]
    assert.deepStrictEqual(shown([cutOff, ...circle]), ["outage disk a"])
  })

  it("drops no finding of an engine without rules for another of them", () => {
    const own = { ...cutOff, explains: undefined }
    assert.lengthOf(shown([own, { ...own, summary: "of another group" }, { ...own, code: "disk" }]), 3)
  })

  it("hides no worse finding", () =>
    assert.lengthOf(shown([cutOff, finding("disk", "note", ["a"], { explains: ["copy.cutOff"] })]), 2))

  it("shows the consequences of a muted finding, and counts that finding", () => {
    const all = [cutOff, finding("disk", "problem", ["a"], { explains: ["copy.cutOff"] })]
    assert.deepStrictEqual(shown(all, { muted: ["disk"] }), ["problem copy.cutOff a"])
    assert.lengthOf(resolve(all, { muted: ["disk"] }).muted, 1)
  })

  it("merges findings with one code, members and subject into the worst", () => {
    const [note, problem] = ["note", "problem"].map((level) => finding("full", level, ["a", "b"]))
    assert.deepStrictEqual(shown([note, { ...problem, members: ["b", "a"] }]), ["problem full b,a"])
    assert.lengthOf(shown([note, { ...note, subject: "stream A" }]), 2)
  })
})

it("differences names the members outside the largest side, and compares no unknown value", () =>
  assert.deepStrictEqual(
    differences([
      { name: "c", settings: { limit: "1", user: "x" } },
      { name: "b", settings: { limit: "2", user: undefined } },
      { name: "a", settings: { limit: "2", user: "x" } }
    ]),
    [
      {
        setting: "limit",
        sides: [
          { value: "2", members: ["a", "b"] },
          { value: "1", members: ["c"] }
        ],
        odd: ["c"]
      }
    ]
  ))
