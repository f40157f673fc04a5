import { assert, describe, it } from "@effect/vitest"

import { missedTargets } from "../../src/platform/PlatformRun.ts"

const node = (name, replicas, agentCpuMillis, engineCpuMillis) => ({
  node: name,
  replicas,
  agentCpuMillis,
  engineCpuMillis
})
const phase = (name, seconds, agentCpuMillis, more = {}) => ({
  name,
  seconds,
  term: 1,
  nodes: [node("n1", 10, 0, 10_000), node("n2", 10, agentCpuMillis, 10_000)],
  ...more
})
const missed = (...phases) => missedTargets({ title: "etcd", phases: [phase("start", 400, 90_000), ...phases] })

describe("a platform", () => {
  it("meets its targets with its replicas' time at rest, a join as long as the start, and one leader", () => {
    assert.isEmpty(missed(phase("rest", 100, 10_000), phase("join", 400, 90_000)))
  })

  it("meets them on a machine that is ten times as slow, and beside nodes with few replicas or none", () => {
    const nodes = [node("n1", 10, 60_000, 100_000), node("n2", 0, 5000, 0), node("n3", 9, 5000, 100)]
    assert.isEmpty(missed(phase("rest", 100, 0, { nodes }), phase("join", 401, 0, { nodes })))
  })

  it("misses them with a busier agent, a longer join or another term, and says by how much", () => {
    assert.deepStrictEqual(missed(phase("rest", 100, 10_100, { term: 3 }), phase("join", 401, 0, { term: 5 })), [
      "etcd: the agents elected a leader during the rest (term 1 to 3)",
      "etcd: at rest, the agent of n2 took 101 % of its replicas' processor time; the target is 100 %",
      "etcd: the join took 401 s; the target is the 400 s in which all groups were created"
    ])
  })

  it("says what an unfinished join lacks", () => {
    assert.deepStrictEqual(missed(phase("join", 420, 0, { unfinished: "2 moves are open" })), [
      "etcd: the join did not end within 420 s: 2 moves are open"
    ])
  })
})
