import type { EngineReading } from "@coterie/election"
import { assert, it } from "@effect/vitest"

import { plain } from "../../../src/cli/print/output.ts"
import { defineEngine } from "../../../src/compose.ts"
import { unfindable } from "../../../src/direct/contact/core/target.ts"
import { builtInEngines } from "../../../src/engines/builtIn.ts"
import { answerStop, selectionOf } from "../../../src/engines/core/answerStop.ts"
import { describeCheck } from "../../../src/features/check/describeCheck.ts"
import { sentinelSuite } from "../../diagnosis/engines/sentinel.ts"
import { casesOf, judge } from "../../diagnosis/Suite.ts"
import { checked } from "../../support/checkReports.ts"

const onHosts = (...hosts: ReadonlyArray<string>): EngineReading => {
  const members = hosts.map((host, index) => ({ name: `n${index + 1}`, host, zone: "east" }))
  const copies = members.map(({ name }) => ({ member: name, canLead: true, state: "current" as const }))
  const group = { kind: "group", name: "all", rule: "quorum", leader: "n1", copies } as const
  return { members, groups: [group], findings: [], unchecked: [] }
}

const printed = (reading: EngineReading, options = {}): string => {
  const { report, view } = checked(reading, options)
  return describeCheck(report, view, plain).join("\n")
}

const healthy = {
  ...onHosts("h1", "h2", "h3"),
  members: ["1", "2", "3"].map((n) => ({ name: `n${n}`, host: `h${n}`, zone: `z${n}` }))
}
const limit = { what: "your own requests", needs: "their errors", isLimit: true }

it("check says which losses are survived, who leads, and the state of the replicas", () => {
  const text = printed(healthy)
  assert.include(text, "It survives the loss of any one host or zone.")
  assert.match(text, /^n1 +yes +leader +current /m)
  assert.notInclude(printed(onHosts("h1", "h1", "h1")), "survives")
})

it.each([
  ["a fact that a failover needs is unread", { unchecked: [{ ...limit, isOfFailOver: true }] }],
  ["an unread fact holds a stop back", { unchecked: [{ ...limit, blocks: { failover: ["n1"] } }] }],
  [
    "two survivors have no link",
    { findings: [{ code: "e.link", level: "note", impairs: "link", members: ["n2", "n3"], summary: "" }] }
  ]
])("check says only how the members are spread when %s", (_, fields) => {
  const text = printed({ ...healthy, ...fields }, { isVerbose: true })
  assert.include(text, "Its members are spread over 3 hosts and 3 zones.")
  assert.notInclude(text, "survives")
})

const replicas = ["n1", "n2", "n3"].map((id) => ({
  id,
  role: id === "n3" ? "leader" : "voter",
  answers: true,
  lag: 0
}))
const groups = [{ group: "all", leader: "n3", replicas, gain: { verdict: "wellPlaced" } }]

it("check's table agrees with its diagnosis about the leader, and about replicas without a lag", () => {
  const reading = onHosts("h1", "h2", "h3")
  Object.assign(reading.groups[0].copies[1], { state: "behind" })
  Object.assign(reading.groups[0].copies[2], { state: "cutOff" })
  assert.match(printed(reading, { groups }), /n1 .* leader .*\nn2 .* voter +behind .*\nn3 .* voter +cut off /)
})

it("with --without, the answer comes first, and takes the place of the table", () => {
  const text = printed({ ...healthy, unchecked: [limit] }, { groups, without: ["n2"] })
  assert.strictEqual(text, "ok to stop n2\n\ne at u: ok")
})

const streams = (count: number) =>
  Array.from({ length: count }, (_, index) => ({
    ...structuredClone(healthy.groups[0]),
    kind: "stream",
    name: `S${index}`
  }))

it("a healthy cluster takes its table and three more lines, however many groups would gain", () => {
  const gaining = streams(500).map(({ name }, index) => ({
    group: name,
    replicas,
    gain: { verdict: "betterLeader", leader: `n${2 + (index % 2)}`, savesMs: index }
  }))
  const lines = printed({ ...healthy, groups: streams(500), unchecked: [limit] }, { groups: gaining }).split("\n")
  assert.lengthOf(lines, 4 + 3)
  assert.match(lines[3], /^n1 +yes +500 of 500 +500 current/)
  assert.match(lines[6], /^group S499: with n3 as the leader.*499 more groups would gain too$/)
})

it("of many groups, the table shows those in trouble, the leaderless first", () => {
  const many = streams(100)
  for (const group of many.slice(10, 30)) group.copies[2].state = "cutOff"
  Object.assign(many[99], { leader: undefined, isFailingOver: true })
  const text = printed({ ...healthy, groups: many })
  assert.match(text, /^e at u: degraded, with an outage; it is about to fail over by itself: .*S99/)
  assert.match(text, /COPIES\nstream S99 +failing over .*\nstream S10 +n1 +n1 current, n2 current, n3 cut off\n/)
  assert.include(text, "and 16 more groups in trouble")
  assert.notInclude(text, "stream S0 ")
  assert.include(printed({ ...healthy, groups: many }, { isVerbose: true }), "stream S0 ")
})

it("under Sentinel, the table has roles, whom each replica follows, and its lag", async () => {
  const { recording } = casesOf(sentinelSuite).find(({ name }) => name === "sentinel/healthy")
  const text = printed((await judge(sentinelSuite, recording)).reading)
  assert.match(text, /^MEMBER +ANSWERS +ROLE +FOLLOWS +LAG +STATE /m)
  assert.match(text, /^(\S+) +yes +primary +- +- +current [^]*^\S+ +yes +replica +\1 +\S+B +current /m)
  assert.lengthOf(text.match(/^\S+ +yes +Sentinel +- +- +current /gm), 3)
})

