import * as fc from "fast-check"
import { assert, it } from "vitest"

import { jobsMax, judgeTick, type Tick, withTick } from "../../../src/jobs/core/ticks.ts"

const at = (atMillis: number, id = "other", job = "report"): Tick => ({
  job,
  atMillis,
  periodMillis: 1000,
  id
})

it.each([
  ["the first tick of a leader", [], 0, false, "due"],
  ["a catch-up without a record", [], 0, true, "unknown"],
  ["a catch-up with only another job's record", [at(4000, "other", "mail")], 0, true, "unknown"],
  ["a catch-up after an older tick", [at(4000)], 999, true, "due"],
  ["a catch-up after a period", [at(4000)], 1000, true, "expired"],
  ["a tick half a period after the last", [at(4500)], 0, false, "due"],
  ["a tick less than half a period after the last", [at(4501)], 0, false, "done"],
  ["a tick less than half a period before the last", [at(5499)], 0, false, "done"],
  ["a tick that a later one has overtaken", [at(6000)], 600, true, "done"],
  ["a record from the future", [at(5500)], 0, false, "dueDespiteFuture"],
  ["a clock that was set back since the tick", [at(5000)], -3000, true, "done"],
  ["its own write, whose answer was lost", [at(5000, "own")], 10, false, "due"]
] as const)("judges %s", (...[, record, ageMillis, isCatchUp, verdict]) => {
  assert.strictEqual(judgeTick(record, at(5000, "own"), { nowMillis: 5000 + ageMillis, isCatchUp }), verdict)
})

const small = (max: number) => fc.integer({ min: 0, max })

it("runs no tick twice, and skips none that a leader holds within a period, whoever leads when", () => {
  // A timer fires up to 200 ms late, and the clocks differ by up to 290 ms: together less than half a period.
  const replica = fc.record({
    skew: small(290),
    delays: fc.array(small(200), { minLength: 10, maxLength: 10 })
  })
  const turns = fc.array(fc.record({ leader: small(2), realMillis: small(11_000) }), {
    minLength: 10,
    maxLength: 80
  })
  fc.assert(
    fc.property(fc.tuple(replica, replica, replica), turns, (replicas, turns) => {
      let record: ReadonlyArray<Tick> = [at(-1000)]
      const ran = [] as Array<number>
      const claimed = new Set<string>()
      for (const { leader, realMillis } of turns.toSorted((one, other) => one.realMillis - other.realMillis)) {
        const { delays, skew }: { delays: Array<number>; skew: number } = replicas[leader]
        const nowMillis = realMillis - skew
        const round = delays.findLastIndex((delay, index) => 1000 * index + delay <= nowMillis)
        const tick = at(1000 * round + delays[round], `${leader} ${round}`)
        if (round < 0 || claimed.has(tick.id)) continue
        claimed.add(tick.id)
        const verdict = judgeTick(record, tick, { nowMillis, isCatchUp: true })
        if (verdict === "due") {
          assert.notInclude(ran, round)
          ran.push(round)
          record = withTick(record, tick) ?? []
        } else if (verdict === "done") assert.isAtLeast(Math.max(...ran), round)
        else assert.deepStrictEqual([verdict, nowMillis - tick.atMillis >= 1000], ["expired", true])
      }
    }),
    { numRuns: 500 }
  )
})

it("a full record fits into a note, takes its own jobs, and makes room only by forgetting idle ones", () => {
  const period = 366 * 86_400_000
  const tick = (index: number, atMillis = 2e12) => ({
    ...at(atMillis, Number.MAX_SAFE_INTEGER.toString(36), String(index).padStart(64, "x")),
    periodMillis: period
  })
  const full = Array.from({ length: jobsMax }, (_, index) => tick(index))
  assert.isBelow(JSON.stringify({ version: 1, ticks: full }).length, 32_768)
  assert.lengthOf(withTick(full, tick(0)) ?? [], jobsMax)
  assert.isUndefined(withTick(full, tick(-1, 2e12 + period)))
  assert.lengthOf(withTick(full, tick(-1, 2e12 + 2 * period)) ?? [], 1)
})
