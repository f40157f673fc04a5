/** The findings, from the nodes' reports. */
import { applyRules } from "@coterie/election/rules"
import { assert, it } from "vitest"

import { causesIn } from "../../../../../src/features/replicas/findings/core/causes.ts"
import { explainGroup } from "../../../../../src/features/replicas/findings/core/explainGroup.ts"
import { replicasRules } from "../../../../../src/features/replicas/findings/core/rules.ts"
import { makePlanner } from "../../../../../src/features/replicas/scheduler/makePlanner.ts"
import { groupReportsOf } from "../../../../../src/features/replicas/state/core/ClusterState.ts"
import { groupStatuses } from "../../../../../src/features/replicas/state/core/groupStatus.ts"
import { resolveWithCauses } from "../../../../../src/runtime/status/core/causes.ts"

const three = ["n1", "n2", "n3"]

/** A round with the group t1, whose voters are named as their nodes. Its track, if any, has lasted for a minute. */
const roundOf = ({ voters = three, learners = [], wanted = { t1: 3 }, nodes = {}, progressByGroup = [], ...more }) => {
  const view = { leader: "n1", term: 1, voters, learners }
  const nodeOf = (id: string) => {
    const replicas = nodes[id]?.state === "dead" ? [] : [{ group: "t1", name: id, isRunning: true, view }]
    const groupReports = groupReportsOf(id, { replicas, intents: [], retired: [], admitted: [] })
    return [id, { id, state: "up", groupReports, ...nodes[id] }]
  }
  const state = {
    nodes: new Map(voters.map(nodeOf)),
    wanted: new Map(Object.entries(wanted)),
    progressByGroup: new Map(
      progressByGroup.map((progress) => [
        "t1",
        Object.assign({ stepSince: 0, givenUp: [], unreachableSince: new Map() }, progress)
      ])
    ),
    identities: new Map(),
    replaceMillis: 300_000
  }
  const cluster = { ...state, groups: groupStatuses(state), beginning: new Map() }
  return {
    cluster,
    plan: makePlanner()(cluster),
    policy: { mode: "act" },
    agentVoters: ["n3"],
    now: 60_000,
    ...more
  }
}

const findings = (given) =>
  applyRules(replicasRules, roundOf(given)).map(({ code, summary }) => `${code.replace("replicas.", "")}: ${summary}`)

const cases = {
  "agents in different modes": [
    { nodes: { n2: { mode: "advise" } }, coordinator: "n1" },
    ["modesDiffer: replicas.mode is act on the coordinator n1, but not on n2"]
  ],
  "a whole group": [{}, []],
  "a surplus voter": [{ voters: [...three, "n4"] }, ["tooMany: group t1 has more voters than wanted"]],
  "a dead node": [
    { nodes: { n3: { state: "dead" } } },
    [
      "tooFew: group t1 has fewer working voters than wanted",
      "deadAgentVoter: agent n3 is down, and no other agent has taken its vote in the agents' own election"
    ]
  ],
  "a drain without a target": [
    { nodes: { n3: { isDrained: true } } },
    ["stranded: no node can take a new replica of group t1"]
  ],
  "a wanted group that was never created": [
    { wanted: { t1: 3, t2: 3 } },
    ["unavailable: group t2 cannot be read or repaired (t2: no live node has a replica)"]
  ],
  "a group that is not wanted": [
    { wanted: {} },
    ["unmanaged: the host's wanted() omits group t1, so nothing is moved or deleted there"]
  ],
  "an operator's read-only node": [
    { learners: ["reader"] },
    ["foreignMember: a member of group t1 is named after no node, and is never changed (reader)"]
  ],
  "a step that the engine refuses": [
    { progressByGroup: [{ kind: "Change", summary: "remove n3", failure: "the user needs the role root" }] },
    ["stuck: group t1 is stuck (t1: cannot remove n3: the user needs the role root)"]
  ],
  "a step that was blocked a moment ago": [
    { progressByGroup: [{ kind: "Blocked", summary: "n2 is down" }], now: 1000 },
    []
  ],
  "a move without progress": [
    { progressByGroup: [{ kind: "Wait", summary: "waiting for n4 to catch up", move: { progressAt: 0 } }] },
    ["stuck: group t1 is stuck (t1: waiting for n4 to catch up)"]
  ]
}

for (const [name, [facts, expected]] of Object.entries(cases))
  it(`reports what is wrong with ${name}`, () => assert.deepStrictEqual(findings(facts), expected))

const refused = (id) => {
  const report = {
    replicas: [{ group: "t1", name: id, isRunning: true }],
    intents: [],
    retired: [],
    admitted: []
  }
  return [id, { groupReports: groupReportsOf(id, report), denied: [{ group: "t1", remedy: "add the user" }] }]
}

it("a group that refuses the agents shows that as the cause, and gets no advice to recover", () => {
  const round = roundOf({ nodes: Object.fromEntries(three.map(refused)) })
  const resolved = resolveWithCauses(causesIn(round), applyRules(replicasRules, round), [])
  assert.deepStrictEqual(
    resolved.findings.map(({ code, role }) => `${role} ${code}`),
    ["cause replicas.permissionMissing", "consequence replicas.unavailable"]
  )
  assert.strictEqual(explainGroup(round.cluster.groups.get("t1"), round).at(-1), "add the user")
})
