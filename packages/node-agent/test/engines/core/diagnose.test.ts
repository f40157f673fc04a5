import { type EngineMember, type EngineReading, SilenceCause } from "@coterie/election"
import { assert, describe, it } from "@effect/vitest"

import { sentenceOf } from "../../../src/core/sentencesOf.ts"
import { diagnose } from "../../../src/engines/core/diagnose.ts"
import { groupOf, membersOn, readingOf } from "../../support/engineReadings.ts"

const three = membersOn("a", "b", "c")
const current = { n1: "current", n2: "current", n3: "current" } as const
const unreachable = (members: ReadonlyArray<EngineMember>, cause: SilenceCause, ...names: ReadonlyArray<string>) =>
  members.map((member) => (names.includes(member.name) ? { ...member, silence: { cause, detail: "why" } } : member))
const levelsAndCodes = (reading: EngineReading) =>
  diagnose(reading).findings.map(({ code, level }) => `${level} ${code}`)
const sentences = (reading: EngineReading) => diagnose(reading).findings.map(sentenceOf).join("\n")

const shards = (...hosts: ReadonlyArray<string>) => {
  const more = { kind: "shard", rule: "promotion", candidates: ["n1", "n2", "n3", "n4"] } as const
  const groups = [
    groupOf("1", { n1: "current", n2: "current" }, more),
    groupOf("2", { n3: "current", n4: "current" }, more)
  ]
  return readingOf(membersOn(...hosts), ...groups)
}

