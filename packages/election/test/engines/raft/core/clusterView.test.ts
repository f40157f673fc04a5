import { expect, it } from "vitest"

import { clusterView } from "../../../../src/engines/raft/core/clusterView.ts"
import { raftFacts } from "../../../../src/engines/raft/core/RaftFacts.ts"
import { raftReading } from "../../../../src/engines/raft/core/raftReading.ts"
import { addressRules } from "../../../../src/engines/raft/core/rules/addresses.ts"
import { linkDown } from "../../../../src/engines/raft/core/rules/links.ts"
import { originsAtPeerHosts } from "../../../../src/engines/raft/core/whomToAsk.ts"
import type { NodeState, RaftSurvey } from "../../../../src/engines/raft/RaftSurvey.ts"

const engine = {
  rules: [...addressRules("e"), linkDown("e", "")],
  recovery: "",
  unchecked: [],
  storageOf: () => undefined,
  position: { name: "index", of: () => undefined }
}
const judge = (survey: RaftSurvey<NodeState>) =>
  raftReading(
    "g",
    raftFacts(survey, () => false),
    engine
  )

const member = (id: string, origin = `http://${id}`) => ({
  id,
  name: id,
  isVoter: true,
  peerAddress: id,
  origin
})

it("a member that announces an unknown name and answers elsewhere is a problem, but its copy counts", () => {
  const members = [member("a"), member("b", "http://gone")]
  const answers = ["a", "b"].map((id) => {
    const state = { id, members, leader: "a", log: { term: 1, committed: 1, applied: 1 }, links: new Map() }
    return { origin: `http://${id}`, first: state, last: state }
  })
  const silence = { cause: "nameNotFound", detail: "ENOTFOUND" }
  const survey = {
    local: "http://a",
    answers,
    silences: new Map([["http://gone", silence]]),
    remembered: [member("a"), member("b")]
  }
  const { findings, groups } = judge(survey)
  expect(findings).toMatchObject([
    {
      level: "problem",
      summary: "b runs, but announces http://gone to clients, whose host name is not found"
    }
  ])
  expect(groups[0].copies.map(({ state }) => state)).toEqual(["current", "current"])
})

it("a silent member is sought on its peer host only while its peers reach it", () => {
  const members = [member("a"), { ...member("b", "http://gone:7"), peerAddress: "b:9" }]
  const sought = ["up", { cause: "refused", detail: "" }].map((link) => {
    const state = { id: "a", members, leader: "a", links: new Map([["b", link]]) }
    const view = clusterView({
      local: "http://a:8",
      answers: [{ origin: "http://a:8", first: state, last: state }],
      silences: new Map([["http://gone:7", { cause: "refused", detail: "" }]]),
      remembered: []
    })
    return Array.from(originsAtPeerHosts(view).keys())
  })
  expect(sought).toEqual([["http://b:7", "http://b:8"], []])
})

it.for([
  { port: "refused", back: "up", impairs: undefined },
  { port: "refused", back: { cause: "unknown", detail: "" }, impairs: "link" },
  { port: "answers", back: "up", impairs: "link" }
])("a link that works one way counts only where a closed peer port explains it: %o", ({ back, impairs, port }) => {
  const members = ["a", "b", "c"].map((id) => member(id))
  const links = new Map([
    ["b", new Map([["c", { cause: "unknown", detail: "" }]])],
    ["c", new Map([["b", back]])]
  ])
  const answers = members.map(({ id, origin }) => {
    const log = { term: 1, committed: 1, applied: 1 }
    const state = { id, members, leader: "a", log, links: links.get(id) ?? new Map() }
    return { origin, first: state, last: state }
  })
  const survey = {
    local: "http://a",
    answers,
    silences: new Map(),
    peerPorts: new Map([["c", { state: port }]]),
    remembered: []
  }
  const [finding] = judge(survey).findings
  expect([finding.code, finding.impairs]).toEqual(["e.linkDown", impairs])
})

const readingOf = (members: ReadonlyArray<ReturnType<typeof member>>, asked: object, links = new Map()) => {
  const answers = Object.entries(asked).map(([id, origin]) => {
    const state = { id, members, leader: "a", log: { term: 1, committed: 1, applied: 1 }, links }
    return { origin, first: state, last: state }
  })
  const survey = { local: answers[0].origin, answers, silences: new Map(), remembered: [] }
  return judge(survey)
}

