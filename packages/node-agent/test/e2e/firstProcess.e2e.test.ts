/** The program as PID 1, for which Linux drops every signal that has no listener. */
import { spawnSync } from "node:child_process"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { requireCapability } from "@coterie/tools-engines"
import { assert, describe, it } from "vitest"

const bin = join(import.meta.dirname, "../../src/bin.ts")

/** Makes the process signal itself while it loads the program. */
const signalWhileLoading = (signal: string) =>
  `--import=data:text/javascript,${encodeURIComponent(`
    import { registerHooks } from "node:module"
    const load = (url, context, next) => {
      if (url.endsWith("/launch.ts")) process.kill(1, "${signal}")
      return next(url, context)
    }
    if (process.pid === 1) registerHooks({ load })`)}`

describe.skipIf(!requireCapability("root", "PID 1").available)("as PID 1", () => {
  it.for(["SIGTERM", "SIGINT"])(
    "an agent ends on a %s that comes while it is loading",
    (signal, { onTestFinished }) => {
      const folder = mkdtempSync(join(tmpdir(), "coterie-first-"))
      onTestFinished(() => rmSync(folder, { recursive: true }))
      const env = {
        PATH: process.env.PATH,
        COTERIE_CLUSTER: "first",
        COTERIE_NODE__STATE_FOLDER: folder,
        COTERIE_API__OPS: "127.0.0.1:0",
        COTERIE_PEER__LISTEN: "127.0.0.1:0",
        COTERIE_DRAIN__READINESS_DELAY: "0s"
      }
      const node = [process.execPath, "--conditions=@coterie/source", signalWhileLoading(signal), bin, "agent"]
      const options = { env, encoding: "utf8", timeout: 50_000, killSignal: "SIGKILL" } as const
      const { status, stderr } = spawnSync("unshare", ["--pid", "--fork", "--kill-child", ...node], options)
      // Node hands the signal over in its next turn, by which time the program may listen itself.
      assert.oneOf(status, [0, 130, 143], stderr)
    }
  )
})
