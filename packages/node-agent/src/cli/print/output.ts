/** What commands print: data on the standard output, everything else on the standard error output. */
import { Console, Effect, Schema } from "effect"
import { TerminalCapabilities } from "effect/cli"

import { Json, NoColor } from "../options.ts"

/** Colours words if the terminal supports colours and they are not switched off. */
export interface Paint {
  readonly good: (text: string) => string
  readonly bad: (text: string) => string
  readonly weak: (text: string) => string
  readonly strong: (text: string) => string
}

const ansi = (code: number) => (text: string) => `\u001b[${code}m${text}\u001b[0m`
const colours: Paint = { good: ansi(32), bad: ansi(31), weak: ansi(2), strong: ansi(1) }
const same = (text: string): string => text

/** Leaves every word as it is. */
export const plain: Paint = { good: same, bad: same, weak: same, strong: same }

/** Prints a report as JSON when that was asked for, else its lines for people. */
export const printReport = Effect.fnUntraced(function* <A, I>(
  schema: Schema.Codec<A, I>,
  report: A,
  lines: (paint: Paint) => ReadonlyArray<string>
) {
  if (yield* Json)
    return yield* Console.log(JSON.stringify(yield* Effect.orDie(Schema.encodeEffect(schema)(report)), null, 2))
  const { canColor } = yield* TerminalCapabilities.TerminalCapabilities
  const text = lines(canColor && !(yield* NoColor) ? colours : plain)
  if (text.length > 0) yield* Console.log(text.join("\n"))
})

/** One of many reports as JSON on a line of its own, which names its shape like all others. */
export const jsonLine = <A, I>(shape: string, schema: Schema.Codec<A, I>, report: A): Effect.Effect<string> =>
  Effect.map(Effect.orDie(Schema.encodeEffect(schema)(report)), (encoded) =>
    JSON.stringify(Object.assign({ schema: shape }, encoded))
  )

/** Prints a message for the user that is not part of the command's data. */
export const note = (text: string): Effect.Effect<void> => Console.error(text)

/** Says why an answer for the whole cluster is not complete, if it isn't. */
export const noteMissing = ({ missing }: { readonly missing?: string | undefined }): Effect.Effect<void> =>
  missing === undefined ? Effect.void : note(`incomplete: ${missing}`)