it("a member that announces localhost is a problem, also when it is the one that is asked", () => {
  const members = [member("a", "http://localhost:1"), member("b")]
  const { findings } = readingOf(members, { a: "http://a", b: "http://b" })
  expect(findings).toMatchObject([{ code: "e.wrongAddress", level: "problem", members: ["a"] }])
})

it("members that all announce localhost are set up for clients beside them", () => {
  const members = [member("a", "http://localhost:1"), member("b", "http://localhost:1")]
  expect(readingOf(members, { a: "http://localhost:1" }).findings).toEqual([])
})

it("members that all announce localhost are a problem for a client that comes from another host", () => {
  const members = [member("a", "http://localhost:1"), member("b", "http://localhost:1")]
  const { findings } = readingOf(members, { a: "http://10.0.0.1:1" })
  expect(findings.map(({ code, members: named }) => `${code} ${named.join()}`)).toEqual([
    "e.wrongAddress a",
    "e.wrongAddress b"
  ])
})

it("a member without a known origin is loading if the node that was found on its host says so", () => {
  const members = [member("a"), { ...member("b"), origin: undefined }]
  const state = { id: "a", members, leader: "a", links: new Map([["b", { cause: "unknown", detail: "" }]]) }
  const view = clusterView({
    local: "http://a",
    answers: [{ origin: "http://a", first: state, last: state }],
    silences: new Map([[members[1].peerAddress, { cause: "loading", detail: "" }]]),
    remembered: []
  })
  expect(view.members[1].silence?.cause).toBe("loading")
})

it("a silence that only the peers have met says so", () => {
  const members = [member("a"), { ...member("b"), origin: undefined }]
  const links = new Map([["b", { cause: "refused", detail: "" }]])
  expect(readingOf(members, { a: "http://a" }, links).members[1].silence).toMatchObject({
    cause: "refused",
    isOfPeerPort: true
  })
})

it("a peer address on localhost is a note on a single member, and a problem among others", () => {
  const local = { ...member("a"), peerAddress: "localhost:2380" }
  const levels = [[local], [local, member("b")]].map((members) =>
    readingOf(members, { a: "http://a" }).findings.map(({ code, level }) => `${code} ${level}`)
  )
  expect(levels).toEqual([["e.wrongAddress note"], ["e.wrongAddress problem"]])
})

it("a peer address on localhost explains why another member answers in its place, but no other silence", () => {
  const causes = ["http://b", "http://silent"].map((origin) => {
    const members = [{ ...member("a", origin), peerAddress: "localhost:4002" }, member("b")]
    return readingOf(members, { b: "http://b" }).findings.map(({ cause, code }) => [code, cause])
  })
  expect(causes).toEqual([[["e.wrongAddress", "staleAddress"]], [["e.wrongAddress", undefined]]])
})

it("on one machine, a peer address on localhost is a problem only if it is another member's", () => {
  const named = ["localhost:4002", "localhost:4004"].map((peerAddress) => {
    const members = [
      { ...member("a"), peerAddress: "127.0.0.1:4002" },
      { ...member("b"), peerAddress }
    ]
    return readingOf(members, { a: "http://a" }).findings.flatMap((finding) => finding.members)
  })
  expect(named).toEqual([["b"], []])
})

it.for([
  ["a proxy that adds TLS", "https://proxy", (id: string) => `http://${id}`, true],
  ["localhost, which all members announce", "http://localhost:1", () => "http://localhost:1", true],
  ["a member that alone has TLS", "https://a", (id: string) => (id === "a" ? "https://a" : `http://${id}`), false]
] as const)("through %s, the others are out of reach, or else at fault", ([, local, originOf, isOutOfReach]) => {
  const members = ["a", "b"].map((id) => member(id, originOf(id)))
  const reading = readingOf(members, { a: local }, new Map([["b", "up"]]))
  expect([reading.members[1].isOutOfReach === true, reading.findings.length === 0]).toEqual([
    isOutOfReach,
    isOutOfReach
  ])
})
