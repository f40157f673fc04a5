import { assert, it } from "vitest"

import { makeAdmission, waitMillisMax } from "../src/spareCores.ts"

/** A machine with so many spare cores at each moment. `admittedAt` waits for room, and gives the time then. */
const admissionOn = (spareAt: (millis: number) => number) => {
  let now = 0
  let spare = 0
  const pass = (millis: number) => {
    spare += spareAt(now) * millis
    now += millis
  }
  const admit = makeAdmission(0.5, {
    nowMillis: () => now,
    spareMillis: () => spare,
    sleep: async (millis) => pass(millis)
  })
  return { pass, admittedAt: () => admit().then(() => now) }
}

it("a test waits until the machine has room, and the short ones after it don't wait", async () => {
  const { admittedAt, pass } = admissionOn((millis) => (millis === 30_000 ? 0.6 : 0.4))
  assert.strictEqual(await admittedAt(), 31_500)
  pass(1000)
  assert.strictEqual(await admittedAt(), 32_500)
})

it("a test does not wait if the machine has had room since the previous one", async () => {
  const { admittedAt, pass } = admissionOn((millis) => (millis < 20_000 ? 0.6 : 0.4))
  assert.strictEqual(await admittedAt(), 1500)
  pass(20_000)
  assert.strictEqual(await admittedAt(), 21_500)
  pass(20_000)
  assert.isAbove(await admittedAt(), 41_500)
})

it("a test runs at last on a machine that never has room, and a later one waits again", async () => {
  const { admittedAt, pass } = admissionOn(() => 0)
  assert.strictEqual(await admittedAt(), waitMillisMax)
  pass(60_000)
  assert.strictEqual(await admittedAt(), 2 * waitMillisMax + 60_000)
})
