/** Processes that outlive the agent, and that a later agent can tell from others with the same PID. */
import { execFile, spawn } from "node:child_process"
import { once } from "node:events"
import { readFileSync } from "node:fs"
import { open, readlink, stat } from "node:fs/promises"
import { hostname } from "node:os"
import { basename } from "node:path"
import { Readable } from "node:stream"
import { promisify } from "node:util"

import { Effect, Schema } from "effect"

import { Failed, Refused, type ReplicaFailure, tryTo } from "../../hosting/replicaFailure.ts"
import { codeOf, ifMissing } from "../../system/attempt.ts"
import { probeScript, refusesWrites } from "./directory/writeProbe.ts"

/** `birth` says when the process began, and in which boot of the machine. */
export const ProcessId = Schema.Struct({
  pid: Schema.Int.check(Schema.isGreaterThan(1)),
  birth: Schema.String,
  /** For a confined process: the PID of bubblewrap, which leads its process group. */
  leader: Schema.optional(Schema.Int.check(Schema.isGreaterThan(1)))
})
export type ProcessId = typeof ProcessId.Type

export interface Command {
  readonly program: string
  readonly args: ReadonlyArray<string>
  readonly directory: string
  readonly environment: Readonly<Record<string, string | undefined>>
  /** Its output is appended to this file. */
  readonly log: string
  /** The program is bubblewrap, and the process to record is its child. */
  readonly isConfined?: boolean
}

/**
 * The shell becomes the program once it gets a line. If the agent dies first, it exits, so no process runs that is not
 * on record.
 */
const gate = 'read -r line && exec "$@" </dev/null'

/**
 * Runs the command once `record` has stored its id. Returns an effect that waits for its exit code, or for the name of
 * a signal.
 */
export const spawnRecorded = Effect.fnUntraced(function* (
  { args, directory, environment, isConfined = false, log, program }: Command,
  record: (id: ProcessId) => Effect.Effect<void, ReplicaFailure>
) {
  const { child, exit } = yield* tryTo(`start ${program}`, async () => {
    const output = await open(log, "a", 0o600)
    try {
      const child = spawn("/bin/sh", ["-c", gate, "sh", program, ...(isConfined ? ["--info-fd", "3"] : []), ...args], {
        cwd: directory,
        env: environment,
        detached: true,
        stdio: ["pipe", output.fd, output.fd, ...(isConfined ? ["pipe" as const] : [])]
      })
      const exit = new Promise<number | string>((resolve) =>
        child.once("exit", (code, signal) => resolve(code ?? String(signal)))
      )
      await once(child, "spawn")
      child.stdin?.on("error", () => {})
      child.unref()
      return { child, exit }
    } finally {
      await output.close()
    }
  })
  const { pid = 0, stdin } = child
  yield* birthOf(pid).pipe(
    Effect.flatMap((birth) =>
      birth === undefined
        ? Effect.fail(new Failed({ message: `${program} was killed as it started` }))
        : record({ pid, birth })
    ),
    Effect.onExit(({ _tag }) => Effect.sync(() => stdin?.end(_tag === "Success" ? "\n" : "")))
  )
  // Until then, the record of bubblewrap is enough to kill both. But the engine outlives it, so a graceful stop must wait for the engine.
  const info = child.stdio[3]
  if (info instanceof Readable) yield* Effect.ignore(Effect.flatMap(childOf(info, pid), record))
  return { exit: Effect.promise(() => exit), outcome: () => child.signalCode ?? child.exitCode }
}, Effect.uninterruptible)

/** Fails if bubblewrap has ended without a child. */
const childOf = Effect.fnUntraced(function* (info: Readable, leader: number) {
  let said = ""
  yield* tryTo("read the PID of a confined process", async () => {
    for await (const chunk of info) if ((said += String(chunk)).includes("}")) break
  })
  const pid = Number(/"child-pid": (\d+)/.exec(said)?.[1] ?? 0)
  const birth = pid > 1 ? yield* birthOf(pid) : undefined
  return birth === undefined ? yield* new Failed({ message: "it has ended" }) : { pid, birth, leader }
})

export const isAlive = (id: ProcessId | undefined): Effect.Effect<boolean, ReplicaFailure> =>
  id === undefined || ended.has(id)
    ? Effect.succeed(false)
    : Effect.map(birthOf(id.pid), (birth) => {
        const lives = birth === undefined ? isHidden(id) : birth === id.birth
        if (!lives) ended.add(id)
        return lives
      })

