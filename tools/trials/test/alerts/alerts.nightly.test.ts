import { spawnSync } from "node:child_process"
import { readFileSync } from "node:fs"
import { join } from "node:path"

import { freePorts, locateCompanion, requireEngine } from "@coterie/tools-engines"
import { Effect, Exit, Scope } from "effect"
import { afterAll, assert, beforeAll, describe, it } from "vitest"

import { alertNames } from "../../src/alerts/shipped.ts"
import { bundleAgent } from "../../src/harness/bundleAgent.ts"

const folder = join(import.meta.dirname, "../../../../deploy/prometheus")
const platform = join(folder, "../../examples/platform.ts")
const rules = readFileSync(join(folder, "alerts.yml"), "utf8")
const { available } = requireEngine("prometheus", "the shipped alerts")

describe.skipIf(!available)("the shipped alerts", () => {
  const scope = Scope.makeUnsafe()
  let bin = ""
  beforeAll(async () => void (bin = await Effect.runPromise(Scope.provide(bundleAgent, scope))))
  afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

  it("pass promtool test rules", () => {
    const promtool = locateCompanion("prometheus", "promtool") ?? ""
    const { status, stderr, stdout } = spawnSync(promtool, ["test", "rules", join(folder, "alerts.test.yml")], {
      encoding: "utf8"
    })
    assert.strictEqual(status, 0, `${stdout}${stderr}`)
  })

  it("name a command for each alert, which coterie understands", async () => {
    const commands = [...rules.matchAll(/ command: "?(.*?)"?$/gm)].map(([, command = ""]) => command)
    assert.lengthOf(commands, alertNames.length)
    const [port] = await freePorts(1)
    for (const command of new Set(commands.filter((each) => each.startsWith("coterie ")))) {
      const [, ...words] = command
        .replace(/ --endpoint .*/, "")
        .replaceAll(/{{.*?}}/g, "name")
        .split(" ")
      // Only a program with the replicas feature has that feature's commands and metrics.
      const program = words.includes("replicas") ? ["--conditions=@coterie/source", platform] : [bin]
      const { status } = spawnSync(process.execPath, [...program, ...words, "--endpoint", `127.0.0.1:${port}`])
      assert.strictEqual(status, 3, `${command} should get as far as asking the agent`)
    }
  })
})
