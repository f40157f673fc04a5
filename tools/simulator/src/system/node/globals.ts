/** The globals through which a process meets time, chance and its surroundings. */
import { format } from "node:util"

import type { Process } from "../world/Process.ts"
import { cryptoOf } from "./crypto.ts"
import { timersOf } from "./timers.ts"

/** The globals that a bundle is given. */
export const globalNames = [
  "setTimeout",
  "setInterval",
  "setImmediate",
  "clearTimeout",
  "clearInterval",
  "clearImmediate",
  "Date",
  "performance",
  "process",
  "console",
  "crypto",
  "fetch",
  "mathRandom",
  "requestOfStore"
] as const

/** The globals of a process. */
export const globalsOf = (process: Process) => {
  const { host, world } = process
  const startMillis = host.monotonicMillis()
  const print = (...args: ReadonlyArray<unknown>) => world.log(process.name, format(...args))
  return {
    ...timersOf(process),
    Date: new Proxy(Date, {
      construct: (_, args) => Reflect.construct(Date, args.length === 0 ? [host.wallMillis()] : args) as Date,
      get: (_, key) => (key === "now" ? () => host.wallMillis() : (Reflect.get(Date, key) as unknown))
    }),
    performance: {
      timeOrigin: host.wallMillis(),
      now: () => host.monotonicMillis() - startMillis,
      eventLoopUtilization: () => ({ idle: host.monotonicMillis() - startMillis, active: 0, utilization: 0 })
    },
    process: nodeProcessOf(process, print),
    console: { log: print, info: print, warn: print, error: print, debug: print },
    crypto: cryptoOf(process),
    fetch: undefined,
    mathRandom: () => process.random.next(),
    requestOfStore: world.store.connect(process)
  } satisfies Record<(typeof globalNames)[number], unknown>
}

const nodeProcessOf = (simulated: Process, print: (text: unknown) => void) =>
  Object.assign(simulated.events, {
    pid: 100 + simulated.world.processes.indexOf(simulated),
    platform: "linux",
    versions: process.versions,
    env: {},
    argv: [],
    stdout: { write: print },
    stderr: { write: print },
    emitWarning: print,
    cwd: () => "/",
    nextTick: process.nextTick.bind(process),
    hrtime: { bigint: () => BigInt(Math.round(simulated.host.monotonicMillis() * 1e6)) },
    cpuUsage: () => ({ user: 0, system: 0 }),
    kill: () => simulated.end("SIGTERM"),
    exit: () => simulated.end("exit")
  })
