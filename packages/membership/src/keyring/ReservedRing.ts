/**
 * This node's ring as other members change it. Reading the keys reserves the ring for that command for a few seconds.
 * Otherwise one member could remove a key from all rings while another makes it primary, each after a successful
 * check.
 */
import { Duration, Effect, Schema, Semaphore } from "effect"

import { monotonicMillis } from "../platform/monotonicMillis.ts"
import { type HeldKey, type KeyChange, KeyChangeFailed, type OwnKeyring } from "./OwnKeyring.ts"

/** Identifies one command of one member: a random number. */
export const Claim = Schema.Int

/** The ring of this node, reserved for one command at a time. */
export interface ReservedRing {
  readonly list: OwnKeyring["list"]
  /**
   * Returns the keys, and reserves the ring for 5 s or until this command has changed it. Fails while another member
   * holds the reservation.
   */
  readonly reserve: (from: string, claim: number) => Effect.Effect<ReadonlyArray<HeldKey>, KeyChangeFailed>
  /** Changes the ring, and returns the id of the key. `use` and `remove` fail without a current reservation. */
  readonly change: (claim: number, change: KeyChange) => Effect.Effect<string, KeyChangeFailed>
}

/** Longer than a command takes. If it expires first, the change is refused and can be repeated. */
const reservation = Duration.seconds(5)

/** The ring of a running node; nothing else may change `own`. */
export const makeReservedRing = (own: OwnKeyring): ReservedRing => {
  // A key whose installation is undone must not be seen.
  const oneAtATime = Semaphore.makeUnsafe(1).withPermits(1)
  let holder = { from: "", claim: 0, untilMillis: 0 }
  return {
    list: own.list,
    reserve: Effect.fnUntraced(function* (from, claim) {
      const nowMillis = yield* monotonicMillis
      if (nowMillis < holder.untilMillis && from !== holder.from)
        return yield* refuse(`its keys are being changed from ${holder.from}; ask again in 5 s`)
      holder = { from, claim, untilMillis: nowMillis + Duration.toMillis(reservation) }
      return yield* own.list
    }, oneAtATime),
    change: Effect.fnUntraced(function* (claim, change) {
      if (change._tag === "install") return yield* own.change(change)
      if (claim !== holder.claim || (yield* monotonicMillis) >= holder.untilMillis)
        return yield* refuse("its keys were not checked just before; ask again")
      const keyId = yield* own.change(change)
      holder = { ...holder, untilMillis: 0 }
      return keyId
    }, oneAtATime)
  }
}

const refuse = (detail: string) => new KeyChangeFailed({ detail })
