import { assert, it } from "@effect/vitest"

import {
  agentBlockers,
  agentEdits,
  type AgentsFacts
} from "../../../../src/features/decommission/core/agentsOutlook.ts"

const facts: AgentsFacts = {
  node: "n1",
  replacement: undefined,
  voters: ["n1", "n2", "n3"],
  staying: ["n2", "n3"],
  isAlive: true,
  isDead: false,
  isListedPeer: true,
  storeAddresses: [],
  leavingAddresses: ["a:2379"],
  newAddresses: new Map(),
  seed: undefined
}

const problems = (change: Partial<AgentsFacts>) => agentBlockers({ ...facts, ...change }).map(({ problem }) => problem)
const verbs = (change: Partial<AgentsFacts>) =>
  agentEdits({ ...facts, ...change }).map((edit) => edit.split(" ", 2).join(" "))

it("a voter may leave only while the other listed voters are a majority", () => {
  assert.deepStrictEqual(problems({}), [])
  assert.deepStrictEqual(problems({ staying: ["n2", "n4"] }), [
    "without n1, only 1 of the agents' 3 voters would be left"
  ])
  assert.deepStrictEqual(problems({ node: "n4", staying: ["n2"] }), [])
})

it("the only agent cannot take itself out", () => {
  assert.deepStrictEqual(problems({ voters: [], staying: [] }), ["n1 is the only agent, and cannot take itself out"])
})

it("the last address of the lease store stays, and any other is an edit", () => {
  assert.match(problems({ voters: [], storeAddresses: ["a:2379"] }).join(), /lease store only at a:2379/)
  const spare = { voters: [], isListedPeer: false, storeAddresses: ["a:2379", "b:2379"] }
  assert.deepStrictEqual([problems(spare), verbs(spare)], [[], ["take a:2379"]])
})

it("the lists of the store's addresses and of seeds do not shrink with a replacement", () => {
  const lists = {
    storeAddresses: ["a:2379", "b:2379"],
    newAddresses: new Map([["a:2379", "d:2379"]]),
    seed: "a:7483"
  }
  assert.match(
    agentEdits({ ...facts, voters: [], isListedPeer: false, replacement: "n4", ...lists }).join("\n"),
    /^replace a:2379 with d:2379 in election.store .*\nreplace a:7483 in membership.seeds .*\nstart an agent beside n4[^\n]*$/
  )
})

it("a living voter leaves the list after its replacement has joined it, a dead one before", () => {
  assert.deepStrictEqual(verbs({ replacement: "n4" }), ["add n4", "take n1", "stop the"])
  assert.deepStrictEqual(verbs({ replacement: "n4", isAlive: false }), ["take n1", "add n4"])
  assert.deepStrictEqual(verbs({ replacement: "n1" }), [])
})
