import { requireCapability, requireEngine } from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"

import { runOnPlatform } from "../../../src/replicas/backups/runOnPlatform.ts"

const suite = "the trial of backups"
const program = new URL("../../../src/replicas/backups/seedProcess.ts", import.meta.url)

for (const engine of ["etcd", "rqlite"] as const)
  it.live.skipIf(!requireCapability("network-namespaces", suite).available || !requireEngine(engine, suite).available)(
    `backups of ${engine} survive killed agents, and their copies restore a wiped platform`,
    () =>
      Effect.gen(function* () {
        const [{ failures, folder, history }] = yield* runOnPlatform<string[]>(program, [engine], 16)
        assert.isEmpty(failures, `${failures.join()}; the logs are in ${folder}`)
        process.stdout.write(`${history.join("\n")}\n`)
      }),
    900_000
  )
