import { mkdirSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer, References } from "effect"

import { ApiServer, makeAgent } from "../../../src/compose.ts"
import { drain } from "../../../src/features/drain/feature.ts"
import { groups } from "../../../src/features/groups/feature.ts"
import { eventually } from "../../swimFleet.ts"
import { temporaryFolder } from "../../temporaryFolder.ts"

const write = (folder: string, name: string, text: string) => {
  mkdirSync(join(folder, name))
  writeFileSync(join(folder, name, "cluster-state.json"), text)
}

it.live("the status names the discovery files that were skipped, of each engine, until they are gone", () =>
  Effect.gen(function* () {
    const one = yield* temporaryFolder
    const other = yield* temporaryFolder
    for (const name of ["a", "b", "c", "d"]) write(one, name, '{"password":"hunter2"')
    write(other, "off", '{"namespace_name":"off","local_ports":{"rqlite_http_port":0}}')
    const custom = makeAgent([drain, groups])
    const config = yield* custom.configFrom({
      cluster: "test",
      api: { ops: "127.0.0.1:0" },
      membership: { mode: "static" },
      election: { strategy: "none" },
      backends: [one, other].map((dataFolder, index) => ({ kind: "rqlite", name: `e${index}`, dataFolder }))
    })
    const { url } = Context.get(yield* Layer.build(custom.layer(config)), ApiServer)
    const status = Effect.promise(async () => (await fetch(`${url}/v1/status`)).json())
    assert.deepInclude(yield* eventually(status, (now) => /degraded.*discovery/.test(JSON.stringify(now))), {
      status: "degraded",
      problems: [
        ...["a", "b", "c"].map((name) => `discovery skips ${one}/${name}/cluster-state.json: it is not valid JSON`),
        "discovery skips 1 more file"
      ],
      notes: [`discovery skips ${other}/off/cluster-state.json: its HTTP port of rqlite is 0`]
    })
    for (const name of ["a", "b", "c", "d"]) rmSync(join(one, name), { recursive: true })
    yield* eventually(status, (now) => !JSON.stringify(now).includes(one))
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None"))
)
