import { assert, it } from "@effect/vitest"

import { afterCount } from "../../../src/features/processHost/core/excess.ts"

const over = (applied, committed) => ({ bytes: 101, log: { applied, committed } })
const behind = { bytes: 101 }
const opening = {}
const fits = { bytes: 100 }
const noResponse = (seconds) => Array.from({ length: seconds })

/** The second at which the replica is stopped, with one poll a second and a limit of 100. */
const stopOf = (counts) => {
  let excess
  const second = counts.findIndex((count, index) => (excess = afterCount(excess, count, 100, 1000 * index))?.mustStop)
  return second === -1 ? "never" : second
}

it.each([
  ["is current", 1, [over(5, 5), over(5, 5)]],
  ["is idle after an election", 2, [over(4, 5), over(4, 5), over(4, 5)]],
  ["is always busy", 2, [over(4, 9), over(12, 20), over(25, 30)]],
  ["has shrunk during its response", "never", [over(4, 9), over(9, 9), fits]],
  ["does not respond", 10, noResponse(40)],
  ["responds now and then, and fits", "never", [...noResponse(9), fits, ...noResponse(9), fits]],
  ["catches up with a deletion", "never", [opening, behind, ...noResponse(20), over(4, 9), fits]],
  ["never catches up", 30, Array.from({ length: 40 }, () => behind)]
])("a replica with long files that %s is stopped at second %s", (_, second, counts) =>
  assert.strictEqual(stopOf(counts), second)
)
