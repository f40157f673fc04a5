import { assert, describe, it } from "@effect/vitest"

import { sentenceOf } from "../../../../src/core/sentencesOf.ts"
import { diagnose } from "../../../../src/engines/core/diagnose.ts"
import type { ClusterView } from "../../../../src/engines/EngineHealth.ts"
import { groupsReading } from "../../../../src/engines/groups/groupsReading.ts"
import { checkAgents } from "../../../../src/features/groups/checkAgents.ts"
import { applyCheck, inherit, noInheritance, noProblems } from "../../../../src/runtime/status/core/problemChanges.ts"
import { blind, gone, observation, situation } from "../../../features/groups/core/observations.ts"

/** The events, and the metric after each poll, when each situation lasts for two polls. */
const watch = (...situations: ReadonlyArray<ClusterView>) => {
  const memories = [noProblems, noProblems]
  const told: Array<string> = []
  const counts: Array<number> = []
  for (const found of situations.flatMap((one) => [one, one])) {
    const reading = groupsReading(found.groups)
    const sources = [diagnose(reading), checkAgents(found, { self: "n1", readings: [reading] })]
    const each = sources.map((source, index) => {
      const [next, { began, count, ended }] = applyCheck(memories[index] ?? noProblems, source)
      memories[index] = next
      told.push(...began.map(sentenceOf), ...ended.map((finding) => `over: ${sentenceOf(finding)}`))
      return count
    })
    counts.push(each.reduce((sum, count) => sum + count))
  }
  return { told, counts }
}

const well = situation([observation("n1"), observation("n2"), observation("n3")])
const oneDown = situation([observation("n1"), observation("n2"), blind("n3")])
/** Agent n3 is gone; `answers` is about its engine node. */
const without = (answers: boolean) =>
  situation([observation("n1"), observation("n2")], { asked: { n3: answers }, away: [gone("n3")] })
const unreachable =
  "n3 does not answer: it refuses connections; if another member fails, the cluster will stop; start n3 (if it exits, read its log)"

describe("a problem is resolved", () => {
  it("when its replica answers, not when a second loss replaces its sentence", () => {
    const twoDown = situation([observation("n1"), blind("n2"), blind("n3")])
    const stopped = "the cluster has no quorum: n2 and n3 are down"
    const [n2, n3] = ["n2", "n3"].map(
      (id) => `${id} does not answer: it refuses connections; start ${id} (if it exits, read its log)`
    )
    assert.deepStrictEqual(watch(oneDown, twoDown, oneDown, well), {
      told: [unreachable, stopped, n2, n3, `over: ${stopped}`, `over: ${n2}`, `over: ${n3}`, `over: ${unreachable}`],
      counts: [0, 1, 1, 3, 1, 1, 0, 0]
    })
  })

  it("when its agent is back, not when the engine node beside it dies too", () => {
    const alone = "n3 has no live agent, so its leaders are not moved; start agent n3"
    assert.deepStrictEqual(watch(without(true), without(false), oneDown).told, [alone, unreachable, `over: ${alone}`])
  })

  it("when status names no problem, though nobody can tell about the replica", () => {
    assert.deepStrictEqual(watch(oneDown, situation([observation("n1"), observation("n2")])).told, [
      unreachable,
      `over: ${unreachable}`
    ])
  })
})

it("a problem begins once although its sentence differs at every check", () => {
  let memory = noProblems
  const changes = [1, 2, 3, 4].map((port) => {
    const summary = `cannot connect from port ${port}`
    const [next, { began, count }] = applyCheck(memory, {
      findings: [{ code: "a.b", level: "problem", members: [], summary }]
    })
    memory = next
    return [began.length, count]
  })
  assert.deepStrictEqual(changes, [
    [0, 0],
    [1, 1],
    [0, 1],
    [0, 1]
  ])
})

describe("a problem that the agents' leader has found", () => {
  const stuck = { code: "x.stuck", level: "problem", members: [], summary: "it is stuck" }

  /** Each check is 10 s after the last: its term, and "!" if it finds the problem, or "?" if it cannot tell. */
  const endsAt = (checks: string) => {
    let memory = noProblems
    let inheritance = noInheritance
    return checks.split(" ").findIndex((check, index) => {
      const checked = { findings: check.endsWith("!") ? [stuck] : [], isUnknown: check.endsWith("?") }
      const now = { term: Number.parseInt(check) || undefined, nowMillis: 10_000 * index }
      inheritance = inherit(inheritance, memory, checked, now)
      const [next, { count, ended }] = applyCheck(memory, checked, inheritance.keys)
      memory = next
      if (index > 0) assert.strictEqual(count, 1 - ended.length)
      return ended.length > 0
    })
  }

  it("ends at once within a term, but not while the source cannot tell", () => {
    assert.strictEqual(endsAt("1! 1! 1"), 2)
    assert.strictEqual(endsAt("1! 1! 1? 1? 1"), 4)
  })

  it("outlasts the time without a leader, and the time that the next one needs to find it", () => {
    assert.strictEqual(endsAt("1! 1! - - - - - - - - - - 2 2 2"), -1)
    assert.strictEqual(endsAt("1! 1! 2! 2 2 2 2 2 2 2 2 2"), 10)
  })

  it("ends at once again when the next leader has found it too", () => assert.strictEqual(endsAt("1! 1! 2 2! 2! 2"), 5))
})
