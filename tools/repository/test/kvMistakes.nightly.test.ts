/** The test that "Build a clustered service" shows can fail. `packages:try` runs it on the correct program. */
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"

import { assert, it, onTestFinished } from "vitest"

import { read, root } from "../src/Sources.ts"
import { run } from "../src/UserFolder.ts"

it.for([
  [
    "a write ignores who owns the shard",
    "Store.ts",
    "AND node = ? RETURNING key",
    "AND ? != '' RETURNING key",
    /'stale'/
  ],
  [
    "a node never forgets a hint",
    "Router.ts",
    "hints.delete(shard)",
    "hints.get(shard)",
    /does not own shard|CallFailed/
  ],
  ["a new leader does not write its token", "balance.ts", "store.fence(token)", "", /waited 2m .* for a condition/]
])("the test of examples/kv fails if %s", ([, file, right, wrong, failure]) => {
  // Inside the repository, so that the copy finds the packages.
  mkdirSync(join(root, ".cache"), { recursive: true })
  const copy = mkdtempSync(join(root, ".cache/kv-"))
  onTestFinished(() => rmSync(copy, { recursive: true }))
  cpSync(join(root, "examples/kv"), copy, { recursive: true })
  writeFileSync(join(copy, file), read(`examples/kv/${file}`).replace(right, wrong))
  assert.throws(() => run(process.execPath, ["--conditions=@coterie/source", "kv.test.ts"], copy), failure)
})