describe("diagnose", () => {
  it("finds nothing on three current voters on three hosts", () => {
    const { findings, losses, verdict } = diagnose(readingOf(three, groupOf("db", current)))
    assert.deepStrictEqual([verdict, findings, losses.flatMap(({ stops }) => stops)], ["ok", [], []])
  })

  it.for(SilenceCause.literals)("says to start a member only if nothing listens there: %s", (cause) => {
    const reading = readingOf(unreachable(three, cause, "n3"), groupOf("db", { ...current, n3: "down" }))
    const { findings, verdict } = diagnose(reading)
    assert.deepStrictEqual([verdict, findings.map((one) => [one.members, one.cause])], ["degraded", [[["n3"], cause]]])
    assert.strictEqual(sentences(reading).includes("start n3"), cause === "refused")
    assert.include(sentences(reading), "if another member fails, group db will stop")
  })

  it("concludes nothing about groups and hosts from the view of a member that reaches no other", () => {
    const isolated = {
      code: "x.isolated",
      impairs: "view",
      level: "outage",
      cause: "unknown",
      summary: "alone"
    } as const
    const alone = (members: ReadonlyArray<EngineMember>, copies: Parameters<typeof groupOf>[1]) =>
      levelsAndCodes({
        ...readingOf(members, groupOf("db", copies, { leader: undefined })),
        findings: [{ ...isolated, members: members.map(({ name }) => name) }]
      })
    assert.deepStrictEqual(
      [
        alone(unreachable(three, "unknown", "n2", "n3"), { n1: "behind", n2: "down", n3: "down" }),
        alone(membersOn("a"), { n1: "behind" }),
        alone(unreachable(three, "unknown", "n3"), { n1: "behind", n2: "behind", n3: "down" })
      ],
      [["outage x.isolated"], ["outage x.isolated"], ["outage group.noLeader", "outage x.isolated"]]
    )
  })

  it("hides no lost quorum behind a note about an incomplete view", () => {
    const group = groupOf("db", { n1: "current", n2: "down", n3: "down" }, { leader: undefined })
    const findings = [{ code: "x.noTime", impairs: "view", level: "note", members: [], summary: "" }] as const
    assert.include(levelsAndCodes({ ...readingOf(three, group), findings }), "outage group.noQuorum")
  })

  it("concludes nothing from a minority that cannot find the others", () => {
    const members = unreachable(membersOn("a", "b", "c", "d", "e"), "unknown", "n3", "n4", "n5")
    const copies = { n1: "current", n2: "current", n3: "down", n4: "down", n5: "down" } as const
    const finding = {
      code: "x.isolated",
      impairs: "view",
      level: "outage",
      cause: "unknown",
      summary: ""
    } as const
    const reading = readingOf(members, groupOf("db", copies, { leader: undefined }))
    assert.deepStrictEqual(levelsAndCodes({ ...reading, findings: [{ ...finding, members: ["n3", "n4", "n5"] }] }), [
      "outage x.isolated"
    ])
  })

  it.for([
    ["refused", "down"],
    ["timedOut", "unreachable"],
    ["unknown", "unreachable"],
    ["loading", "still loading"],
    ["otherCluster", "not taking part"]
  ] as const)("calls the voters of a lost quorum down only if they refuse: %s", ([cause, word]) => {
    const group = groupOf("db", { n1: "current", n2: "down", n3: "down" }, { leader: undefined })
    assert.include(sentences(readingOf(unreachable(three, cause, "n2", "n3"), group)), `n2 and n3 are ${word}`)
  })

  it("neither counts losses nor offers a removal while the group has no leader", () => {
    const group = groupOf("db", { ...current, n3: "down" }, { leader: undefined, recovery: "recover" })
    const { findings } = diagnose(readingOf(unreachable(three, "refused", "n3"), group), {
      ifGone: () => "remove"
    })
    assert.notMatch(JSON.stringify(findings), /if another member fails|remove/)
  })

  it("does not count losses during an outage that only the engine reports", () => {
    const reading = readingOf(unreachable(three, "refused", "n3"), groupOf("db", { ...current, n3: "down" }))
    const outage = { code: "etcd.noSpace", level: "outage", members: [], summary: "it is full" } as const
    assert.include(sentences(reading), "if another member fails")
    assert.notInclude(sentences({ ...reading, findings: [outage] }), "if another member fails")
  })

  it("does not blame a follower while its leader lacks its links", () => {
    const reading = readingOf(three, groupOf("db", { ...current, n3: "cutOff" }))
    const codesWith = (member: string) =>
      levelsAndCodes({
        ...reading,
        findings: [{ code: "x.link", level: "problem", impairs: "link", members: [member], summary: "" }]
      })
    assert.deepStrictEqual(codesWith("n1"), ["problem x.link"])
    assert.include(codesWith("n2"), "problem copy.cutOff")
  })

  it("names the way out for a member that is gone for good", () => {
    const reading = readingOf(unreachable(three, "refused", "n3"), groupOf("db", { ...current, n3: "down" }))
    const { findings } = diagnose(reading, { ifGone: (name) => `remove ${name}` })
    assert.strictEqual(
      findings[0]?.remedy,
      "start n3 (if it exits, read its log), or if it is gone for good: remove n3"
    )
  })

  it("does not offer to remove a member that holds an only copy", () => {
    const reading = readingOf(unreachable(three, "refused", "n3"), groupOf("db", { n3: "down" }, { leader: undefined }))
    const { findings } = diagnose(reading, { ifGone: (name) => `remove ${name}` })
    assert.strictEqual(
      findings.find(({ code }) => code === "member.silent")?.remedy,
      "start n3 (if it exits, read its log)"
    )
  })

  it("allows that a member runs if only its port for peers has refused", () => {
    const members = unreachable(three, "refused", "n3").map(({ silence, ...member }) =>
      Object.assign(member, { silence: silence && { ...silence, isOfPeerPort: true } })
    )
    assert.include(sentences(readingOf(members, groupOf("db", { ...current, n3: "down" }))), "if it runs, check")
  })

  it("does not blame Coterie's certificates if the members refuse each other's", () => {
    const members = unreachable(three, "certificate", "n3").map(({ silence, ...member }) =>
      Object.assign(member, { silence: silence && { ...silence, isOfPeerPort: true } })
    )
    const { findings } = diagnose(readingOf(members, groupOf("db", { ...current, n3: "cutOff" })))
    assert.strictEqual(findings[0]?.remedy, "correct the members' peer certificates, or the CA that they trust")
  })

  it("does not say to start a member that the others still reach", () => {
    const members = unreachable(three, "refused", "n3").map((member) =>
      Object.assign(member, { isReachedByPeers: true })
    )
    assert.notInclude(sentences(readingOf(members, groupOf("db", current))), "start")
  })

  it.for(["timedOut", "unknown"] as const)("says that the others cannot reach a member either: %s", (cause) => {
    const members = unreachable(three, cause, "n3").map((member) => Object.assign(member, { isReachedByPeers: false }))
    assert.include(sentences(readingOf(members, groupOf("db", current))), "the other members cannot reach it")
  })

  it.for(["otherCluster", "staleAddress"] as const)("advises no change of members without a quorum: %s", (cause) => {
    const group = groupOf("db", { n1: "current", n2: "down", n3: "down" }, { recovery: "recover" })
    const text = sentences(readingOf(unreachable(three, cause, "n2", "n3"), group))
    assert.match(text, /n2 and n3 are (not taking part|unreachable); recover/)
    assert.notMatch(text, /remove it|add it/)
  })

  it("offers no forced recovery while the missing voters run", () => {
    const group = groupOf("db", { n1: "current", n2: "cutOff", n3: "cutOff" }, { recovery: "recover" })
    assert.match(sentences(readingOf(three, group)), /no quorum: .*; they run, so check their logs/)
  })

  it("puts a lost quorum first, once for all groups that lost it", () => {
    const copies = { n1: "behind", n2: "down", n3: "down" } as const
    const reading = readingOf(unreachable(three, "refused", "n2", "n3"), groupOf("a", copies), groupOf("b", copies))
    assert.strictEqual(diagnose(reading).findings[0]?.summary, "groups a and b have no quorum: n2 and n3 are down")
  })

  it("does not call a quorum lost while enough voters run without a leader", () => {
    assert.deepStrictEqual(levelsAndCodes(readingOf(three, groupOf("db", current, { leader: undefined }))), [
      "outage group.noLeader"
    ])
  })

  it("does not call a quorum lost while every member refuses the login", () => {
    const group = groupOf("db", { n1: "unknown", n2: "unknown", n3: "unknown" })
    const found = levelsAndCodes(readingOf(unreachable(three, "login", "n1", "n2", "n3"), group))
    assert.deepStrictEqual(new Set(found), new Set(["problem group.unknown", "problem member.silent"]))
  })

  it("leaves an unreachable member to the engine's finding that explains it", () => {
    const reading = readingOf(unreachable(three, "unknown", "n3"), groupOf("db", { ...current, n3: "down" }))
    const finding = {
      code: "x.notStarted",
      level: "note",
      members: ["n3"],
      cause: "unknown",
      summary: ""
    } as const
    assert.deepStrictEqual(levelsAndCodes({ ...reading, findings: [finding] }), ["note x.notStarted"])
  })

  it("does not blame the network for a missing leader when the engine knows what is wrong with the voters", () => {
    const full = { code: "full", level: "outage", members: ["n1"], summary: "n1 is full" } as const
    const reading = { ...readingOf(three, groupOf("db", current, { leader: undefined })), findings: [full] }
    assert.notInclude(sentences(reading), "network")
  })

  it("names data whose only copy is down", () => {
    const reading = readingOf(unreachable(three, "refused", "n3"), groupOf("SOLO", { n3: "down" }, { kind: "stream" }))
    assert.strictEqual(diagnose(reading).findings[0]?.summary, "stream SOLO has no copy that serves: n3 is down")
  })

  it("turns a replica that stays behind into a problem", () => {
    const reading = readingOf(three, groupOf("db", { ...current, n3: "behind" }))
    assert.deepStrictEqual(
      [1000, 60_000].map((age) => diagnose(reading, { ageOf: () => age }).verdict),
      ["ok", "degraded"]
    )
  })

  it("calls two voters of three on one host a note, unless a free member elsewhere could take one", () => {
    const members = membersOn("a", "a", "b", "c")
    assert.deepStrictEqual(levelsAndCodes(readingOf(members, groupOf("db", current))), [
      "note host.singlePointOfFailure"
    ])
    const movable = groupOf("db", current, { candidates: ["n1", "n2", "n3", "n4"] })
    assert.deepStrictEqual(levelsAndCodes(readingOf(members, movable)), ["problem host.badLayout"])
  })

  it("calls a shard on one host a problem only if every shard could have a replica elsewhere", () => {
    assert.deepStrictEqual(levelsAndCodes(shards("a", "a", "b", "c")), ["problem host.badLayout"])
    assert.include(sentences(shards("a", "a", "b", "c")), "the loss of host a would lose every copy of shard 1")
    assert.deepStrictEqual(levelsAndCodes(shards("a", "a", "a", "b")), ["note host.singlePointOfFailure"])
  })

  it("computes each host's loss from the present state", () => {
    const { losses } = diagnose(
      readingOf(unreachable(three, "refused", "n3"), groupOf("db", { ...current, n3: "down" }))
    )
    assert.deepStrictEqual(
      losses.map(({ stops }) => stops),
      [["group db"], ["group db"], []]
    )
  })
})
