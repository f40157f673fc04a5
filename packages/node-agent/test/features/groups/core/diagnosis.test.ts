import { resolve } from "@coterie/election/rules"
import { assert, describe, it } from "@effect/vitest"

import { sentencesOf } from "../../../../src/core/sentencesOf.ts"
import { diagnose } from "../../../../src/engines/core/diagnose.ts"
import type { ClusterView } from "../../../../src/engines/EngineHealth.ts"
import { groupsReading } from "../../../../src/engines/groups/groupsReading.ts"
import { checkAgents } from "../../../../src/features/groups/checkAgents.ts"
import type { NoLeader } from "../../../../src/runtime/election/core/leaderless.ts"
import { blind, gone, observation, replica, situation } from "./observations.ts"

const all = [observation("n1"), observation("n2"), observation("n3")]
const leaderless = (agent: string) => ({
  ...observation(agent),
  groups: observation(agent).groups.map(({ leader: _leader, ...group }) => Object.assign(group, { electing: true }))
})
const five = { voters: ["n1", "n2", "n3", "n4", "n5"].map(replica) }
const twoGroups = (agent: string) => ({
  ...observation(agent),
  groups: ["a", "b"].flatMap((group) => observation(agent, agent, { group }).groups)
})
const unseen = { voters: [], self: undefined, leader: undefined } as object

const refuses = (id: string, exposed?: string) =>
  `${id} does not answer: it refuses connections${exposed === undefined ? "" : `; if another member fails, ${exposed} will stop`}; start ${id} (if it exits, read its log)`

const cases: ReadonlyArray<readonly [string, ClusterView, ReadonlyArray<string>]> = [
  ["all is well", situation(all), []],
  [
    "an engine node is silent",
    situation([observation("n1"), observation("n2"), blind("n3")]),
    [refuses("n3", "the cluster")]
  ],
  [
    "one of five is silent",
    situation([observation("n1", "n1", five), blind("n5", "TimedOut", five)], {
      asked: { n2: true, n3: true, n4: true }
    }),
    ["n5 does not answer in time; check its host, its process and the network to it"]
  ],
  [
    "the same is wrong with two groups",
    situation([twoGroups("n1"), twoGroups("n2")], { asked: { n3: false } }),
    [refuses("n3", "groups a and b")]
  ],
  [
    "two of three are silent",
    situation([leaderless("n1"), blind("n2"), blind("n3")]),
    ["the cluster has no quorum: n2 and n3 are down", refuses("n2"), refuses("n3")]
  ],
  [
    "all are silent",
    situation([blind("n1"), blind("n2"), blind("n3")]),
    ["the cluster has no copy that serves: n1, n2 and n3 are down", ...["n1", "n2", "n3"].map((id) => refuses(id))]
  ],
  [
    "nobody leads, though all answer",
    situation([leaderless("n1"), leaderless("n2"), leaderless("n3")]),
    [
      "the cluster has no leader, though enough voters answer; if this persists, check the logs and disks of n1, n2 and n3, and the network between them"
    ]
  ],
  [
    "a reader is silent",
    situation(
      ["n1", "n2", "n3"].map((id) => observation(id, id, { nonVoters: [replica("r1")] })),
      { asked: { r1: false } }
    ),
    [refuses("r1")]
  ],
  [
    "an agent is dead and its engine node lives",
    situation([observation("n1"), observation("n2")], { asked: { n3: true }, away: [gone("n3")] }),
    ["n3 has no live agent, so its leaders are not moved; start agent n3"]
  ],
  [
    "an agent has left, and its engine node lives",
    situation([observation("n1"), observation("n2")], {
      asked: { n3: true },
      away: [gone("n3", { state: "left" })]
    }),
    ["n3 has no live agent, so its leaders are not moved; start agent n3"]
  ],
  [
    "a whole machine is gone",
    situation([observation("n1"), observation("n2")], { asked: { n3: false }, away: [gone("n3")] }),
    [refuses("n3", "the cluster")]
  ],
  [
    "an agent without an engine node is dead",
    situation(all, { away: [gone("x", { replicas: [] })] }),
    ["agent x is dead; start it; if its node is gone for good, run coterie decommission x --dead"]
  ],
  [
    "another node lives at an agent's address",
    situation([observation("n1"), observation("n2")], {
      asked: { n3: true },
      away: [gone("n3", { instead: "N3 lives there, not n3" })]
    }),
    ["agent n3 is not at its address (N3 lives there, not n3); correct node.id there, or membership.peers here"]
  ],
  [
    "a url is wrong from the start",
    situation([observation("n1"), observation("n2"), blind("n3", "Unavailable", unseen)], {
      asked: { n3: true }
    }),
    ["agent n3 cannot read its engine (connection refused); start it, or correct backend.url there"]
  ],
  [
    "an engine node has rejoined at an address that its agent does not know",
    situation([
      ...["n1", "n2"].map((id) =>
        observation(id, id, {
          voters: [replica("n1"), replica("n2"), { id: "n3", address: "new.example:4002" }]
        })
      ),
      blind("n3")
    ]),
    ["agent n3 cannot read its engine (connection refused); start it, or correct backend.url there"]
  ],
  [
    "an engine node is down from the start",
    situation([observation("n1"), observation("n2"), blind("n3", "Unavailable", unseen)], {
      asked: { n3: false }
    }),
    [refuses("n3", "the cluster")]
  ],
  [
    "a login is refused",
    situation([observation("n1"), observation("n2"), blind("n3", "Unauthorized")], { asked: { n3: true } }),
    ["the engine rejects the credentials of agent n3; correct backend.username and backend.password there"]
  ],
  [
    "a url names another store",
    situation(
      [observation("n1"), observation("n2"), observation("n3", "x1", { voters: [replica("x1")], leader: "x1" })],
      {
        asked: { n3: true }
      }
    ),
    [
      "agent n3 watches x1, which belongs to a different engine cluster than the other agents' replicas; correct backend.url there, or name its groups differently"
    ]
  ],
  [
    "a url was copied twice",
    situation([observation("n1"), observation("n2", "n1"), observation("n3", "n1")], {
      asked: { n2: true, n3: true }
    }),
    [
      "n1, n2 and n3 all watch n1, and only n1 decides; set backend.url of n2 and n3 to the engine nodes beside them, a different one for each"
    ]
  ]
]

