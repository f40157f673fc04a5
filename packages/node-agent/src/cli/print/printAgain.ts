/** `--watch`: what a command prints, again and again; in place where the output is a terminal. */
import { Cause, Console, type Duration, Effect, Exit } from "effect"
import { TerminalCapabilities } from "effect/cli"

import { Json } from "../options.ts"

const clearScreen = "\u001b[H\u001b[2J"

/**
 * Prints until it is interrupted. A failure is printed in its turn, as the next one may succeed. Where a program reads
 * the output, as with `--json`, only data goes there.
 */
export const printAgain = Effect.fnUntraced(function* <A, E, R>(
  show: Effect.Effect<A, E, R>,
  interval: Duration.Duration,
  isForPrograms = false
) {
  const isOnlyData = isForPrograms || (yield* Json)
  const console = yield* Console.Console
  const { canAnimate } = yield* TerminalCapabilities.TerminalCapabilities
  const once = Effect.gen(function* () {
    const lines: Array<string> = []
    const keep = (...words: ReadonlyArray<unknown>) => void lines.push(words.join(" "))
    const remark = isOnlyData ? (text: string) => console.error(text) : keep
    const keeping = new Proxy(console, {
      get: (all, name): unknown => (name === "log" ? keep : name === "error" ? remark : Reflect.get(all, name))
    })
    const exit = yield* Effect.exit(Effect.provideService(show, Console.Console, keeping))
    if (Exit.isFailure(exit)) {
      const error = Cause.squash(exit.cause)
      const message = error instanceof Error ? error.message : String(error)
      if (message !== "") remark(message.replace(/^/gm, "coterie: "))
    }
    // All at once, so that nothing flickers.
    yield* Console.log(`${canAnimate ? clearScreen : ""}${lines.join("\n")}`)
  })
  return yield* Effect.forever(Effect.andThen(once, Effect.sleep(interval)))
})