it("shows the size of the data against its limit", () => {
  const storage = [{ usedBytes: 3 << 20, limitBytes: 2 ** 31 }, { usedBytes: 1024 }]
  const members = healthy.members.map((member, index) => ({ ...member, storage: storage[index] }))
  assert.match(printed({ ...healthy, members }), /n1 .* 3MiB of 2GiB .*\nn2 .* 1KiB .*\nn3 .* - /)
})

it("lists what is never checked only with --verbose", () => {
  const reading = { ...healthy, unchecked: [limit, { what: "the disks", needs: "the system account" }] }
  const unchecked = (options) => printed(reading, options).match(/(?<=^not checked: )[^;]*/gm)
  assert.deepStrictEqual(unchecked({}), ["the disks"])
  assert.deepStrictEqual(unchecked({ isVerbose: true }), ["your own requests", "the disks"])
  assert.deepStrictEqual(unchecked({ without: ["n2"] }), ["the disks"])
  assert.lengthOf(checked(reading).report.unchecked, 2)
})

const full = { code: "e.full", level: "problem", members: ["n2"], summary: "n2 is full" }

it("a finding has one line with its code, and its remedy and command below", () => {
  const findings = [{ ...full, remedy: "make room", command: "e compact\u001b[2J" }]
  assert.deepStrictEqual(
    printed({ ...healthy, findings })
      .split("\n")
      .slice(0, 5),
    ["e at u: degraded", "! n2 is full [e.full]", "  make room:", "    e compact·[2J", ""]
  )
})

it("with several problems, the first line names the worst", () => {
  const findings = [full, { code: "e.down", level: "outage", members: [], summary: "writes fail" }]
  assert.match(printed({ ...healthy, findings }), /^e at u: degraded, with an outage: writes fail\n/)
})

it("the verdict counts what is muted, and muting makes no stop safe", () => {
  const reading = { ...healthy, findings: [{ ...full, impairs: "copy" }] }
  const text = printed(reading, { muted: ["e.full"] })
  assert.match(text, /^e at u: ok; 1 finding muted\nMEMBER/)
  assert.match(printed(reading, { muted: ["e.full"], without: ["n3"] }), /^not ok to stop n3/)
})

it("members that cannot be reached from here leave the verdict open, unless a problem is known", () => {
  const unseen = { silence: { cause: "refused", detail: "" }, isOutOfReach: true }
  const reading = {
    ...healthy,
    members: healthy.members.map((one, index) => Object.assign({}, one, index > 0 && unseen))
  }
  const text = printed(reading)
  assert.match(
    text,
    /^e at u: unknown: n2 and n3 cannot be reached from here.*\nnote: n2 and n3 cannot be reached from here/
  )
  assert.match(text, /^n2 +not from here +voter +current/m)
  assert.notMatch(text, /^!|survives|Next/m)
  assert.isFalse(checked(reading, { without: ["n2"] }).report.okToStop.isOk)
  assert.strictEqual(checked({ ...reading, findings: [full] }).report.status, "degraded")
})

it("the reason for an open verdict is the note that leaves it open, not an earlier one", () => {
  const findings = [
    { code: "e.other", level: "note", members: [], summary: "unrelated" },
    { code: "e.noTime", level: "note", impairs: "view", members: [], summary: "no time" }
  ]
  assert.match(printed({ ...healthy, findings }), /^e at u: unknown: no time\n/)
})

it.each([
  ["problem", "e at u: degraded"],
  ["outage", "e at u: degraded, with an outage"]
] as const)("check's first line says whether requests fail now: %s", (level, expected) => {
  const findings = [{ code: "e.x", level, members: [], summary: "x" }]
  assert.strictEqual(printed({ ...onHosts("h1", "h2", "h3"), findings }).split("\n")[0], expected)
})

it("--without takes a client address without its scheme", () => {
  const { members, ...rest } = onHosts("h1", "h2", "h3")
  const reading = {
    ...rest,
    members: members.map((one) => Object.assign(one, { address: `http://${one.host}:2379` }))
  }
  const answer = answerStop([{ name: "e", reading }], selectionOf(reading, ["h2:2379"]))
  assert.deepInclude(answer, { isOk: true, members: ["n2"] })
})

it("--without takes a node, a host or a zone, and prefers the node", () => {
  assert.deepStrictEqual(selectionOf(onHosts("n1", "h2", "h3"), ["n1", "h2", "east", "x"]), {
    nodes: ["n1", "x"],
    hosts: ["h2"],
    zones: ["east"]
  })
})

it("names the engines that lack an address", () => {
  assert.strictEqual(unfindable(builtInEngines), "")
  assert.include(unfindable({ trio: defineEngine({ keys: {} }) }), "trio, its defineEngine needs an address")
})

it("a note that only part of a cluster was read leaves the verdict open, unless it is muted", () => {
  const findings = [{ code: "e.noTime", level: "note", impairs: "view", members: [], summary: "no time" }]
  const reading = { ...healthy, findings }
  assert.strictEqual(checked(reading).report.status, "unknown")
  assert.strictEqual(checked(reading, { muted: ["e.noTime"] }).report.status, "ok")
  assert.strictEqual(checked({ ...reading, members: healthy.members.slice(0, 1), groups: [] }).report.status, "ok")
})
