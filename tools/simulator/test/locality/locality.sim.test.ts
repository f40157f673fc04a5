/**
 * Locality's core under faults; a failure prints the command that replays it. The nightly run has twenty times the
 * seeds, and `npm run sim -- locality --runs 1000` as many as you like.
 */
import { assert, describe, it } from "vitest"

import { localityReport, replay } from "../../src/locality/cli.ts"
import { EngineGroup } from "../../src/locality/EngineGroup.ts"
import { runPlacement } from "../../src/locality/run.ts"
import { Watch } from "../../src/locality/Watch.ts"
import { firstSeed, seedCount } from "../seedCount.ts"

describe("agents that place leaders, whatever happens around them", () => {
  it.each([3, 5])("%s nodes: no handover too many or too soon, and a good leader in the end", (nodes) => {
    const command = { nodes, runs: seedCount(20), firstSeed, json: false }
    for (const row of localityReport(command)) {
      assert.isUndefined(row.failure, replay(row))
      assert.isAbove(row.handOvers, row.runs, "the faults leave something to do")
      assert.isBelow(row.regretMillis, 5)
    }
  })

  it("a run notices agents that move a group again too soon", () => {
    const broken = [2, 6].map((seed) => runPlacement({ nodes: 5, seed, limits: { cooldownMillis: 0 } }).broken)
    assert.match(broken.join(), /handed over \d+ s after the last time/)
  })

  it("a run notices agents that leave the leader where it is bad", () => {
    const broken = [1, 2, 3].map((seed) => runPlacement({ nodes: 5, seed, limits: { mode: "advise" } }).broken)
    assert.match(broken.join(), /is not content: advised/)
  })
})

/** What the watch says of handovers in a group of three, one after the other. */
const complaintAbout = (act: (group: EngineGroup, watch: Watch) => void): string | undefined => {
  const group = new EngineGroup(["a", "b", "c"], "a", (handOver) => watch.handedOver(handOver))
  const watch = new Watch(group, 600_000)
  act(group, watch)
  return watch.broken
}

const hour = 3_600_000

const move = (group: EngineGroup, target: string, atMillis: number) =>
  group.handOver({ from: group.leader ?? "", target, term: group.term }, atMillis)

const onto = (target: string, prepare: (group: EngineGroup, watch: Watch) => void = () => {}) =>
  complaintAbout((group, watch) => {
    prepare(group, watch)
    move(group, target, hour)
  })

describe("the watch over handovers", () => {
  it("lets one pass, and another after an election", () => {
    const complaint = complaintAbout((group, watch) => {
      move(group, "b", hour)
      group.elect("a", 2 * hour)
      watch.changed(2 * hour)
      move(group, "b", 3 * hour)
    })
    assert.isUndefined(complaint)
  })

  it.each([
    ["within the cooldown", /handed over 300 s after/, 300_000],
    ["while nothing changed", /handed over twice while nothing changed/, hour]
  ])("says no to a second one %s", (_, message, pauseMillis) => {
    const complaint = complaintAbout((group) => {
      move(group, "b", hour)
      move(group, "c", hour + pauseMillis)
    })
    assert.match(complaint ?? "", message)
  })

  it("says no to a dead, a draining and an unknown target", () => {
    assert.match(onto("b", ({ down }) => down.set("b", 0)) ?? "", /b, which is dead/)
    assert.match(onto("b", (_, watch) => watch.drains("b", 0)) ?? "", /b, which drains/)
    assert.match(onto("x") ?? "", /x, which does not vote/)
  })
})
