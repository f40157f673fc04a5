import { execFile } from "node:child_process"
import { join } from "node:path"
import { promisify } from "node:util"

import { assert, it } from "vitest"

// The program also takes a million keys, in about a minute. A leak of 50 bytes for each key fails here.
it(
  "the entities of 100,000 keys leave nothing on the heap when they have gone idle",
  { timeout: 120_000 },
  async () => {
    const program = join(process.env.COTERIE_PROGRAMS, "idleEntities.js")
    const { stdout } = await promisify(execFile)(process.execPath, [program, "100000", "1 second"])
    assert.isBelow(JSON.parse(stdout).idleBytes, 5e6)
  }
)
