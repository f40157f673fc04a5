/** Log lines in the form of a command's other messages. */
import { Cause, Console, type Layer, Logger, Predicate, References } from "effect"

import { printable } from "../../cli/print/table.ts"

const show = (value: unknown): string =>
  Predicate.isString(value) || Predicate.isError(value) ? String(value) : JSON.stringify(value)

const logger = Logger.make<unknown, void>(({ cause, fiber, message }) => {
  const parts: ReadonlyArray<unknown> = [message, fiber.getRef(References.CurrentLogAnnotations)].flat()
  const texts = parts.flatMap((part) =>
    Predicate.isObject(part) && !Predicate.isError(part)
      ? Object.entries(part).flatMap(([name, value]) => (value === undefined ? [] : `${name}: ${show(value)}`))
      : show(part)
  )
  if (cause.reasons.length > 0) texts.push(show(Cause.squash(cause)))
  fiber.getRef(Console.Console).error(`coterie: ${printable(texts.join("; "))}`)
})

/** Prints each log entry as one line on the standard error output. */
export const plainLogger: Layer.Layer<never> = Logger.layer([logger])