/** A hidden process may get the PID of one of these later. */
const ended = new WeakSet<ProcessId>()

/**
 * With `hidepid` or systemd's `ProtectProc`, /proc lacks the processes of other users, such as a replica that root has
 * started. Taking it for gone would start a second process on its data. Each of ours leads a process group, which few
 * other processes do.
 */
const isHidden = ({ birth, pid, leader = pid }: ProcessId): boolean =>
  birth.startsWith(`${bootId()}/`) &&
  readProc(`${pid}/stat`) === "" &&
  [pid, -leader].every((one) => signalProbe(one) !== "gone")

const signalProbe = (pid: number): "allowed" | "denied" | "gone" => {
  try {
    process.kill(pid, 0)
    return "allowed"
  } catch (cause) {
    return codeOf(cause) === "EPERM" ? "denied" : "gone"
  }
}

/** Far cheaper than `isAlive`, but also true for a zombie, and for another process with the same PID. */
export const mayBeAlive = (id: ProcessId | undefined): boolean => id !== undefined && signalProbe(id.pid) !== "gone"

/** Fails if the process is running, and this user may not end it. */
export const requireOwnProcess = Effect.fnUntraced(function* (id: ProcessId | undefined) {
  if (id !== undefined && (yield* isAlive(id)) && signalProbe(-(id.leader ?? id.pid)) === "denied")
    return yield* new Refused({
      message: `process ${id.pid} belongs to another user, so the agent may not stop it; end it as root, and give its files to the agent's user with chown -R`
    })
})

/**
 * How long before this process the oldest of those has started that is still running. It is 0 without one, and outside
 * Linux.
 */
export const headStartMillis = Effect.fnUntraced(
  function* (ids: ReadonlyArray<ProcessId | undefined>) {
    const own = startMillisIn(yield* birthOf(process.pid))
    const running = yield* Effect.filter(ids, isAlive)
    return Math.max(0, ...running.map((id) => own - startMillisIn(id?.birth))) || 0
  },
  Effect.orElseSucceed(() => 0)
)

/** Linux counts in hundredths of a second since the boot. */
const startMillisIn = (birth = ""): number => 10 * Number(birth.split("/")[1])

/** Asks Linux about a living process. False wherever that fails. */
const inspect = (id: ProcessId | undefined, test: (path: string) => Promise<boolean>): Effect.Effect<boolean> =>
  Effect.tryPromise(async () => id !== undefined && (await test(`/proc/${id.pid}`))).pipe(
    Effect.flatMap((holds) => (holds ? isAlive(id) : Effect.succeed(false))),
    Effect.orElseSucceed(() => false)
  )

/** Whether it runs in another directory of the same name. A script around the server may have changed to any other. */
export const runsElsewhere = (id: ProcessId | undefined, directory: string): Effect.Effect<boolean> =>
  inspect(id, async (path) => {
    const actual = await stat(`${path}/cwd`)
    const expected = await stat(directory)
    const name = basename(await readlink(`${path}/cwd`)).replace(/ \(deleted\)$/, "")
    return name === basename(directory) && (actual.dev !== expected.dev || actual.ino !== expected.ino)
  })

export const runsInDeletedDirectory = (id: ProcessId | undefined): Effect.Effect<boolean> =>
  inspect(id, async (path) => (await readlink(`${path}/cwd`)).endsWith(" (deleted)"))

/**
 * Whether it runs in that directory, and `file` is gone from there. What is mounted at the directory's path does not
 * matter.
 */
export const runsWithout = (id: ProcessId | undefined, directory: string, file: string): Effect.Effect<boolean> =>
  inspect(id, async (path) => {
    const isGone = await stat(`${path}/cwd/${file}`).then(() => false, ifMissing(true))
    return isGone && basename(await readlink(`${path}/cwd`)) === basename(directory)
  })

/** Whether the file system in which it runs is dead or read-only, whatever is mounted at that path now. */
export const runsOnFailedDisk = (id: ProcessId | undefined): Effect.Effect<boolean> =>
  // The test writes, so it must not meet another process with the same PID.
  Effect.flatMap(
    Effect.orElseSucceed(isAlive(id), () => false),
    (lives) => inspect(id, async (path) => lives && refusesWrites(`${path}/cwd`))
  )

/** As after SIGSTOP. */
export const isSuspended = (id: ProcessId | undefined): Effect.Effect<boolean> =>
  inspect(id, async () => /\) T [^)]*$/.test(readProc(`${id?.pid}/stat`)))

