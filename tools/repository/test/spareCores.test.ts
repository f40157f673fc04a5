import { assert, it } from "vitest"

import { untilSpare } from "../src/spareCores.ts"

/** How long a file waits for half a core, on a machine with so many spare cores at each time. */
const waitedMillis = async (spareAt) => {
  let now = 0
  let spare = 0
  await untilSpare(0.5, {
    nowMillis: () => now,
    spareMillis: () => spare,
    sleep: async (millis) => {
      spare += spareAt(now) * millis
      now += millis
    }
  })
  return now
}

it.for([
  ["at once on an idle machine", () => 2, 1000],
  ["when a core has become free", (now) => (now < 5000 ? 0.4 : 1), 6000],
  ["after 30 s on a machine that stays busy", () => 0, 30_000]
] as const)("a file with real processes starts %s", async ([, spareAt, expected]) => {
  assert.strictEqual(await waitedMillis(spareAt), expected)
})
