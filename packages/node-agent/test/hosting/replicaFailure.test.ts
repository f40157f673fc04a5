import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { writeFile } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { assert, it, onTestFinished } from "@effect/vitest"
import { Duration, Effect, Schema } from "effect"

import { readJson } from "../../src/features/processHost/jsonFile.ts"
import { checkedHost } from "../../src/features/replicas/node/checkedHost.ts"
import { tryTo } from "../../src/hosting/replicaFailure.ts"

const settings = () => ({ hostTimeout: Duration.seconds(30) })

/** How `replicas` sees a host whose `list` does this work. */
const failureOfList = (work) =>
  Effect.runPromise(Effect.flip(checkedHost({ list: () => Effect.runPromise(work) }, settings).list))

it("tells a full disk from a damaged file, also through the host's port", async () => {
  const directory = mkdtempSync(join(tmpdir(), "coterie-failure-"))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const file = join(directory, "host.json")
  writeFileSync(file, "{")
  const [full, damaged, other] = await Promise.all(
    [tryTo("write", () => writeFile("/dev/full", "x")), readJson(file, Schema.Json), Effect.die(new Error("no"))].map(
      failureOfList
    )
  )
  assert.match(String(full), /^DiskFull: list\(\) failed: cannot write: ENOSPC/)
  assert.strictEqual(String(damaged), `DataDamaged: list() failed: ${file} is damaged`)
  assert.strictEqual(String(other), "Failed: list() failed: no")
})
