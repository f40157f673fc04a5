import { join } from "node:path"

import { requireCapability, requireEngine } from "@coterie/tools-engines"
import { assert, describe, it } from "vitest"

import { node } from "../src/harness/children.ts"
import { runCommand } from "../src/harness/runCommand.ts"
import { smokeRuns } from "./smokeRuns.ts"

const suite = "the trials' smoke runs"
const hasNamespaces = requireCapability("network-namespaces", suite).available

/** These demands are about speed, so only a run on an idle machine can judge them. */
const needsSpareCores = /the busiest primary has|of the reads were local/

const run = (script, words) =>
  runCommand([...node, join(import.meta.dirname, `../src/${script.replace(":", "-")}.ts`), ...words], 540_000)

describe.each(Object.entries(smokeRuns))("%s", (script, { runs = [] }) => {
  it("loads, and refuses an unknown flag with its usage", async () => {
    const { code, stderr } = await run(script, ["--unknown"])
    assert.include(stderr, `usage: npm run ${script}`)
    assert.strictEqual(code, 2)
  })

  for (const [given, verdict, engines] of runs) {
    const words = Array.isArray(given) ? given : given.split(" ")
    const isAvailable = hasNamespaces && engines.every((engine) => requireEngine(engine, suite).available)
    it.skipIf(!isAvailable)(`passes with ${words.join(" ")}`, { timeout: 600_000 }, async () => {
      const { code, stderr, stdout } = await run(script, words)
      const broken = stderr.match(/BROKEN: .*/g) ?? []
      assert.isEmpty(
        broken.filter((line) => !needsSpareCores.test(line)),
        stdout + stderr
      )
      assert.strictEqual(code, broken.length === 0 ? 0 : 1, stdout + stderr)
      assert.match(stdout, verdict, stdout)
    })
  }
})
