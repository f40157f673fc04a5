import { spawnSync } from "node:child_process"
import { fileURLToPath } from "node:url"

import { assert, it } from "vitest"

const program = fileURLToPath(new URL("support/stoppedJob.program.ts", import.meta.url))

it("the caller of runOnce gets the job's error before a signal ends the process", () => {
  const { signal, stdout } = spawnSync(process.execPath, ["--conditions=@coterie/source", program], {
    encoding: "utf8",
    timeout: 60_000
  })
  assert.deepStrictEqual([stdout, signal], ["Error: no paper", "SIGINT"])
})
