/** Sends the log lines of a program without Effect to that program's logger. */
import process from "node:process"

import { Cause, Layer, Logger, type LogLevel, Predicate, References } from "effect"

import { describeThrown } from "./values.ts"

/** A logger with pino's order of arguments: fields, then the message. An error is in the field `err`. */
export interface ShardsLogger {
  info(fields: Record<string, unknown>, message: string): void
  warn(fields: Record<string, unknown>, message: string): void
  error(fields: Record<string, unknown>, message: string): void
}

/** Whether a value has the methods of a logger. */
export const isLogger = (value: unknown): value is ShardsLogger =>
  ["info", "warn", "error"].every(
    (level) => Predicate.hasProperty(value, level) && typeof value[level] === "function"
  )

/** Logs from `info` upward to this logger. Without one, only warnings and errors are printed. */
export const layerLogger = (logger: ShardsLogger | undefined): Layer.Layer<never> =>
  logger === undefined
    ? Layer.succeed(References.MinimumLogLevel, "Warn")
    : Layer.merge(Logger.layer([forwardTo(logger)]), Layer.succeed(References.MinimumLogLevel, "Info"))

const methodOf = (level: LogLevel.LogLevel): keyof ShardsLogger => {
  if (level === "Error" || level === "Fatal") return "error"
  return level === "Warn" ? "warn" : "info"
}

const forwardTo = (logger: ShardsLogger) =>
  Logger.make<unknown, void>(({ cause, fiber, logLevel, message }) => {
    const fields: Record<string, unknown> = { ...fiber.getRef(References.CurrentLogAnnotations) }
    const words: Array<string> = []
    for (const part of [message].flat()) {
      if (Predicate.isError(part)) fields["err"] = part
      else if (Predicate.isObject(part)) Object.assign(fields, part)
      else words.push(String(part))
    }
    if (cause.reasons.length > 0) fields["err"] = Cause.squash(cause)
    try {
      logger[methodOf(logLevel)](fields, words.join(" "))
    } catch (thrown) {
      // Thrown on, it would end the loop that logged, perhaps the one that renews leases.
      process.emitWarning(`the logger of runShards threw ${describeThrown(thrown)} for: ${words.join(" ")}`)
    }
  })
