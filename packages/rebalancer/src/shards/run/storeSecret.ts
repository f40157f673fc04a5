/**
 * The secret of the processes that meet at a store. The first process makes it, and a process that remembers it writes
 * it back when the store has lost it.
 *
 * Two records hold it: `#secret` for the whole store, so that kinds of shards can share connections, and `NAME#sealing`
 * for each kind.
 */
import { randomBytes } from "node:crypto"

import { LeaseStore, type LeaseStoreError } from "@coterie/election"
import { agree } from "@coterie/election/internal/agree"
import { secretKey } from "@coterie/election/internal/secretKey"
import { Effect, Latch, Semaphore } from "effect"

/** How a cluster talks: `sealed` with the secret in its store, or `unsealed`, open to any process that reaches a port. */
type Sealing = "sealed" | "unsealed"

/** The secret as one process knows it. */
export interface StoreSecret {
  /** The key as of now; undefined in an unsealed cluster. Until the store has answered it is a key that nobody else has. */
  readonly currentKey: () => Uint8Array | undefined
  /** Reads the store again, and writes back what it has lost. */
  readonly refresh: Effect.Effect<void, LeaseStoreError>
  /** Returns once a `refresh` has succeeded. */
  readonly known: Effect.Effect<void>
}

/** A secret that the store never sees. */
export const givenSecret = (secret: string): StoreSecret => {
  const key = secretKey(secret)
  return { currentKey: () => key, refresh: Effect.void, known: Effect.void }
}

/** The secret of the shards of this name. The first process without `plaintext` turns encryption on for good. */
export const makeStoreSecret = Effect.fnUntraced(function* (name: string, plaintext: boolean) {
  const store = yield* LeaseStore
  const known = yield* Latch.make()
  const turn = yield* Semaphore.make(1)
  let sealing: Sealing | undefined
  let secret = randomBytes(32).toString("base64")
  let key: Uint8Array | undefined = secretKey(secret)

  const refresh = Effect.gen(function* () {
    const decided = yield* agree(store, `${name}#sealing`, (stored) =>
      plaintext && sealing !== "sealed" && (stored ?? "unsealed") === "unsealed" ? "unsealed" : "sealed"
    )
    const agreed = decided === "sealed" ? yield* agree(store, "#secret", (stored) => stored ?? secret) : secret
    if (decided === sealing && agreed === secret) return
    if (plaintext && decided === "sealed" && sealing !== "sealed") yield* Effect.logWarning(noEffect, { name })
    sealing = decided
    secret = agreed
    key = decided === "sealed" ? secretKey(secret) : undefined
    yield* known.open
  })
  return {
    currentKey: () => key,
    refresh: turn.withPermit(refresh),
    known: known.await
  } satisfies StoreSecret
})

const noEffect = "plaintext has no effect, because these shards already require authentication"
