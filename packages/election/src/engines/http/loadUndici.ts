/** undici, loaded on demand: it costs a process about 20 MB, which only users of an engine's HTTP API should pay. */
import { Effect } from "effect"
import type * as Module from "undici"

export type Undici = typeof Module

/** Where Node's `fetch`, and undici before version 8, keep their dispatcher. */
const fetchDispatcher = Symbol.for("undici.globalDispatcher.1")

/**
 * Loads undici. Loading replaces the dispatcher of `fetch`, so one that the program has set, such as its proxy, is put
 * back.
 */
export const loadUndici: Effect.Effect<Undici> = Effect.promise(async () => {
  const before: unknown = Reflect.get(globalThis, fetchDispatcher)
  // Under the bare name, Bun gives a stub of its own, whose pools do nothing.
  const undici = await import("undici/index.js").catch((cause: unknown) => {
    throw new Error(
      "cannot load undici; keep it out of a bundle with --external:undici, and install it beside the bundle",
      { cause }
    )
  })
  if (before !== undefined) Reflect.set(globalThis, fetchDispatcher, before)
  return undici
})
