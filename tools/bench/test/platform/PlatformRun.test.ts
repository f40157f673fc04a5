import { assert, describe, it } from "@effect/vitest"

import { missedTargets } from "../../src/platform/PlatformRun.ts"

const phase = (name, seconds, agentCpuMillis, more = {}) => ({
  name,
  seconds,
  term: 1,
  nodes: [{ agentCpuMillis: 0 }, { agentCpuMillis }],
  ...more
})
const missed = (...phases) => missedTargets({ title: "etcd", phases: [phase("start", 400, 90_000), ...phases] })

describe("a platform", () => {
  it("meets its targets with 6 % of a core at rest, a join of five minutes, and one leader", () => {
    assert.isEmpty(missed(phase("rest", 100, 6000), phase("join", 300, 90_000)))
  })

  it("misses them with a busier agent, a longer join or another term, and says by how much", () => {
    assert.deepStrictEqual(missed(phase("rest", 100, 6100, { term: 3 }), phase("join", 301, 0, { term: 5 })), [
      "etcd: the agents elected a leader during the rest (term 1 to 3)",
      "etcd: an agent at rest took 6.1 % of a core; the target is 6 %",
      "etcd: the join took 301 s; the target is 300 s"
    ])
  })

  it("says what an unfinished join lacks", () => {
    assert.deepStrictEqual(missed(phase("join", 420, 0, { unfinished: "2 moves are open" })), [
      "etcd: the join did not end within 420 s: 2 moves are open"
    ])
  })
})
