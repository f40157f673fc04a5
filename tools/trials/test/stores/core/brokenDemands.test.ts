import { expect, it } from "vitest"

import { brokenDemands } from "../../../src/stores/core/brokenDemands.ts"
import { planSeed, shardCount, timetable } from "../../../src/stores/core/planSeed.ts"

const plan = { ...planSeed("etcd", 1), jobs: 1 }
const began = (process, at) => ({
  of: "job",
  process,
  at,
  report: { _tag: "Began", job: "job-0", tick: 0, token: at }
})
const works = ["the leader", "tick 1 of job-0", ...Array.from({ length: shardCount }, (_, shard) => `shard ${shard}`)]
const good = [began("a", 100), ...works.map((work) => ({ of: "worked", work, process: "b", at: 27_000 }))]

const judge = (events) =>
  brokenDemands(plan, { events, firstTickAt: 0, deathAt: timetable.deathMillis, victim: "a" }, new Set())

it("passes a run whose work resumes in about one lease", () => expect(judge(good)).toEqual([]))

it.each([
  [/^interrupted on a healthy store/, [...good, { of: "interrupted", work: "the leader", process: "a", at: 9000 }]],
  [/^not started before/, good.slice(1)],
  [/^not resumed .*: shard 5$/, good.slice(0, -1)],
  [/^not resumed .*: the leader$/, good.with(1, { ...good[1], at: 30_000 })],
  [/^ranTwice/, [...good, began("b", 200)]]
])("finds %s", (line, events) => expect(judge(events)).toEqual([expect.stringMatching(line)]))
