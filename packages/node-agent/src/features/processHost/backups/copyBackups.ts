/** Runs `backup.command` for each of this node's backups, until it has succeeded once. */
import { spawn } from "node:child_process"
import { dirname } from "node:path"

import { Duration, Effect, Queue } from "effect"

import { formatDuration } from "../../../config/configValues.ts"
import { codeOf } from "../../../system/attempt.ts"
import type { BackupKeys } from "../config.ts"
import { inheritedEnvironment } from "../replicaHome.ts"
import type { BackupFile, BackupIndex } from "./backupIndex.ts"

/** Fewer failures are only logged. */
const failuresReported = 3

/** Runs until the scope closes. */
export const copyBackups = Effect.fnUntraced(function* (
  index: BackupIndex,
  keysOf: (profile: string | undefined) => BackupKeys | undefined
) {
  const news = yield* Queue.sliding<void>(1)
  let failures = new Map<string, number>()
  let streak = 0
  let problem: string | undefined
  const failuresOf = ({ path }: BackupFile) => failures.get(path) ?? 0
  const failuresInAll = () => [...failures.values()].reduce((sum, count) => sum + count, 0)
  const tooSlow = Effect.fnUntraced(function* ({ every }: BackupKeys) {
    const slowAfter = Duration.clamp(every, { minimum: Duration.seconds(30), maximum: Duration.hours(1) })
    yield* Effect.sleep(slowAfter)
    problem = `it takes more than ${formatDuration(slowAfter)}`
    yield* Effect.sleep(Duration.subtract(Duration.max(every, Duration.hours(1)), slowAfter))
    return yield* Effect.fail({ why: "it timed out", output: "" })
  })
  const copyNext = Effect.gen(function* () {
    const waiting = (yield* index.files).filter(
      ({ isCopied, profile }) => isCopied !== true && keysOf(profile)?.command !== undefined
    )
    failures = new Map(waiting.map((file) => [file.path, failuresOf(file)]))
    if (failuresInAll() === 0) problem = undefined
    // A file that always fails must not hold the others up.
    const [file] = waiting.toSorted((a, b) => failuresOf(a) - failuresOf(b) || b.takenAt - a.takenAt)
    const keys = keysOf(file?.profile)
    if (file === undefined || keys?.command === undefined) return Duration.seconds(30)
    const result = yield* Effect.result(Effect.raceFirst(runCommand(keys.command, file), tooSlow(keys)))
    if (result._tag === "Success") {
      streak = 0
      index.update(file.path, { isCopied: true })
      // If this fails, the next agent copies the file again.
      return yield* Effect.as(Effect.ignore(index.save), Duration.zero)
    }
    const { output, why } = result.failure
    failures.set(file.path, failuresOf(file) + 1)
    if (failuresInAll() >= failuresReported) problem = why
    yield* Effect.logWarning("backup.command failed", { backup: file.name, detail: why, output })
    return Duration.seconds(Math.min(2 ** streak++, 60))
  })
  yield* copyNext.pipe(
    Effect.flatMap((pause) => Effect.timeoutOption(Queue.take(news), pause)),
    // The schedule reports a directory that hangs.
    Effect.ignore,
    Effect.forever,
    Effect.forkScoped
  )
  return { wake: Queue.offer(news, undefined), problem: () => problem }
})

/** `why` goes to every agent's status, so it has neither the arguments nor the output. */
const runCommand = ([program = "", ...words]: ReadonlyArray<string>, { group, id, name, path }: BackupFile) =>
  Effect.callback<void, { readonly why: string; readonly output: string }>((resume) => {
    const values = new Map(Object.entries({ file: path, name, group, id }))
    const args = words.map((word) => word.replaceAll(/\{(\w+)\}/g, (all, key: string) => values.get(key) ?? all))
    let output = ""
    const child = spawn(program, args, {
      cwd: dirname(path),
      env: inheritedEnvironment(),
      detached: true,
      stdio: ["ignore", "ignore", "pipe"]
    })
    const fail = (why: string) => resume(Effect.fail({ why, output: output.trim() }))
    child.on("error", (cause) => fail(`cannot run ${program}: ${codeOf(cause)}`))
    child.on("exit", (code, signal) =>
      code === 0 ? resume(Effect.void) : fail(`${program} exited with ${code ?? signal}`)
    )
    child.stderr.on("data", (chunk: Buffer) => (output = (output + chunk.toString()).slice(-1000)))
    // Its whole group gets the signal, because the program may be a script.
    return Effect.ignore(Effect.try(() => child.pid !== undefined && process.kill(-child.pid, "SIGKILL")))
  }).pipe(Effect.catchDefect((cause) => Effect.fail({ why: `cannot run ${program}: ${codeOf(cause)}`, output: "" })))
