/** Finds out why a program has exited. */
import { hideValues } from "../../../core/hideValues.ts"

/** The decisive line of a program's output, without the values of its flags. */
export const errorIn = (output: string, flags: ReadonlyArray<string>): string =>
  hideValues(errorLineOf(output), flags).slice(0, 300)

/** A program may follow its error with its usage, or with a stack trace. */
const errorLineOf = (output: string): string => {
  const lines = output.trim().split("\n")
  return (
    lines.find((line) =>
      /^(Error:|panic:|flag provided|invalid (boolean )?value)|"level":"(fatal|panic)"/.test(line)
    ) ??
    lines.at(-1) ??
    ""
  ).replace(/^\{"level".*?"msg":|,"stacktrace".*/g, "")
}
