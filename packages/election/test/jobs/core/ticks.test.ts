import * as fc from "fast-check"
import { assert, it } from "vitest"

import { asRecorded, judgeTick, type Tick } from "../../../src/jobs/core/ticks.ts"

const at = (atMillis: number, id = "other"): Tick => ({
  job: "report",
  atMillis,
  periodMillis: 1000,
  id
})

it.each([
  ["the first tick of a leader", [], 0, "due"],
  ["a late claim after an older tick", [at(4000)], 999, "due"],
  ["a late claim after a period", [at(4000)], 1000, "expired"],
  ["a tick half a period after the last", [at(4500)], 0, "due"],
  ["a tick less than half a period after the last", [at(4501)], 0, "done"],
  ["a tick less than half a period before the last", [at(5499)], 0, "done"],
  ["a tick that a later one has overtaken", [at(6000)], 600, "done"],
  ["a record from the future", [at(5500)], 0, "dueDespiteFuture"],
  ["a clock that was set back since the tick", [at(5000)], -3000, "done"],
  ["its own write, whose answer was lost", [at(5000, "own")], 10, "due"]
] as const)("judges %s", (...[, record, ageMillis, verdict]) => {
  assert.strictEqual(judgeTick(record, at(5000, "own"), 5000 + ageMillis), verdict)
})

const small = (max: number) => fc.integer({ min: 0, max })

/** How many of the ticks at these times run. */
const countRuns = (times, periodMillis = 1000) => {
  let record = []
  return times.filter((atMillis, index) => {
    const tick = { ...at(atMillis, String(index)), periodMillis }
    const isDue = judgeTick(record, tick, atMillis) === "due"
    if (isDue) record = [asRecorded(record, tick)]
    return isDue
  }).length
}

it("runs about once in a period, whenever the replicas' timers have started", async () => {
  await fc.assert(
    fc.property(fc.array(small(999), { minLength: 1, maxLength: 30 }), (phases) => {
      const times = Array.from({ length: 100 }, (_, round) => phases.map((phase) => 1000 * round + phase)).flat()
      assert.closeTo(countRuns(times.toSorted((one, other) => one - other)), 101.5, 2.5)
    })
  )
})

it("runs a monthly job with a period of 31 days in every month", () => {
  const months = Array.from({ length: 240 }, (_, month) => Date.UTC(2030, month))
  assert.strictEqual(countRuns(months, 31 * 86_400_000), 240)
})

it("runs no tick twice, and skips none that a leader holds within a period, whoever leads when", async () => {
  // A timer fires up to 200 ms late, and the clocks differ by up to 290 ms: together less than half a period.
  const replica = fc.record({
    skew: small(290),
    delays: fc.array(small(200), { minLength: 10, maxLength: 10 })
  })
  const turns = fc.array(fc.record({ leader: small(2), realMillis: small(11_000) }), {
    minLength: 10,
    maxLength: 80
  })
  await fc.assert(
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
        const verdict = judgeTick(record, tick, nowMillis)
        if (verdict === "due") {
          assert.notInclude(ran, round)
          ran.push(round)
          record = [asRecorded(record, tick)]
        } else if (verdict === "done") assert.isAtLeast(Math.max(...ran), round)
        else assert.deepStrictEqual([verdict, nowMillis - tick.atMillis >= 1000], ["expired", true])
      }
    }),
    { numRuns: 500 }
  )
})
