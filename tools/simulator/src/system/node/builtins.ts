/** The built-in modules of a simulated process. None of them reaches the real network, disk or clock. */
import { tracingChannel } from "node:diagnostics_channel"
import { constants } from "node:os"
import { deserialize, serialize } from "node:v8"

import type { Process } from "../world/Process.ts"
import { dgramOf } from "./dgram.ts"
import { fsOf } from "./fs.ts"
import type { globalsOf } from "./globals.ts"
import { httpOf, netOf, tls } from "./net.ts"
import { timerPromisesOf } from "./timers.ts"

/** Modules that only compute, and so are real. */
const pure = /^(assert|async_hooks|buffer|events|path|querystring|stream|string_decoder|url|util|zlib)(\/|$)/

const ignore = (): void => undefined

/** The `require` of a process. Any other module is empty, so its first use throws. */
export const builtinsOf = (simulated: Process, globals: ReturnType<typeof globalsOf>) => {
  const { host } = simulated
  const http = httpOf(simulated)
  const fs = fsOf(simulated, globals.process.stderr)
  const models: Readonly<Record<string, object>> = {
    crypto: globals.crypto,
    dgram: dgramOf(simulated),
    diagnostics_channel: { subscribe: ignore, tracingChannel },
    fs,
    "fs/promises": fs.promises,
    http,
    https: { Agent: http["Agent"] },
    module: { createRequire: () => require },
    net: netOf(simulated),
    os: {
      constants,
      hostname: () => host.name,
      platform: () => "linux",
      uptime: () => Math.floor(host.uptimeMillis() / 10) / 100
    },
    perf_hooks: { performance: globals.performance },
    process: globals.process,
    timers: globals,
    "timers/promises": timerPromisesOf(globals),
    tls,
    v8: { serialize, deserialize, setFlagsFromString: ignore, promiseHooks: { createHook: () => ignore } }
  }
  const require = (id: string): object => {
    const name = id.replace(/^node:/, "")
    return models[name] ?? (pure.test(name) ? process.getBuiltinModule(name) : undefined) ?? {}
  }
  Object.assign(globals.process, { getBuiltinModule: require })
  return require
}
