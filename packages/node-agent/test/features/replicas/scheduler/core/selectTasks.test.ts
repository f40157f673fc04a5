import { assert, it } from "vitest"

import { selectTasks } from "../../../../../src/features/replicas/scheduler/core/selectTasks.ts"

const policy = { mode: "act", isPaused: false, movesPerNode: 2, backpressureCpu: 0.8 }

/**
 * Each group has five voters, of which `working` respond, and a planned move to n9. Returns the groups whose move
 * begins.
 */
const begins = (groups: Record<string, { working: number; cause: string }>, cpu = 0, shed = new Map()) => {
  const entries = Object.entries(groups)
  const pictures = entries.map(([group, { working }]) => {
    const voters = [0, 1, 2, 3, 4].map((index) => ({ isUp: index < working }))
    return [group, { group, wanted: 5, voters, replicas: [{}], moves: [], isSettled: working === 5 }]
  })
  const cluster = {
    groups: new Map(pictures),
    nodes: new Map([["n1", { id: "n1", cpu }]]),
    beginning: new Map()
  }
  const moves = new Map(entries.map(([group, { cause }]) => [group, { group, to: "n9", cause }]))
  return selectTasks(cluster, { moves, drops: new Map(), shed }, policy, { busy: new Set(), now: 0 })
    .filter(({ planned }) => planned !== undefined)
    .map(({ group }) => group)
}

const balance = { working: 5, cause: "balance" }
const draining = { working: 5, cause: "draining" }

it("gives a node's few slots to the weakest groups first, and to balancing last", () => {
  const repairs = { weak: { working: 4, cause: "dead" }, weakest: { working: 3, cause: "dead" } }
  assert.deepStrictEqual(begins({ balance, draining, ...repairs }), ["weakest", "weak"])
  assert.deepStrictEqual(begins({ balance, draining }), ["draining", "balance"])
})

it("holds only balancing back while a host is busy", () =>
  assert.deepStrictEqual(begins({ balance, draining }, 0.9), ["draining"]))

it("moves a replica off a nearly full disk while a host is busy", () =>
  assert.deepStrictEqual(begins({ balance, full: balance }, 0.9, new Map([["full", "n1"]])), ["full"]))

it("the unfinished move of a suspended group takes no slot from a repair", () => {
  const base = { wanted: 3, voters: [], members: [], replicas: [{}], moves: [] }
  const registered = { tenancy: { isSuspended: true } }
  const groups = new Map([
    ["full", { ...base, group: "full", registered, moves: [{ node: "n9", cause: "dead" }] }],
    ["other", { ...base, group: "other" }]
  ])
  const plan = { moves: new Map([["other", { group: "other", to: "n9", cause: "dead" }]]), drops: new Map() }
  const cluster = { groups, nodes: new Map(), beginning: new Map() }
  const tasks = selectTasks(cluster, plan, { ...policy, movesPerNode: 1 }, { busy: new Set(), now: 0 })
  assert.deepStrictEqual(
    tasks.map(({ planned }) => planned?.group),
    ["other"]
  )
})

const mebibyte = 2 ** 20

it.each([
  { groups: "empty", replica: { databaseBytes: 20_000, sizeBytes: 128 * mebibyte }, begun: 8 },
  { groups: "middling", replica: { sizeBytes: 128 * mebibyte }, begun: 4 },
  { groups: "large", replica: { databaseBytes: 4096 * mebibyte }, begun: 2 },
  { groups: "unmeasured", replica: {}, begun: 2 },
  { groups: "empty", replica: { databaseBytes: 20_000 }, movesPerNode: 3, begun: 3 }
])(
  "moves $begun $groups groups to a node at a time, with movesPerNode $movesPerNode",
  ({ begun, movesPerNode, replica }) => {
    const names = Array.from({ length: 12 }, (_, index) => `g${index}`)
    const statusOf = (group) => ({ group, wanted: 3, voters: [], replicas: [replica], moves: [], isSettled: true })
    const cluster = {
      groups: new Map(names.map((name) => [name, statusOf(name)])),
      nodes: new Map(),
      beginning: new Map()
    }
    const plan = {
      moves: new Map(names.map((group) => [group, { group, to: "n9", cause: "balance" }])),
      drops: new Map()
    }
    const tasks = selectTasks(cluster, plan, { ...policy, movesPerNode }, { busy: new Set(), now: 0 })
    assert.lengthOf(
      tasks.filter(({ planned }) => planned !== undefined),
      begun
    )
  }
)
