import { assert, describe, it } from "vitest"

import { judge } from "../../../../src/replicas/builtIn/core/judge.ts"

const calm = {
  groups: [],
  outages: [],
  moves: 0,
  directions: [],
  endings: [],
  healings: [],
  restarts: [],
  largeMoves: [],
  backups: [],
  noises: []
}

it.each([
  [{ backups: [{ name: "a.db", lacks: 0 }], noises: [{ story: "noise", marks: [], deleted: [] }] }, []],
  [{ backups: [{ name: "a.db", lacks: 2 }] }, ["the backup a.db lacks 2 acknowledged writes"]],
  [{ backups: [{ name: "a.db", lacks: 0, damage: "page 3" }] }, ["the backup a.db is damaged: page 3"]]
])("an unattended run with %j gives %j", (change, broken) => {
  assert.deepStrictEqual(judge({ ...calm, ...change }), broken)
})

const markOf = (replica, reason) => ({ marks: [{ replica, reason }] })

describe("after the disk of n1 was full", () => {
  it.each([
    [markOf("n1 of t1", "it differs"), ["n1 of t1 was marked as damaged after that: it differs"]],
    [markOf("n2.a of t1", "a snapshot"), ["n2.a of t1 was marked as damaged after that: a snapshot"]],
    [{ ...markOf("n1.a of t1", "a snapshot"), deleted: ["n1.a of t1"] }, []],
    [{ ...markOf("n1 of t1", "a snapshot"), deleted: ["n1 of t2"] }, ["n1 of t2 was deleted after that"]],
    [{ deleted: ["n1 of t1"], mayMove: true }, []]
  ])("%j gives %j", (change, broken) => {
    const noise = { story: "that", fullDisks: ["n1"], marks: [], deleted: [], ...change }
    assert.deepStrictEqual(judge({ ...calm, noises: [noise] }), broken)
  })
})

describe("after a deletion or a recovery that n1 has confirmed at 2 s", () => {
  const ending = {
    group: "t1",
    id: "old",
    urls: ["a", "b"],
    fromMs: 1000,
    confirmed: { node: "n1", atMs: 2000 }
  }
  const verdictOn = (node, ...answers) =>
    judge({
      ...calm,
      endings: [ending],
      directions: answers.map(([askedMs, id, ...urls]) => ({ node, group: "t1", askedMs, id, urls }))
    })

  it("an agent that has not heard of it may name the old replicas", () => {
    assert.isEmpty(verdictOn("n2", [500, undefined], [3000, "old", "a"], [4000, "new", "c"]))
    assert.isEmpty(verdictOn("n1", [1500, "old", "a"]))
  })

  it.each([
    ["has confirmed it", "n1", [[3000, "old", "a"]]],
    [
      "has said that the group is gone",
      "n2",
      [
        [1500, undefined],
        [3000, "old", "a"]
      ]
    ],
    ["gives the new id", "n2", [[3000, "new", "c", "b"]]]
  ])("an agent that %s must not", (_, node, answers) => {
    assert.deepStrictEqual(verdictOn(node, ...answers), [
      `${node} sent a client to the old replicas of t1 at 3.0 s, though it knew of their end`
    ])
  })
})

describe("a restart of all agents", () => {
  const smooth = { writes: 9, failures: [], before: ["n1 (7)"], after: ["n1 (7)"] }

  it.each([
    [{}, []],
    [{ after: ["n1 (8)"] }, ["n1 (7) did not outlive the restart of the agents"]],
    [{ failures: ["refused"] }, ["1 writes failed during the restart of the agents: refused"]],
    [{ writes: 0 }, ["no write was acknowledged during the restart of the agents"]]
  ])("with %j gives %j", (change, broken) => {
    assert.deepStrictEqual(judge({ ...calm, restarts: [{ ...smooth, ...change }] }), broken)
  })
})

it("a disk that hangs may pause writes for 10 s, and no longer", () => {
  const healings = [10_000, 10_100].map((pauseMs) => ({ kind: "stalledXfs", node: "n1", pauseMs }))
  assert.deepStrictEqual(judge({ ...calm, healings }), ["stalledXfs at n1 paused writes for 10.1 s"])
})