const sentences = (found: ClusterView, noLeader?: NoLeader) => {
  const reading = groupsReading(found.groups)
  const { findings } = checkAgents(found, { self: "n1", readings: [reading], noLeader })
  return sentencesOf(resolve([...diagnose(reading).findings, ...findings]).findings).problems
}

describe("the verdict on a store", () => {
  it.each(cases)("when %s", (_, found, verdict) => {
    assert.deepStrictEqual(sentences(found), verdict)
  })

  it("does not ask to start agents that run and refuse this one", () => {
    const away = [gone("n2", { refuses: true }), gone("n3", { refuses: true })]
    assert.deepStrictEqual(
      sentences(situation([], { away }), { alive: 1, needed: 2, missing: ["n2", "n3"] }),
      ["n2", "n3"].map(
        (id) =>
          `agent ${id} is running but rejects this agent's messages; give both agents a common key (membership.keys_file)`
      )
    )
  })

  it("names only the wrong id of an agent that the others reject for it, until that is muted", () => {
    const outsiders = [{ id: "N1", instead: "n1", detail: "agent n1 is running at the address of N1" }]
    const view = situation([{ ...observation("n1"), outsiders }], { away: [gone("n2", { refuses: true })] })
    const noLeader = { alive: 1, needed: 3, missing: ["n2", "n3"] }
    const { findings } = checkAgents(view, { self: "n1", readings: [], noLeader })
    const codes = (muted) => resolve(findings, { muted }).findings.map(({ code }) => code)
    assert.deepStrictEqual(codes([]), ["agent.rejected"])
    assert.deepStrictEqual(codes(["agent.rejected"]), ["agent.noLeader", "agent.rejectsUs"])
  })

  it("reports the agents beside an unreachable node once its finding is muted", () => {
    const views = [
      situation([observation("n1"), observation("n2"), blind("n3")]),
      situation([observation("n1"), observation("n2")], { away: [gone("n3")], asked: { n3: false } })
    ]
    const codes = (muted) =>
      views
        .flatMap((view) => {
          const reading = groupsReading(view.groups)
          const context = { self: "n1", readings: [reading], muted: diagnose(reading, { muted }).muted }
          return checkAgents(view, context).findings
        })
        .map(({ code }) => code)
    assert.isEmpty(codes([]))
    assert.deepStrictEqual(codes(["member.silent"]), ["agent.cannotRead", "agent.down"])
  })

  it("rests on a view that has each replica's position", () => {
    const { groups } = situation([observation("n1", "n1", { applied: 9 }), observation("n2", "n2", { applied: 7 })])
    assert.deepStrictEqual(
      groups[0]?.copies.map(({ position }) => position),
      [9, 7, undefined]
    )
  })

  it("when the agents have no majority", () => {
    const lost = { alive: 1, needed: 2, missing: ["n2", "n3"] }
    assert.deepStrictEqual(sentences(situation([]), lost), [
      "the agents have no leader, as 1 of them answers and 2 are needed; start n2 or n3"
    ])
  })
})
