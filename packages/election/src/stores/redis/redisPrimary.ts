/** Runs the lease's script at the primary, and confirms that its writes count. */
import { Clock, Effect } from "effect"

import { type ProtocolViolation, type Unauthorized, Unavailable } from "../../ConsensusGroups.ts"
import { batched } from "../batched.ts"
import { witnessesOfNewServer } from "./core/redisLease.ts"
import type { CheckAddress, Connect } from "./redisConnections.ts"
import { makeFindPrimary, type Primary } from "./redisDiscovery.ts"
import { makeAwaitReplicas } from "./redisReplicas.ts"
import { leaseScript, noOffsets, type Notes, readReply, type ScriptReply } from "./redisScript.ts"
import type { RedisPlace } from "./redisUrl.ts"
import { describeVote, makeWitnesses, redirection } from "./redisWitnesses.ts"

type Failure = ProtocolViolation | Unauthorized | Unavailable

interface Call {
  readonly key: string
  /** The script's arguments, from the operation on. */
  readonly words: ReadonlyArray<string | number>
  /** The notes that the caller remembers. */
  readonly known: Notes
}

interface Answered {
  readonly reply: ScriptReply
  /** Succeeds once the script's write counts. */
  readonly confirm: Effect.Effect<void, Failure>
}

/** A failed call is not repeated, because it may have been done. The next call looks for the primary again. */
export const makeRedisPrimary = (
  place: RedisPlace,
  { checkAddress, connect }: { readonly connect: Connect; readonly checkAddress: CheckAddress },
  timeoutMillis: number
) => {
  const waitMillis = Math.ceil(timeoutMillis / 4)
  const voting = makeWitnesses(place, connect, timeoutMillis - waitMillis)
  const awaitReplicas = makeAwaitReplicas(waitMillis)
  const find = makeFindPrimary(place, connect, voting)
  /** By address, the server there that the witnesses have named. */
  const namedServers = new Map<string, string>()
  let primary: Primary | undefined
  const forgetOnError = <A>(call: Effect.Effect<A, Failure>) =>
    Effect.onError(call, () => Effect.sync(() => void (primary = undefined)))

  const mustBeNamed = Effect.fnUntraced(function* (at: Primary, key: string, server: "known" | "new") {
    if (at.witnesses === undefined) return
    const all = yield* at.witnesses
    const by = server === "new" ? witnessesOfNewServer(all, at.address) : all
    const named = describeVote(yield* voting.askMajority(by, key))
    if (named !== describeVote(at))
      return yield* new Unavailable({ detail: `${at.address}: the primary is now ${named}` })
  })

  /**
   * A primary whose only replica was promoted does not notice, and keeps its open connections. Without witnesses, the
   * one sign is that its address leads elsewhere. So once it has had a replica, a write that no replica confirms counts
   * only if a new connection still reaches it.
   */
  let hasHadReplica = false
  const isStillAt = batched((writes: readonly [string, ...ReadonlyArray<string>]) =>
    Effect.map(checkAddress(writes[0], place.login), (isSame) => writes.map(() => isSame))
  )
  const mustBeAtAddress = (address: string) =>
    Effect.filterOrFail(
      isStillAt(address),
      (isSame) => isSame,
      () => new Unavailable({ detail: `${address}: the address now leads to another server` })
    )

  const runAt = Effect.fnUntraced(function* (at: Primary, { key, known, words }: Call, importer?: string) {
    const address = importer ?? at.address
    const send = connect(address, place.login)
    const nowMillis = yield* Clock.currentTimeMillis
    const evaluate = (named = "") => {
      const script = send("EVAL", leaseScript, 1, key, at.configEpoch, named, nowMillis, ...words)
      // Sent together: `ASKING` holds for the connection's next command only.
      const sent =
        importer === undefined
          ? script
          : Effect.zipWith(send("ASKING"), script, (_, reply) => reply, { concurrent: true })
      return Effect.flatMap(sent, (reply) => readReply(reply, known))
    }

    let reply = yield* evaluate(namedServers.get(address))
    if (!reply.isNamed) {
      // The caller gets only the second reading, so its wait for an earlier leader starts after the majority.
      yield* mustBeNamed(at, key, "new")
      reply = yield* evaluate(reply.server)
      if (!reply.isNamed) return yield* new Unavailable({ detail: `${address}: the server has just changed` })
    }
    namedServers.set(address, reply.server)
    const { replicaCount } = reply
    hasHadReplica ||= replicaCount > 0
    const alone = hasHadReplica && at.witnesses === undefined ? Effect.asVoid(mustBeAtAddress(address)) : Effect.void
    const replicated = replicaCount === 0 ? alone : awaitReplicas(send, { at, replicaCount })
    const confirm = forgetOnError(Effect.andThen(replicated, mustBeNamed(at, key, "known")))
    return { reply, confirm } satisfies Answered
  })

  /** Follows one `MOVED`, and one `ASK` while the key's slot is migrating. */
  const run = Effect.fnUntraced(function* (call: Call, movedTo?: string): Effect.fn.Return<Answered, Failure> {
    const at = (movedTo === undefined ? primary : undefined) ?? (yield* find(call.key, movedTo))
    primary = at
    return yield* runAt(at, call).pipe(
      Effect.catch((failure) => {
        const importer = redirection("ASK", failure)
        const owner = redirection("MOVED", failure)
        if (importer !== undefined) return runAt(at, call, importer)
        return owner === undefined || movedTo !== undefined ? Effect.fail(failure) : run(call, owner)
      })
    )
  })
  return (call: Call): Effect.Effect<Answered, Failure> =>
    Effect.tapError(forgetOnError(run(call)), ({ message }) =>
      Effect.sync(() => (hasHadReplica ||= message.includes(noOffsets)))
    )
}
