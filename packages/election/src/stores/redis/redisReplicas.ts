/**
 * Waits until replicas have a write. `WAIT` blocks its connection, so all writes that are waiting share one, and no
 * slow replica may stretch it.
 */
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Effect } from "effect"

import { Unauthorized, Unavailable } from "../../ConsensusGroups.ts"
import { batched } from "../batched.ts"
import { isRefusal, type Send } from "./redisConnections.ts"
import type { Primary } from "./redisDiscovery.ts"

/** A write, by the primary that took it. */
interface Write {
  readonly at: Primary
  readonly replicaCount: number
}

/**
 * The first replica gets `waitMillis` to acknowledge, and the others a tenth of that. With witnesses, `WAIT` only
 * carries the notes over a failover. Without them, a replica's answer is the only sign that the server is still the
 * primary.
 */
export const makeAwaitReplicas = (waitMillis: number) => {
  const briefMillis = Math.ceil(waitMillis / 10)
  const byConnection = new WeakMap<Send, ReturnType<typeof sharedWait>>()

  const sharedWait = (send: Send) => {
    let wasAcknowledged = true
    return batched((writes: readonly [Write, ...ReadonlyArray<Write>]) => {
      const [{ at, replicaCount }] = writes
      const isNeeded = at.witnesses === undefined
      const first = send("WAIT", 1, isNeeded || wasAcknowledged ? waitMillis : briefMillis)
      const others = replicaCount > 1 ? send("WAIT", replicaCount, briefMillis) : Effect.void
      return Effect.map(Effect.all([first, others], { concurrency: 2 }), ([count]) => {
        wasAcknowledged = Number(count) > 0
        return writes.map(() => wasAcknowledged)
      })
    })
  }

  return (send: Send, write: Write): Effect.Effect<void, Unauthorized | Unavailable> => {
    const wait = byConnection.get(send) ?? sharedWait(send)
    byConnection.set(send, wait)
    const { address, witnesses } = write.at
    if (witnesses !== undefined)
      return Effect.catchIf(Effect.asVoid(wait(write)), isRefusal, ({ detail }) =>
        Effect.logWarning(notesAtRisk, { detail }).pipe(logSeldom(`WAIT: ${address}`))
      )
    return wait(write).pipe(
      Effect.mapError((failure) => {
        const detail = `${failure.detail}; ${needsWait}`
        if (!isRefusal(failure)) return failure
        return failure._tag === "Unauthorized" ? new Unauthorized({ detail }) : new Unavailable({ detail })
      }),
      Effect.filterOrFail(
        (isAcknowledged) => isAcknowledged,
        () => new Unavailable({ detail: `${address}: no replica has acknowledged the write` })
      ),
      Effect.asVoid
    )
  }
}

const notesAtRisk =
  "the server refuses WAIT, so a failover may lose the latest changes of what is kept beside the lease; allow +wait"

const needsWait = "a primary with replicas needs WAIT: allow +wait, name its Sentinels in the URL, or use another store"
