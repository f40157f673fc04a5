/**
 * An agent loads what its features and its configuration ask for, and a command loads no agent. `packages:try` runs the
 * example once more, packed.
 */
import { join } from "node:path"

import { assert, expect, it } from "vitest"

import { root } from "../src/Sources.ts"
import { tryCustomAgent } from "../src/tryCustomAgent.ts"
import { run } from "../src/UserFolder.ts"
import { listModules, withDaemon } from "../src/withDaemon.ts"

const fromSources = (file: string) => ["--conditions=@coterie/source", join(root, file)]
const coterie = fromSources("packages/node-agent/src/bin.ts")

it(
  "examples/custom-agent.ts works, and loads nothing of locality, the planner or an engine's driver",
  { timeout: 180_000 },
  () => expect(tryCustomAgent(fromSources("examples/custom-agent.ts"))).resolves.toBeUndefined()
)

it("coterie agent without a backend loads no driver, no SQL console, and neither the placer of leaders nor the balancer of slots", async () => {
  const modules = await withDaemon(coterie, {}, () => undefined)
  assert.isTrue(modules.some((url) => url.endsWith("/features/slots/offLayer.ts")))
  const off =
    /election\/src\/engines\/(rqlite|etcd)|\/engines\/\w+\/driver\/|pglite|tables\.ts|features\/sql\/(?!feature|commands)|ioredis|@redis|@nats-io|\/locality\/(placer|spread)\/|\/(slots|rebalancer)\/layer\.ts|startPrimaries/
  assert.deepStrictEqual(
    modules.filter((url) => off.test(url)),
    []
  )
})

it("coterie --help loads no library and no feature's layer", () => {
  const modules = run(process.execPath, [...listModules, ...coterie, "--help"], root).stdout.split("\n")
  assert.isTrue(modules.some((url) => url.endsWith("/features/builtIn.ts")))
  assert.deepStrictEqual(
    modules.filter((url) =>
      /packages\/\w+\/src\/index\.ts|\/layer\.ts|startAgent|pglite|tables\.ts|features\/sql\/(?!feature|commands)/.test(
        url
      )
    ),
    []
  )
})
