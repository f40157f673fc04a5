/** A child process that says when it is ready, and then answers each order with one message. */
import type { ChildProcess } from "node:child_process"
import { once } from "node:events"
import { fileURLToPath } from "node:url"

import { node, scopedChild } from "@coterie/tools-trials/harness/children"
import { Effect, type Scope } from "effect"

/** A program that is running. */
export interface Program<Order> {
  readonly ask: <Answer>(order: Order) => Effect.Effect<Answer>
  readonly child: ChildProcess
}

/** Starts the module with its settings as one JSON argument, and waits until it is ready. It is killed with the scope. */
export const forkProgram = Effect.fnUntraced(function* <Order extends object>(
  module: URL,
  settings: object
): Effect.fn.Return<Program<Order>, never, Scope.Scope> {
  const argument = JSON.stringify(settings)
  const child = yield* scopedChild([...node, fileURLToPath(module), argument], {
    stdio: ["ignore", "inherit", "inherit", "ipc"]
  })
  const died = signalOfExit(child, `the process has ended: ${argument}`)
  const reply = <A>() => Effect.promise(async () => (await once(child, "message", { signal: died }))[0] as A)
  yield* reply()
  const ask = <A>(order: Order) =>
    Effect.andThen(
      Effect.sync(() => child.send(order)),
      reply<A>()
    )
  return { ask, child }
})

const signalOfExit = (child: ChildProcess, reason: string): AbortSignal => {
  const died = new AbortController()
  child.once("exit", () => died.abort(reason))
  return died.signal
}
