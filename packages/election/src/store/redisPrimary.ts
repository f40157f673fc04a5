/** Runs scripts at the primary, and confirms that their writes count. */
import { Effect } from "effect"

import { type Unauthorized, Unavailable } from "../ConsensusGroups.ts"
import { isReplicated } from "../core/redisLease.ts"
import type { Connect } from "./redisConnections.ts"
import { makeDiscovery, type Primary, redirection } from "./redisDiscovery.ts"
import type { Replicas } from "./redisScript.ts"
import type { RedisPlace } from "./redisUrl.ts"

type Failure = Unauthorized | Unavailable

interface Script {
  readonly source: string
  readonly key: string
  readonly words: ReadonlyArray<string | number>
}

interface Answered {
  readonly reply: unknown
  /** Succeeds once the script's write counts. */
  readonly confirm: (replicas: Replicas) => Effect.Effect<void, Failure>
}

/** A failed call is not repeated, because it may have been done. The next call looks for the primary anew. */
export const makeRedisPrimary = (place: RedisPlace, connect: Connect, waitMillis: number) => {
  const { askMajority, find } = makeDiscovery(place, connect)
  const replicasKnown = new Map<string, number>()
  let primary: Primary | undefined
  const forgetOnError = <A>(call: Effect.Effect<A, Failure>) =>
    Effect.onError(call, () => Effect.sync(() => void (primary = undefined)))

  const runAt = Effect.fnUntraced(function* (
    { address, witnesses }: Primary,
    script: Script,
    importer?: string
  ) {
    const send = connect(importer ?? address, place.login)
    // Sent together: `ASKING` holds for the connection's next command only.
    const [, reply] = yield* Effect.all(
      [
        importer === undefined ? Effect.void : send("ASKING"),
        send("EVAL", script.source, 1, script.key, ...script.words)
      ],
      { concurrency: 2 }
    )
    const confirm = Effect.fnUntraced(function* (replicas: Replicas) {
      const hasWitnesses = witnesses.length > 0
      // Witnesses stand in for a replica that is loading. Without them, nobody would lead until it is done.
      const connected = hasWitnesses ? replicas.connected : replicas.synced
      const known = Math.max(replicasKnown.get(address) ?? 0, connected)
      replicasKnown.set(address, known)
      const acknowledged = connected === 0 ? 0 : Number(yield* send("WAIT", connected, waitMillis))
      if (isReplicated({ acknowledged, connected, known, hasWitnesses })) return
      const named = hasWitnesses ? yield* askMajority(witnesses, script.key) : undefined
      const problem =
        named === undefined ? "no replica has acknowledged the write" : `the primary is now ${named}`
      if (named !== address) return yield* new Unavailable({ detail: `${address}: ${problem}` })
    })
    return { reply, confirm: (replicas) => forgetOnError(confirm(replicas)) } satisfies Answered
  })

  /** Follows one `MOVED`, and one `ASK` while the key's slot is migrating. */
  const run = Effect.fnUntraced(function* (
    script: Script,
    movedTo?: string
  ): Effect.fn.Return<Answered, Failure> {
    const at = (movedTo === undefined ? primary : undefined) ?? (yield* find(script.key, movedTo))
    primary = at
    return yield* runAt(at, script).pipe(
      Effect.catch((failure) => {
        const [importer, owner] = [redirection("ASK", failure), redirection("MOVED", failure)]
        if (importer !== undefined) return runAt(at, script, importer)
        return owner === undefined || movedTo !== undefined ? Effect.fail(failure) : run(script, owner)
      })
    )
  })
  return (script: Script): Effect.Effect<Answered, Failure> => forgetOnError(run(script))
}
