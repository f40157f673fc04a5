import type { ReplicaGroup } from "@coterie/election"
import { assert, describe, it } from "@effect/vitest"

import { answerStop } from "../../../src/engines/core/answerStop.ts"
import { okToStop } from "../../../src/engines/core/okToStop.ts"
import { groupOf, membersOn, readingOf } from "../../support/engineReadings.ts"

const five = membersOn("a", "a", "b", "b", "c")
const current = { n1: "current", n2: "current", n3: "current", n4: "current", n5: "current" } as const

const vote = (...names: ReadonlyArray<string>) =>
  groupOf("primaries", Object.fromEntries(names.map((name) => [name, "current"] as const)), {
    rule: "vote"
  })

const whyNot = (group: ReplicaGroup, ...names: ReadonlyArray<string>) => okToStop(readingOf(five, group), names).reasons

const withLearner = (group: ReplicaGroup): ReplicaGroup => ({
  ...group,
  copies: [...group.copies, { member: "n5", state: "down", canLead: false }]
})

const finding = (impairs, members, summary) => ({
  code: "x.y",
  level: "problem",
  impairs,
  members,
  summary
})

describe("okToStop", () => {
  it("lets a minority stop, and no more", () => {
    const reading = readingOf(five, groupOf("db", current))
    assert.deepStrictEqual(okToStop(reading, ["n2", "n3"]), { isOk: true, reasons: [], notes: [] })
    assert.deepStrictEqual(okToStop(reading, ["n2", "n3", "n4"]).reasons, [
      "group db would stop, because no majority would remain"
    ])
  })

  it("says why the only primary may not stop", () => {
    const group = groupOf("db", { n1: "current", n2: "current" }, { rule: "promotion" })
    const copies = group.copies.map((copy) => ({ ...copy, canLead: copy.member === "n1" }))
    assert.deepStrictEqual(whyNot({ ...group, copies }, "n1"), [
      "group db would stop, because no replica can take over"
    ])
    assert.deepStrictEqual(whyNot(vote("n1"), "n1"), ["group primaries would stop, because no other member votes"])
  })

  it("does not ask a member of a vote to catch up", () => {
    const group = groupOf("primaries", { ...current, n5: "unknown" }, { rule: "vote" })
    assert.deepStrictEqual(whyNot(group, "n2"), ["it could not be checked whether n5 takes part in group primaries"])
  })

  it("counts a member that is down already, once", () => {
    const reading = readingOf(five, groupOf("db", { ...current, n5: "down" }))
    assert.deepStrictEqual(
      [["n2"], ["n2", "n5"], ["n2", "n3"]].map((names) => okToStop(reading, names).isOk),
      [true, true, false]
    )
  })

  it("names the member whose absence makes the stop unsafe", () => {
    const { reasons } = okToStop(readingOf(five, groupOf("db", { ...current, n5: "down" })), ["n2", "n3"])
    assert.deepStrictEqual(reasons, ["group db would stop, because n5 is not taking part"])
  })

  it("blames no member whose return would change nothing", () => {
    const three = groupOf("db", { n1: "current", n2: "current", n3: "down" })
    assert.deepStrictEqual(
      [
        whyNot(withLearner(groupOf("db", { n1: "current" })), "n1"),
        whyNot(three, "n1", "n2"),
        whyNot(withLearner(three), "n2"),
        whyNot(withLearner(groupOf("db", { n1: "current", n2: "current" }, { rule: "promotion", copiesMin: 2 })), "n2")
      ],
      [
        ["group db would stop, because no majority would remain"],
        ["group db would stop, because no majority would remain"],
        ["group db would stop, because n3 is not taking part"],
        ["group db would stop, because n5 is not taking part"]
      ]
    )
  })

  it("allows no stop while no member can be read", () => {
    const members = membersOn("a").map((member) => Object.assign(member, { silence: { cause: "login", detail: "" } }))
    const reading = readingOf(members, groupOf("db", { n1: "unknown" }, { leader: undefined }))
    assert.include(okToStop(reading, ["n1"]).reasons, "no member of group db can be read")
  })

  it("calls no replica behind while its group has no leader", () => {
    const reading = readingOf(five, groupOf("db", { ...current, n5: "behind" }, { leader: undefined }))
    assert.deepStrictEqual(okToStop(reading, ["n2"]).reasons, [
      "there is an outage already: group db has no leader, though enough voters answer"
    ])
  })

  it.for(["behind", "cutOff", "unknown"] as const)("waits for a remaining replica that is %s", (state) => {
    const reading = readingOf(five, groupOf("db", { ...current, n5: state }))
    assert.deepStrictEqual([okToStop(reading, ["n2"]).isOk, okToStop(reading, ["n5"]).isOk], [false, true])
  })

  it("lets only the members with impaired replicas stop", () => {
    const findings = [finding("copy", ["n4", "n5"], "other data")]
    const reading = { ...readingOf(five, groupOf("db", current)), findings }
    assert.deepStrictEqual(
      [["n2"], ["n5"], ["n2", "n5"]].map((names) => okToStop(reading, names).reasons),
      [["n4 and n5 cannot stand in: other data"], [], ["n4 cannot stand in: other data"]]
    )
  })

  it("lets no impaired replica stop while there is no sound one", () => {
    const shard = groupOf("a", { n1: "current", n2: "current" }, { rule: "promotion" })
    const reading = { ...readingOf(five, shard), findings: [finding("copy", ["n1", "n2"], "disk full")] }
    assert.deepStrictEqual(okToStop(reading, ["n1"]).reasons, ["n2 cannot stand in: disk full"])
  })

  it("lets nothing stop on the view of one member", () => {
    const reading = {
      ...readingOf(five, groupOf("db", current)),
      findings: [finding("view", ["n1"], "alone")]
    }
    assert.deepStrictEqual(okToStop(reading, ["n2"]).reasons, ["alone"])
    assert.deepStrictEqual(answerStop([{ name: "e", reading }], { nodes: ["unseen"], hosts: [], zones: [] }), {
      isOk: false,
      members: ["unseen"],
      reasons: ["alone"],
      notes: []
    })
  })

  it("keeps a majority that can reach each other", () => {
    const findings = [finding("link", ["n2", "n3"], "no link")]
    const three = groupOf("db", { n1: "current", n2: "current", n3: "current" })
    const reasons = (group: typeof three, name: string) =>
      okToStop({ ...readingOf(five, group), findings }, [name]).reasons
    assert.deepStrictEqual(reasons(three, "n1"), ["group db may stop, because no link"])
    assert.deepStrictEqual(reasons(three, "n2"), [])
    assert.deepStrictEqual(reasons(groupOf("db", current), "n1"), [])
    assert.deepStrictEqual(reasons(groupOf("db", { n1: "current", n3: "current", n4: "current" }), "n1"), [])
  })

  it("does not count on a link to a member without a vote", () => {
    const group = withLearner(groupOf("db", { n1: "current", n2: "current", n3: "current" }))
    const findings = [finding("link", ["n1", "n5"], "no link")]
    assert.deepStrictEqual(okToStop({ ...readingOf(five, group), findings }, ["n2"]).reasons, [])
  })

  it("keeps the last member to which clients can connect", () => {
    const [n1, n2, n3] = membersOn("a", "b", "c")
    const members = [n1, n2, { ...n3, silence: { cause: "refused", detail: "" }, isReachedByPeers: true }]
    const reading = {
      ...readingOf(members, groupOf("db", { n1: "current", n2: "current", n3: "current" })),
      findings: [{ ...finding(undefined, ["n2"], "wrong address"), cause: "nameNotFound" }]
    }
    assert.deepStrictEqual(
      ["n1", "n2", "n3"].map((name) => okToStop(reading, [name]).reasons),
      [["clients can connect only to n1"], [], []]
    )
  })

  it("asks for the other addresses when it knows one member and no group", () => {
    assert.match(okToStop(readingOf(membersOn("a")), ["n1"]).reasons.join(), /give every member's address$/)
  })

  it("says that stopping a leader pauses writes", () => {
    assert.match(okToStop(readingOf(five, groupOf("db", current)), ["n1"]).notes.join(), /group db will pause/)
  })

  it("lets a primary stop only if a current replica may take over, and the other primaries can vote for it", () => {
    const shard = groupOf("1", { n1: "current", n4: "current" }, { rule: "promotion" })
    const barred = {
      ...shard,
      copies: shard.copies.map((copy) => ({ ...copy, canLead: copy.member === "n1" }))
    }
    const readings = [
      readingOf(five, shard, vote("n1", "n2", "n3")),
      readingOf(five, shard, vote("n1", "n2")),
      readingOf(five, barred)
    ]
    assert.deepStrictEqual(
      readings.map((reading) => okToStop(reading, ["n1"]).isOk),
      [true, false, false]
    )
  })

  it("lets a primary that refuses writes stop, if a sound replica can take over", () => {
    const outage = { ...finding("copy", ["n1"], "its disk is full"), level: "outage" }
    const isOk = (replica: string, name: string, rule = "promotion") => {
      const shard = groupOf("1", { n1: "current", n2: "current", n4: replica }, { rule })
      return okToStop({ ...readingOf(five, shard), findings: [outage] }, [name]).isOk
    }
    assert.deepStrictEqual(
      [isOk("current", "n1"), isOk("behind", "n1"), isOk("current", "n4"), isOk("current", "n1", "quorum")],
      [true, false, false, false]
    )
  })

  it("says no during an outage", () => {
    const outage = { code: "x", level: "outage", members: [], summary: "the disk is full" } as const
    const { reasons } = okToStop({ ...readingOf(five, groupOf("db", current)), findings: [outage] }, ["n2"])
    assert.deepStrictEqual(reasons, ["there is an outage already: the disk is full"])
  })
})

describe("answerStop", () => {
  const db = { name: "db", reading: readingOf(five, groupOf("db", current)) }
  const nothing = { nodes: [], hosts: [], zones: [] }

  it("finds members by name, address and host", () => {
    assert.deepInclude(answerStop([db], { ...nothing, nodes: ["n5", "b:4003"], hosts: ["a"] }), {
      isOk: false,
      members: ["n5", "n3", "n1", "n2"]
    })
  })

  it("refuses a name that matches no member, and an empty selection", () => {
    const there = "nodes: n1, n2, n3 and 2 more; hosts: a, b and c"
    assert.deepStrictEqual(answerStop([db], { ...nothing, nodes: ["n2", "n9"] }), {
      mistake: `the engine has no node n9; ${there}`
    })
    assert.deepStrictEqual(answerStop([db], nothing), { mistake: `name a node, a host or a zone; ${there}` })
  })

  it("says no for a zone while a member's zone is not known", () => {
    const members = five.map((member, index) => (index === 0 ? member : { name: member.name, zone: `z${index}` }))
    assert.deepInclude(answerStop([{ ...db, reading: { ...db.reading, members } }], { ...nothing, zones: ["z1"] }), {
      reasons: ["the zone of n1 is not known; name the nodes instead"]
    })
  })

  it("says no if any engine on the host would stop, or cannot be read", () => {
    const small = { name: "small", reading: readingOf(membersOn("c"), groupOf("solo", { n1: "current" })) }
    const hostC = { ...nothing, hosts: ["c"] }
    assert.deepInclude(answerStop([db], hostC), { isOk: true })
    assert.deepInclude(answerStop([db, small], hostC), {
      reasons: ["small: group solo would stop, because no copy would remain"]
    })
    assert.deepInclude(answerStop([db, { name: "other", reading: readingOf([]) }], hostC), { isOk: false })
  })
})

const answer = (reading, node, more = {}) =>
  answerStop([{ name: "db", reading }], { nodes: [node], hosts: [], zones: [], ...more })

const mayStop = (reading, more?) => ["n1", "n2", "n3"].filter((node) => answer(reading, node, more).isOk)

describe("what bears on a stop", () => {
  const three = membersOn("a", "b", "c")
  const group = groupOf("db", { n1: "current", n2: "current", n3: "current" })
  const withFinding = (fields) => ({
    ...readingOf(three, group),
    findings: [{ code: "x.y", level: "problem", members: ["n1", "n2"], summary: "it is so", ...fields }]
  })

  it.each([
    [{ atStop: "unsafe" }, ["n3"]],
    [{ atStop: "unsafeAsLeader" }, ["n2", "n3"]],
    [{ level: "outage" }, []],
    [{ level: "outage", atStop: "safe" }, ["n1", "n2", "n3"]]
  ])("a finding with %o lets %o stop", (fields, names) => assert.deepStrictEqual(mayStop(withFinding(fields)), names))

  it("says so when --ignore does not waive a finding", () =>
    assert.match(
      answer(withFinding({ atStop: "unsafe" }), "n1", { ignored: ["x.y"] }).reasons.at(-1),
      /^--ignore does not waive x.y/
    ))

  it("a faulty or lagging replica that can never lead blocks nothing, unless writes need it", () => {
    const copies = [...group.copies, { member: "n4", canLead: false, state: "cutOff" }]
    const reading = (more) => ({
      ...readingOf(five.slice(0, 4), { ...group, copies, ...more }),
      findings: [finding("copy", ["n4"], "it differs")]
    })
    assert.lengthOf(mayStop(reading({})), 3)
    assert.lengthOf(mayStop(reading({ rule: "promotion" })), 3)
    assert.isEmpty(mayStop(reading({ rule: "promotion", copiesMin: 2 })))
  })

  it("the outage of a group blocks only the members that hold it", () =>
    assert.deepStrictEqual(mayStop(readingOf(five, group, groupOf("other", { n4: "down", n3: "current" }))), [
      "n1",
      "n2"
    ]))

  it.each([{ level: "outage" }, { impairs: "view" }])(
    "so does a driver's finding about one group, with %o",
    (fields) => {
      const other = groupOf("db:2", { n3: "current", n4: "current", n5: "current" })
      const findings = [{ ...finding(undefined, ["n4"], "it is full"), subject: "group db:2: quota", ...fields }]
      assert.deepStrictEqual(mayStop({ ...readingOf(five, group, other), findings }), ["n1", "n2"])
    }
  )

  it("a member that has its turn in a restart counts as stopped", () => {
    const reading = readingOf(three, group)
    assert.deepStrictEqual(mayStop(reading, { inTurn: ["n2"] }), ["n2"])
    assert.include(
      answer(reading, "n3", { inTurn: ["n2"] }).reasons.at(-1),
      "n2 has its turn in a restart, so it counts as stopped"
    )
  })
})
