/**
 * The agent's connection to the forwarder. It starts that process when it is needed, and replaces one that has ended or
 * hangs.
 */
import { once } from "node:events"
import { existsSync } from "node:fs"
import { mkdir, open } from "node:fs/promises"
import { connect } from "node:net"
import { extname, join } from "node:path"
import { createInterface } from "node:readline"

import { monotonicMillis } from "@coterie/membership"
import { Effect, Schedule, Schema } from "effect"

import { environment } from "../../../cli/process/environment.ts"
import { nodeCommand, runningFile } from "../../../cli/process/nodeCommand.ts"
import { Failed, tryTo } from "../../../hosting/replicaFailure.ts"
import { afterFailure, noFailures } from "../core/restarts.ts"
import { readJson, writeJson } from "../jsonFile.ts"
import { boundLog } from "../logFile.ts"
import { killProcess, ProcessId, spawnRecorded } from "../processes.ts"
import { controlSocket, type Route } from "./protocol.ts"

const States = Schema.fromJsonString(
  Schema.Array(Schema.Struct({ isOpen: Schema.Boolean, problem: Schema.optional(Schema.String) }))
)

/** Ten seconds, in steps, so that a pause of the agent itself does not count. */
const untilTimeout = Effect.repeat(Effect.sleep("1 second"), { times: 9 })

/** Calls of `send` must not overlap. The forwarder goes on when the scope closes. */
export const controlForwarder = Effect.fnUntraced(function* (directory: string) {
  const { kill, start } = yield* forwarderIn(directory)
  let channel: Channel | undefined
  const disconnect = Effect.sync(() => {
    channel?.socket.destroy()
    channel = undefined
  })
  yield* Effect.addFinalizer(() => disconnect)
  const isConnected = () => channel?.socket.destroyed === false
  const send = Effect.fnUntraced(
    function* (routes: ReadonlyArray<Route>) {
      if (!isConnected())
        channel = yield* openChannel(directory).pipe(
          Effect.catch(() => (routes.length === 0 ? Effect.undefined : start))
        )
      if (channel === undefined) return []
      const { lines, socket } = channel
      socket.write(`${JSON.stringify(routes)}\n`)
      const line = yield* Effect.raceFirst(
        tryTo("reach the forwarder", () => lines.next()),
        Effect.as(untilTimeout, undefined)
      )
      if (line === undefined)
        return yield* Effect.andThen(kill, Effect.fail(new Failed({ message: "the forwarder did not respond" })))
      return yield* Effect.mapError(
        Schema.decodeUnknownEffect(States)(line.value),
        () => new Failed({ message: "the forwarder has exited" })
      )
    },
    Effect.onError(() => disconnect)
  )
  return { isConnected, send }
})

type Channel = Effect.Success<ReturnType<typeof openChannel>>

const openChannel = (directory: string) =>
  tryTo("reach the forwarder", async () => {
    const handle = await open(directory)
    try {
      // A socket's address holds only about 100 bytes.
      const short = process.platform === "linux" ? `/proc/self/fd/${handle.fd}` : directory
      const socket = connect(join(short, controlSocket))
      await once(socket, "connect")
      const reader = createInterface({ input: socket.on("error", () => {}) }).on("error", () => {})
      return { socket, lines: reader[Symbol.asyncIterator]() }
    } finally {
      await handle.close()
    }
  })

const forwarderIn = Effect.fnUntraced(function* (directory: string) {
  const record = join(directory, "process.json")
  const log = join(directory, "log")
  let current = yield* Effect.orElseSucceed(readJson(record, ProcessId), () => undefined)
  let restarts = noFailures
  const kill = Effect.suspend(() => killProcess(current))
  // On a full disk it runs without a record. The next agent finds it by its socket.
  const replaceWith = (next: ProcessId) =>
    Effect.flatMap(kill, () => Effect.ignore(writeJson(record, (current = next))))
  const launch = Effect.gen(function* () {
    const command = { ...(yield* forwarderCommand), directory, log }
    yield* tryTo(`create ${directory}`, () => mkdir(directory, { recursive: true, mode: 0o700 }))
    yield* Effect.ignore(boundLog(log))
    yield* Effect.logInfo("starting the forwarder", { event: "replicas.forwarder" })
    const { exit } = yield* spawnRecorded(command, replaceWith)
    return yield* Effect.raceFirst(
      Effect.retry(openChannel(directory), { schedule: Schedule.spaced("25 millis"), times: 400 }),
      Effect.flatMap(exit, (code) =>
        Effect.fail(new Failed({ message: `the forwarder has exited with ${code}; see ${log}` }))
      )
    )
  })
  const start = Effect.gen(function* () {
    const now = yield* monotonicMillis
    if (restarts.cause !== undefined && now < restarts.notBefore) return yield* new Failed({ message: restarts.cause })
    const result = yield* Effect.result(launch)
    restarts = result._tag === "Success" ? noFailures : afterFailure(restarts, now, result.failure.message)
    return yield* Effect.fromResult(result)
  })
  return { kill, start }
})

const forwarderCommand = Effect.suspend(() => {
  // Beside this file in the sources, in the library and in the bundle.
  const script = join(import.meta.dirname, `forwarderProcess${extname(import.meta.filename)}`)
  if (!existsSync(script))
    return Effect.fail(
      new Failed({
        message: `${script} is missing; a bundle needs dist/program/forwarderProcess.js of @coterie/node-agent there`
      })
    )
  const { args, executable } = nodeCommand(script)
  // A shell starts it, to which "self" means the shell.
  const program = executable === runningFile ? `/proc/${process.pid}/exe` : executable
  return Effect.succeed({ program, args, environment: { LD_LIBRARY_PATH: environment["LD_LIBRARY_PATH"] } })
})
