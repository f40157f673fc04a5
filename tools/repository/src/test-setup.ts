/**
 * Runs before each test file. Gives the run's seed to fast-check and to `Math.random`, from which Effect's `Random` and
 * `it.prop` draw. Also measures the file's processor time for the report.
 */
import { createHash } from "node:crypto"
import { existsSync, readFileSync } from "node:fs"

import { configureGlobal } from "fast-check"
import { afterAll, beforeEach, TestRunner } from "vitest"

const seed = Number(process.env["COTERIE_SEED"])
const { file } = TestRunner.getCurrentSuite()

/** Each file and each test starts its own sequence (sfc32), so a test that runs alone draws the same numbers. */
const seedMathRandom = (test: string): void => {
  const hash = createHash("sha256").update(`${seed} ${file.name} ${test}`).digest()
  let [a = 0, b = 0, c = 0, d = 0] = [0, 4, 8, 12].map((offset) => hash.readInt32LE(offset))
  Math.random = () => {
    const sum = (a + b + d) | 0
    d = (d + 1) | 0
    a = b ^ (b >>> 9)
    b = (c + (c << 3)) | 0
    c = (((c << 21) | (c >>> 11)) + sum) | 0
    return (sum >>> 0) / 2 ** 32
  }
}

configureGlobal({ seed })
seedMathRandom("")
beforeEach(({ task }) => seedMathRandom(task.fullTestName))

/** Of this process and its children that have ended; 0 without Linux's `/proc`. */
const processorSeconds = (): number => {
  if (!existsSync("/proc/self/stat")) return 0
  const fields = readFileSync("/proc/self/stat", "utf8")
    .replace(/^.*\) /, "")
    .split(" ")
  return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / 100
}

const before = processorSeconds()
afterAll(() => void Object.assign(file.meta, { processorSeconds: processorSeconds() - before }))