const suspension = `trap '' HUP INT TERM; kill -s STOP -- $2; ${probeScript}; kill -s CONT -- $2`

/**
 * Suspends the processes until the disk of the directory has taken a write. A shell of its own sends both signals, so
 * the processes continue even if the agent has ended by then.
 */
export const suspendUntilWritten = Effect.fnUntraced(function* (
  ids: ReadonlyArray<ProcessId | undefined>,
  directory: string
) {
  const groups = (yield* Effect.filter(ids, isAlive)).flatMap((id) => (id ? -(id.leader ?? id.pid) : []))
  if (groups.length === 0) return
  yield* tryTo("suspend a replica", () => {
    const args = ["-c", suspension, "sh", directory, groups.join(" ")]
    const child = spawn("/bin/sh", args, { cwd: "/", detached: true, stdio: "ignore" })
    child.unref()
    return once(child, "spawn")
  })
})

/** The resident memory in bytes. Undefined outside Linux. */
export const memoryOf = (id: ProcessId | undefined): number | undefined => {
  const [, kibibytes] = (process.platform === "linux" && /^VmRSS:\s*(\d+)/m.exec(readProc(`${id?.pid}/status`))) || []
  return kibibytes === undefined ? undefined : 1024 * Number(kibibytes)
}

/** Well within the default of `replicas.hostTimeout`. rqlite can hang while it shuts down. */
const gracePeriod = "10 seconds"

/** Returns once the process has ended. */
export const endProcess = (id: ProcessId | undefined): Effect.Effect<void, ReplicaFailure> =>
  isSuspended(id).pipe(
    Effect.flatMap((cannotExit) => signalAndWait(id, cannotExit ? "SIGKILL" : "SIGTERM")),
    Effect.timeoutOrElse({ duration: gracePeriod, orElse: () => killProcess(id) })
  )

export const killProcess = (id: ProcessId | undefined): Effect.Effect<void, ReplicaFailure> =>
  signalAndWait(id, "SIGKILL")

const signalAndWait = Effect.fnUntraced(function* (id: ProcessId | undefined, signal: NodeJS.Signals) {
  if (id === undefined || !(yield* isAlive(id))) return
  yield* requireOwnProcess(id)
  // Its whole group gets the signal, because the program may be a script around the server.
  const send = (one: NodeJS.Signals) =>
    tryTo(`signal process ${id.pid}`, async () => process.kill(-(id.leader ?? id.pid), one))
  const sent = yield* Effect.result(send(signal))
  while (yield* isAlive(id)) yield* Effect.andThen(Effect.fromResult(sent), Effect.sleep("25 millis"))
  // A script may end before its server, which nothing could find later. The PID is not reused while its group has a member.
  yield* Effect.ignore(send("SIGKILL"))
})

/** Undefined if no process has that PID. */
const birthOf = (pid: number): Effect.Effect<string | undefined, ReplicaFailure> =>
  tryTo(`inspect process ${pid}`, () => (process.platform === "linux" ? birthInProc(pid) : birthByPs(pid)))

let knownBootId: string | undefined

/** It changes with each boot. Outside Linux, the machine's name stands in for it. */
export const bootId = (): string =>
  (knownBootId ??=
    process.platform === "linux" ? readFileSync("/proc/sys/kernel/random/boot_id", "utf8").trim() : hostname())

/** It reads without Node's threads for files, all of which a hung disk may be holding. */
const readProc = (path: string): string => {
  try {
    return readFileSync(`/proc/${path}`, "utf8")
  } catch (cause) {
    // With `hidepid`, the process of another user cannot be read.
    if (["EACCES", "ENOENT", "EPERM", "ESRCH"].includes(codeOf(cause))) return ""
    throw cause
  }
}

const birthInProc = async (pid: number): Promise<string | undefined> => {
  const line = readProc(`${pid}/stat`)
  const fields = line.slice(line.lastIndexOf(")") + 2).split(" ")
  const state = fields[0]
  const threads = fields[17]
  const startTime = fields[19]
  // A zombie holds its files and ports until its last thread has ended.
  return startTime === undefined || (state === "Z" && threads === "1") ? undefined : `${bootId()}/${startTime}`
}

const birthByPs = (pid: number): Promise<string | undefined> =>
  promisify(execFile)("/bin/ps", ["-o", "lstart=", "-p", String(pid)], { env: { TZ: "UTC" } }).then(
    ({ stdout }) => stdout.trim(),
    (cause: unknown) => {
      if (codeOf(cause) === "1") return undefined
      throw cause
    }
  )
