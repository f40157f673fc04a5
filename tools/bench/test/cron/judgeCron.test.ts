import { expect, it } from "vitest"

import { judgeCron } from "../../src/cron/judgeCron.ts"

/** Lines are `replica kind tick second`, in periods of 2 s. */
const judge = (lines, crashes = []) =>
  judgeCron({
    events: lines.map((line) => {
      const [replica, kind, tick, second] = line.split(" ")
      return { replica: Number(replica), kind, job: "report", tick: Number(tick), atMillis: 1000 * second }
    }),
    crashes: new Map(crashes),
    periodMillis: 2000,
    leaseMillis: 10_000,
    first: 1,
    last: 20
  })

it("finds a second run, an overlap, and a skip without a cause", () => {
  const twice = ["0 saw 1 2", "0 began 1 2", "1 began 1 2.3", "1 ended 1 2.4", "0 ended 1 5"]
  expect(judge([...twice, "1 saw 2 4", "1 began 2 4", "1 ended 2 4.1", "0 saw 3 6"])).toMatchObject([
    { runs: 2, overlaps: false },
    { runs: 1, overlaps: true },
    { runs: 0, isWarnedOf: false, wasBlocked: false }
  ])
})

it("lets a crash excuse a skip only if it cut a call short, and only for about a lease", () => {
  const later = ["1 saw 3 6", "1 warned 3 8", "1 saw 12 24"]
  const blocked = (lines) => judge([...lines, ...later], [[0, 3500]]).map(({ wasBlocked }) => wasBlocked)
  expect(blocked(["0 saw 1 2"])).toEqual([false, true, false])
  expect(blocked(["0 saw 1 2", "0 returned 1 2.1"])).toEqual([false, false, false])
})
