/** The host's keys, in `coterie` and in a custom agent. */
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"

import { ApiServer, makeAgent } from "../../../src/compose.ts"
import { builtInFeatures } from "../../../src/features/builtIn.ts"
import { bundledFeatures } from "../../../src/features/bundled.ts"
import { processHost } from "../../../src/features/processHost/feature.ts"
import { replicas } from "../../../src/features/replicas/feature.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"
import { forTest } from "./machine.ts"

const coterie = makeAgent(bundledFeatures)
const host = { directory: "replicas" }
const problemsOf = (config, agent = coterie) =>
  Effect.runPromise(
    Effect.match(agent.configFrom({ cluster: "test", ...config }), { onSuccess: () => "", onFailure: String })
  )

it.each([
  {},
  { backend: { kind: "nats", url: "nats://127.0.0.1:4222" } },
  { backend: { kind: "etcd" } },
  { backend: { kind: "etcd" }, locality: { mode: "wrong" } }
])("without replicas.host, coterie judges %j as an agent without the host does", async (config) =>
  assert.strictEqual(await problemsOf(config), await problemsOf(config, makeAgent(builtInFeatures)))
)

it("with replicas.host, the engine needs no url", async () => {
  assert.strictEqual(await problemsOf({ backend: { kind: "etcd" }, replicas: { host } }), "")
})

it("says that replicas.host is missing where other keys need it", async () => {
  const missing = /replicas.host: is required/
  assert.match(await problemsOf({ replicas: { mode: "act" } }), missing)
  const custom = makeAgent([...builtInFeatures, processHost, replicas])
  assert.match(await problemsOf({ backend: { kind: "etcd" } }, custom), missing)
})

it.each([
  ["etcd", "--data-dir=/secret", /flags.*cannot set --data-dir/],
  ["etcd", "-listen-metrics-urls=secret", /cannot set -listen-metrics-urls/],
  ["etcd", "--force-new-cluster", /cannot set --force-new-cluster/],
  ["rqlite", "--join=secret", /cannot set --join/],
  ["rqlite", "secret", /in one word/],
  ["rqlite", "-auth=secret/{tenant}", /{tenant} is unknown/]
])("refuses a profile of %s with %s, and does not repeat its value", async (kind, flag, expected) => {
  const profiles = { default: { flags: [flag] } }
  const problems = await problemsOf({ backend: { kind }, replicas: { host, profiles } })
  assert.match(problems, expected)
  assert.notInclude(problems, "secret")
})

it.each([{ ports: "29999-20000" }, { ports: "20000-70000" }, { address: "0.0.0.0" }, { address: "a:1" }])(
  "refuses %j",
  async (keys) => {
    const problems = await problemsOf({ backend: { kind: "etcd" }, replicas: { host: { ...host, ...keys } } })
    assert.match(problems, /replicas.host.(ports|address): expected/)
  }
)

it("without replicas.host, the routes for replicas and groups name that key", async () => {
  const folder = await forTest(temporaryFolder)
  const config = await Effect.runPromise(
    coterie.configFrom({
      cluster: "test",
      node: { stateFolder: folder },
      api: { ops: "127.0.0.1:0" },
      membership: { mode: "static" },
      election: { strategy: "none" }
    })
  )
  const { url } = Context.get(await forTest(Layer.build(coterie.layer(config))), ApiServer)
  const text = async (path) => (await fetch(url + path)).text()
  for (const path of ["/v1/replicas", "/v1/groups/acme", "/v1/groups/acme/endpoints"])
    assert.include(await text(path), "set replicas.host")
  assert.notInclude(await text("/v1/status"), "replicas")
})

it.each([
  [{ command: [] }, /backup.command: expected a program and its arguments/],
  [{ command: ["cp {file} /mnt"] }, /backup.command: expected a program and its arguments/],
  [{ command: ["cp", { file: null }] }, /put "{file}" and numbers in quotes/],
  [{ every: "0s" }, /backup.every: expected a duration from 1s/]
])("refuses backups with %j", async (keys, expected) => {
  const profiles = { default: { backup: { directory: "backups", ...keys } } }
  assert.match(await problemsOf({ backend: { kind: "etcd" }, replicas: { host, profiles } }), expected)
})
