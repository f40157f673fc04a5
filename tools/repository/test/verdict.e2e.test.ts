/** What turns CI red: the real configuration and the scripts of `.ci/run`, on a few small test files. */
import { spawnSync } from "node:child_process"
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { assert, it, onTestFinished } from "vitest"

import { root } from "../src/Sources.ts"

const imports = `
import * as fc from "fast-check"
import { beforeAll, describe, it } from "vitest"
`

/** Runs the files as `.ci/run` does. */
const ci = (seed: number, files: Readonly<Record<string, string>>) => {
  const cwd = mkdtempSync(join(tmpdir(), "coterie-verdict-"))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  symlinkSync(join(root, "node_modules"), join(cwd, "node_modules"))
  writeFileSync(join(cwd, "vitest.config.mjs"), `export { default } from "${join(root, "vitest.config.ts")}"`)
  writeFileSync(join(cwd, "package.json"), `{ "type": "module" }`)
  mkdirSync(join(cwd, "packages/a/test"), { recursive: true })
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(cwd, `packages/a/test/${name}.test.ts`), imports + text)

  const env = {
    PATH: process.env["PATH"],
    COTERIE_SEED: String(seed),
    COTERIE_TIER: "gate"
  }
  const node = (script: string, ...args: ReadonlyArray<string>) =>
    spawnSync(process.execPath, [join(root, script), ...args], { cwd, env, encoding: "utf8" })
  const testsPass = node("node_modules/vitest/vitest.mjs", "run", "--no-cache").status === 0
  const { status, stdout } = node("tools/repository/src/test-summary.ts")
  return { passes: [testsPass, status === 0], summary: stdout, lastLine: stdout.trimEnd().split("\n").at(-1) }
}

/** Its only input is below 5 with the seed 7, and not with the seed 8. */
const property = `it("holds", () => fc.assert(fc.property(fc.noBias(fc.nat(9)), (n) => n >= 5), { numRuns: 1 }))`

it("a property that fails on the run's seed is red, and names the seed", () => {
  const { lastLine, passes, summary } = ci(7, { property })
  assert.deepStrictEqual([passes, lastLine], [[false, false], "0 passed, 1 failed, 0 skipped"], summary)
  assert.match(summary, /FAILED: packages\/a\/test\/property.test.ts > holds\n.*\n\{ seed: 7,/)
  assert.include(summary, "COTERIE_SEED=7\n")
})

it("another seed and a skip with a reason are green, and the skip is named", () => {
  const skip = `it("needs wings", ({ skip }) => skip("the engine cannot fly"))`
  const { lastLine, passes, summary } = ci(8, { property, skip })
  assert.deepStrictEqual([passes, lastLine], [[true, true], "1 passed, 0 failed, 1 skipped"], summary)
  assert.include(summary, "SKIPPED: the engine cannot fly\n  packages/a/test/skip.test.ts > needs wings")
})

it("an unhandled rejection is red and named", () => {
  const rejects = `it("forgets a promise", async () => {
    void Promise.reject(new Error("nobody awaits this"))
    await new Promise(setImmediate)
  })`
  const { lastLine, passes, summary } = ci(8, { "engine.long": rejects })
  assert.deepStrictEqual([passes, lastLine], [[false, false], "1 passed, 1 failed, 0 skipped"], summary)
  assert.match(
    summary,
    /UNHANDLED ERROR\nUnhandled Rejection while .*engine.long.test.ts ran\nError: nobody awaits this/
  )
})

it("a skip without a reason, a hook that fails and a worker that dies are red", () => {
  const { passes, summary } = ci(8, {
    silent: `it.skipIf(true)("hides", () => {})`,
    hook: `describe("suite", () => { beforeAll(() => { throw new Error("no cluster") }); it("waits", () => {}) })`,
    "dies.sim": `it("dies", () => void process.kill(process.pid, "SIGKILL"))`
  })
  assert.deepStrictEqual(passes, [false, false], summary)
  assert.deepStrictEqual(summary.match(/^SKIPPED.*/gm), [
    "SKIPPED WITHOUT A REASON: packages/a/test/silent.test.ts > hides"
  ])
  assert.include(summary, "FAILED: packages/a/test/hook.test.ts > suite\nError: no cluster")
  assert.include(summary, "UNHANDLED ERROR")
})

it("a global setup that fails is red and named", () => {
  // End-to-end files need the bundled programs, which this directory lacks.
  const { passes, summary } = ci(8, { "agent.e2e": `it("passes", () => {})` })
  assert.deepStrictEqual(passes, [false, false], summary)
  assert.match(summary, /UNHANDLED ERROR[^]*bundlePrograms/)
})
