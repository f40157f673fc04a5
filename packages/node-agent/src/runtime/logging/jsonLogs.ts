/**
 * Logs as one JSON object a line on the standard error output.
 *
 * Fields: `time` (RFC 3339), `level`, `cluster`, `node`, `msg`, `event` for the moments of a life cycle, `err` with
 * type and stack, and whatever the line itself carries.
 */
import { write } from "node:fs"
import { promisify } from "node:util"

import { Cause, Effect, Layer, Logger, type LogLevel, Metric, Predicate, References } from "effect"
import { type DestinationStream, type Level, type Logger as Pino, pino, stdTimeFunctions } from "pino"

import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { withProgramName } from "../../core/programName.ts"
import { ProgramName } from "../../version.ts"
import { onReload } from "../reload/Reloader.ts"
import { type LineKind, type LogQueueOptions, makeLogQueue } from "./logQueue.ts"

const standardError = 2

/** Names under which a secret could reach a line; their values are replaced, two levels deep. */
const secretNames = ["password", "secret", "token", "authorization", "auth"]

/** A `token` that is a number is a fencing token, which is no secret. */
const censor = (value: unknown, path: ReadonlyArray<string>): unknown =>
  path.at(-1) === "token" && (typeof value === "number" || typeof value === "bigint") ? value : "***"

const pinoLevels: Readonly<Record<LogLevel.LogLevel, Level>> = {
  All: "trace",
  Trace: "trace",
  Debug: "debug",
  Info: "info",
  Warn: "warn",
  Error: "error",
  Fatal: "fatal",
  None: "fatal"
}

const droppedLines = Metric.counter("log_dropped_lines_total", {
  description: "Log lines that were lost because the output failed or was too slow, by kind: audit or other",
  incremental: true
})

/** How long the last lines may take when the agent stops. */
const flushMillis = 1000

/**
 * Replaces all other loggers; lines below `telemetry.log.level` are not formatted. Logging never waits and never fails:
 * lost lines are counted.
 */
export const jsonLogs = (config: RuntimeConfig, output?: DestinationStream): Layer.Layer<never> => {
  const logger = Effect.gen(function* () {
    const context = yield* Effect.context()
    const dropped = {
      audit: Metric.withAttributes(droppedLines, { kind: "audit" }),
      other: Metric.withAttributes(droppedLines, { kind: "other" })
    }
    for (const counter of Object.values(dropped)) yield* Metric.update(counter, 0)
    const onDrop = (kind: LineKind) => dropped[kind].updateUnsafe(1, context)
    const queue = makeLogQueue({
      write: openStandardError(),
      onDrop,
      onRecovery: (lines) => log.warn({ ...identity(config), event: "log.dropped", lines }, "log lines were lost")
    })
    const log = makePino(config, output ?? { write: (line) => queue.add(line, isAudit(line) ? "audit" : "other") })
    yield* Effect.addFinalizer(() => Effect.promise(() => queue.flush(flushMillis)))
    yield* onReload(({ telemetry }) => Effect.succeed(Effect.sync(() => void (log.level = telemetry.log.level))))
    return makeLogger(config, log, onDrop)
  })
  return Layer.merge(
    Logger.layer([logger]),
    // A fiber keeps its minimum level for life, so the logger itself filters: a reload can then change the level.
    Layer.succeed(References.MinimumLogLevel, "Trace")
  )
}

/** Quotes in users' text are escaped, so no text can look like this field. */
const isAudit = (line: string): boolean => line.includes('"event":"audit"')

/**
 * Writes in the thread pool, as a file or a terminal can block. `process.stderr` would write to these from the event
 * loop.
 */
const openStandardError = (): LogQueueOptions["write"] => {
  // Opening the stream makes a pipe non-blocking: a thread that waits for a stalled reader would hold up the exit. Node's own warnings go there too.
  process.stderr.on("error", () => {})
  const writeTo = promisify(write)
  return async (bytes) => (await writeTo(standardError, bytes)).bytesWritten
}

const identity = ({ cluster, node }: RuntimeConfig) => ({ cluster, node: node.id })

const makePino = ({ telemetry }: RuntimeConfig, output: DestinationStream): Pino =>
  pino(
    {
      level: telemetry.log.level,
      base: null,
      timestamp: stdTimeFunctions.isoTime,
      serializers: { err: (described: unknown) => described },
      formatters: { level: (label) => ({ level: label }) },
      redact: { paths: secretNames.flatMap((name) => [name, `*.${name}`, `*.*.${name}`]), censor }
    },
    output
  )

const makeLogger = (config: RuntimeConfig, log: Pino, onDrop: (kind: LineKind) => void) =>
  Logger.make<unknown, void>(({ cause, fiber, logLevel, message }) => {
    if (!log.isLevelEnabled(pinoLevels[logLevel])) return
    const fields: Record<string, unknown> = {
      ...identity(config),
      ...fiber.getRef(References.CurrentLogAnnotations)
    }
    try {
      const words = (Array.isArray(message) ? message : [message]).flatMap((part: unknown) => {
        if (!isFields(part)) return [String(part)]
        Object.assign(fields, part)
        return []
      })
      if (cause.reasons.length > 0) fields["err"] = describeCause(cause)
      log[pinoLevels[logLevel]](fields, withProgramName(words.join(" "), fiber.getRef(ProgramName)))
    } catch {
      // A value that cannot be printed must not end the fiber that logs it.
      onDrop(fields["event"] === "audit" ? "audit" : "other")
    }
  })

const isFields = (part: unknown): part is Record<string, unknown> =>
  Predicate.isObject(part) && !(part instanceof Error)

const describeCause = (cause: Cause.Cause<unknown>) => {
  const error = Cause.squash(cause)
  return error instanceof Error
    ? { type: error.name, message: error.message, stack: Cause.pretty(cause) }
    : { type: typeof error, message: String(error), stack: Cause.pretty(cause) }
}
