import { join } from "node:path"

import { requireCapability, requireEngine } from "@coterie/tools-engines"
import { node } from "@coterie/tools-trials/harness/children"
import { runCommand } from "@coterie/tools-trials/harness/runCommand"
import { assert, it } from "vitest"

import { smokeRuns } from "./smokeRuns.ts"

const suite = "the benchmarks' smoke runs"
const hasNamespaces = requireCapability("network-namespaces", suite).available
const bench = join(import.meta.dirname, "../src/bench.ts")

/** A missed target does not count, because the machine may be busy. A part that was not measured does. */
const unmeasured = /^BROKEN: .*(not measured|failed:|incomplete|did not finish|did not come to rest)/m

for (const [name, [words, row, engines]] of Object.entries(smokeRuns)) {
  const isAvailable = hasNamespaces && engines.every((engine) => requireEngine(engine, suite).available)
  it.skipIf(!isAvailable)(`bench -- ${name} prints its table`, { timeout: 600_000 }, async () => {
    const { code, stderr, stdout } = await runCommand([...node, bench, name, ...words.split(" ")], 540_000)
    assert.match(stdout, row, stdout + stderr)
    assert.notMatch(stderr, unmeasured, stderr)
    assert.strictEqual(code, stderr.includes("BROKEN: ") ? 1 : 0, stderr)
  })
}
