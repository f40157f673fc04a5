/** The globals through which a process meets time, chance and its surroundings. */
import { Readable, Writable } from "node:stream"
import { format } from "node:util"

import type { Process } from "../world/Process.ts"
import type { World } from "../world/World.ts"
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
  "requestOfStore",
  "virtualProcess"
] as const

/** The globals of a process. */
export const globalsOf = (process: Process, world: World) => {
  const { host } = process
  const startMillis = host.monotonicMillis()
  const own = nodeProcessOf(process, startMillis)
  const [log, error] = [own.stdout, own.stderr].map(
    (stream) =>
      (...args: ReadonlyArray<unknown>) =>
        stream.write(`${format(...args)}\n`)
  )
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
    process: own,
    console: { log, info: log, debug: log, warn: error, error },
    crypto: cryptoOf(process),
    fetch: undefined,
    mathRandom: () => process.random.next(),
    requestOfStore: world.store.connect(process),
    virtualProcess: process.virtual
  } satisfies Record<(typeof globalNames)[number], unknown>
}

const nodeProcessOf = (simulated: Process, startMillis: number) => {
  const { events, host, name, world } = simulated
  const stream = (keep: (text: string) => void) =>
    new Writable({
      write: (bytes: Buffer, _, onWritten) => {
        keep(bytes.toString())
        if (simulated.isAlive) world.log(name, bytes.toString().trimEnd())
        onWritten()
      }
    })
  return Object.assign(events, {
    pid: 100 + Number(name.replace(/\D/g, "")),
    platform: "linux",
    version: process.version,
    versions: process.versions,
    env: {},
    execArgv: [],
    features: {},
    argv: ["node", "coterie", ...simulated.args],
    stdin: new Readable({ read: () => {} }),
    stdout: stream((text) => (simulated.output += text)),
    stderr: stream(() => {}),
    emitWarning: (warning: unknown) => world.log(name, String(warning)),
    geteuid: () => 1000,
    uptime: () => (host.monotonicMillis() - startMillis) / 1000,
    cwd: () => "/",
    nextTick: process.nextTick.bind(process),
    hrtime: Object.assign(() => [0, 0], { bigint: () => BigInt(Math.round(host.monotonicMillis() * 1e6)) }),
    cpuUsage: () => ({ user: 0, system: 0 }),
    kill: () => simulated.end("SIGTERM"),
    exit: (code = 0) => {
      simulated.exitCode ??= code
      simulated.end("exit")
    }
  })
}
