/** A writer of one value that only rises, so that a read shows which writes it has missed. */
import type { RqliteClient } from "@coterie/tools-engines"
import { type Duration, Effect, Latch } from "effect"

/** A write that was acknowledged. Values and times both rise. */
export interface Acknowledged {
  readonly value: number
  readonly atMillis: number
}

/** Writes until the scope closes. `raise` gives the new value once it is acknowledged. */
export const keepRaising = Effect.fnUntraced(function* (raise: () => Promise<number>, pause: Duration.Input) {
  const writes: Array<Acknowledged> = []
  const isWriting = Latch.makeUnsafe(true)
  const write = Effect.tryPromise(() => raise().then((value) => writes.push({ value, atMillis: performance.now() })))
  yield* isWriting.whenOpen(Effect.ignore(write)).pipe(Effect.delay(pause), Effect.forever, Effect.forkScoped)
  const withoutWrites = (effect: Effect.Effect<unknown>) => Effect.all([isWriting.close, effect, isWriting.open])
  return { writes, withoutWrites }
})

let highest = 0

/** Raises the value that `SELECT v FROM t` returns. */
export const raiseAtRqlite = async ({ sql }: RqliteClient, url: string): Promise<number> => {
  const value = ++highest
  // A write that timed out may still arrive after the next one.
  const raise = "INSERT INTO t VALUES (1, ?) ON CONFLICT (k) DO UPDATE SET v = max(v, excluded.v)"
  await sql(url, "execute", "CREATE TABLE IF NOT EXISTS t (k PRIMARY KEY, v)", [raise, value])
  return value
}
