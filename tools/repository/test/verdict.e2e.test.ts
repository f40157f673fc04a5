/** What turns CI red: the real configuration and the scripts of `.ci/run`, on a few small test files. */
import { spawnSync } from "node:child_process"
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { assert, it, onTestFinished } from "vitest"

import { mayRunAgain } from "../src/mayRunAgain.ts"
import { root } from "../src/Sources.ts"

const imports = `
import { existsSync, writeFileSync } from "node:fs"
import * as fc from "fast-check"
import { beforeAll, describe, it } from "vitest"
`

/** Runs the files as `.ci/run` does. */
const ci = (seed: number, files: Readonly<Record<string, string>>, failedRuns = ["all"]) => {
  const cwd = mkdtempSync(join(tmpdir(), "coterie-verdict-"))
  onTestFinished(() => rmSync(cwd, { recursive: true }))
  symlinkSync(join(root, "node_modules"), join(cwd, "node_modules"))
  writeFileSync(join(cwd, "vitest.config.mjs"), `export { default } from "${join(root, "vitest.config.ts")}"`)
  writeFileSync(join(cwd, "package.json"), `{ "type": "module" }`)
  mkdirSync(join(cwd, "packages/a/test/ui"), { recursive: true })
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(cwd, `packages/a/test/${name}.test.ts`), imports + text)

  const env = {
    PATH: process.env["PATH"],
    COTERIE_SEED: String(seed),
    COTERIE_REQUIRE_ENGINES: "1",
    COTERIE_REPORT: "all"
  }
  const node = (script: string, ...args: ReadonlyArray<string>) =>
    spawnSync(process.execPath, [join(root, script), ...args], { cwd, env, encoding: "utf8" })
  const testsPass =
    node("node_modules/vitest/vitest.mjs", "run", "--no-cache").status === 0 ||
    node("tools/repository/src/test-again.ts", ...failedRuns).status === 0
  const { status, stdout } = node("tools/repository/src/test-summary.ts")
  return { passes: [testsPass, status === 0], summary: stdout, lastLine: stdout.trimEnd().split("\n").at(-1) }
}

const failsOnce = `it("fails once", () => {
  if (existsSync("failed")) return
  writeFileSync("failed", "")
  throw new Error("listen EADDRINUSE")
})`

/** Its only input is below 5 with the seed 7, and not with the seed 8. */
const property = `it("holds", () => fc.assert(fc.property(fc.noBias(fc.nat(9)), (n) => n >= 5), { numRuns: 1 }))`

it("a property that fails on the run's seed is red, and no unit test runs a second time", () => {
  const { lastLine, passes, summary } = ci(7, { property, unit: failsOnce })
  assert.deepStrictEqual([passes, lastLine], [[false, false], "0 passed, 2 failed, 0 skipped"], summary)
  assert.match(summary, /FAILED: packages\/a\/test\/property.test.ts > holds\n.*\n\{ seed: 7,/)
  assert.include(summary, "COTERIE_SEED=7\n")
})

it("another seed, a skip with a reason, and a port that is free the second time are green, and named", () => {
  const skip = `it("needs wings", ({ skip }) => skip("the engine cannot fly"))`
  const { lastLine, passes, summary } = ci(8, { property, skip, "ui/engine.integration": failsOnce })
  assert.deepStrictEqual([passes, lastLine], [[true, true], "2 passed, 0 failed, 1 skipped"], summary)
  assert.include(summary, "SKIPPED: the engine cannot fly\n  packages/a/test/skip.test.ts > needs wings")
  assert.match(summary, /PASSED ONLY THE SECOND TIME.* > fails once\nError: listen EADDRINUSE/)
})

it("a write that is lost only once is red, also beside a failure that would get a second try", () => {
  const losesOnce = failsOnce.replaceAll("failed", "lost").replace("listen EADDRINUSE", "1 write was lost")
  const { lastLine, passes, summary } = ci(8, { "ui/engine.integration": `${failsOnce}\n${losesOnce}` })
  assert.deepStrictEqual([passes, lastLine], [[false, false], "0 passed, 2 failed, 0 skipped"], summary)
})

it.each([
  ["ui/a.e2e", "EngineStartFailed: etcd did not get ready", true],
  ["e2e/a.e2e", "EngineStartFailed: etcd did not get ready", false],
  ["e2e/a.e2e", "Error: Hook timed out in 120000ms", false],
  ["ui/a.e2e", "AssertionError: two leaders; the log says Error: listen EADDRINUSE", false],
  ["e2e/a.e2e", "Error: not within 40 s; last: no such key", false],
  ["e2e/tutorial.e2e", "Error: not within 40 s; last: Coterie itself was stalled", true],
  ["e2e/tutorial.e2e", "AssertionError: it is ok to stop n2", false],
  ["e2e/executable/executable.long.e2e", "Error: not within 40 s; last: the command still runs", false],
  ["ui/a.e2e", "TimeoutError: the page is stale", true],
  ["ui/a.e2e", "AssertionError: two owners", false]
])("%s runs again after %s: %s", (file, error, expected) =>
  assert.strictEqual(mayRunAgain(`packages/node-agent/test/${file}.test.ts`, error), expected)
)

it("an unhandled rejection is red and named, also beside a test that would pass the second time", () => {
  const rejects = `it("forgets a promise", async () => {
    void Promise.reject(new Error("nobody awaits this"))
    await new Promise(setImmediate)
  })`
  const { lastLine, passes, summary } = ci(8, { "ui/engine.integration": `${rejects}\n${failsOnce}` })
  assert.deepStrictEqual([passes, lastLine], [[false, false], "1 passed, 2 failed, 0 skipped"], summary)
  assert.match(
    summary,
    /UNHANDLED ERROR\nUnhandled Rejection while .*engine.integration.test.ts ran\nError: nobody awaits this/
  )
})

it("a skip without a reason, a hook that fails and a worker that dies are red", () => {
  const { passes, summary } = ci(8, {
    silent: `it.skipIf(true)("hides", () => {})`,
    hook: `describe("suite", () => { beforeAll(() => { throw new Error("no cluster") }); it("waits", () => {}) })`,
    "dies.integration": `it("dies", () => void process.kill(process.pid, "SIGKILL"))`
  })
  assert.deepStrictEqual(passes, [false, false], summary)
  assert.deepStrictEqual(summary.match(/^SKIPPED.*/gm), [
    "SKIPPED WITHOUT A REASON: packages/a/test/silent.test.ts > hides"
  ])
  assert.include(summary, "FAILED: packages/a/test/hook.test.ts > suite\nError: no cluster")
  assert.include(summary, "UNHANDLED ERROR")
})

it("a run that fails without a report is red, also beside a test that would pass the second time", () => {
  const { passes, summary } = ci(8, { "ui/engine.integration": failsOnce }, ["all", "killed"])
  assert.deepStrictEqual(passes, [false, false], summary)
})

it("a global setup that fails is red and named", () => {
  // End-to-end files need the bundled programs, which this directory lacks.
  const { passes, summary } = ci(8, { "agent.e2e": `it("passes", () => {})` })
  assert.deepStrictEqual(passes, [false, false], summary)
  assert.match(summary, /UNHANDLED ERROR[^]*bundlePrograms/)
})

it("four files that would pass the second time are red", () => {
  const files = [1, 2, 3, 4].map((index) => [`ui/e${index}.integration`, failsOnce.replaceAll("failed", `f${index}`)])
  const { lastLine, passes, summary } = ci(8, Object.fromEntries(files))
  assert.deepStrictEqual([passes, lastLine], [[false, false], "0 passed, 4 failed, 0 skipped"], summary)
})
