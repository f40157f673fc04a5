/**
 * How work on a node's replicas fails. Each message is a sentence for an operator; ports and calls between agents carry
 * only that.
 */
import { Data, Effect } from "effect"

import { codeOf, messageOf } from "../system/attempt.ts"
import { ownerIn } from "../system/ownership.ts"

interface Sentence {
  readonly message: string
}

/** The disk has no room for it. */
export class DiskFull extends Data.TaggedError("DiskFull")<Sentence> {}

/** The disk is dead, hung, read-only or not mounted. Its data may be intact. */
export class DiskUnavailable extends Data.TaggedError("DiskUnavailable")<Sentence> {}

/** A file is corrupt, stale or gone. */
export class DataDamaged extends Data.TaggedError("DataDamaged")<Sentence> {}

/** The configuration or the replica's state does not allow it. */
export class Refused extends Data.TaggedError("Refused")<Sentence> {}

/** A process, the engine or the host has failed in another way. */
export class Failed extends Data.TaggedError("Failed")<Sentence> {}

const kinds = { DataDamaged, DiskFull, DiskUnavailable, Failed, Refused }

export type ReplicaFailure = InstanceType<(typeof kinds)[keyof typeof kinds]>

const kindsByCode = new Map<string, ReplicaFailure["_tag"]>([
  ["EDQUOT", "DiskFull"],
  ["ENOSPC", "DiskFull"],
  ["EIO", "DiskUnavailable"],
  ["EROFS", "DiskUnavailable"]
])

/** A failure of the kind that the cause has, or that its system error means. */
export const failureFrom = (cause: unknown, reword: (text: string) => string = String): ReplicaFailure => {
  const Kind =
    Object.values(kinds).find((kind) => cause instanceof kind) ?? kinds[kindsByCode.get(codeOf(cause)) ?? "Failed"]
  return new Kind({ message: reword(messageOf(cause)) })
}

/** Calls the operating system. `what` completes "cannot ...". */
export const tryTo = <A>(what: string, run: (signal: AbortSignal) => Promise<A>): Effect.Effect<A, ReplicaFailure> =>
  Effect.tryPromise({ try: run, catch: (cause) => ({ cause }) }).pipe(
    Effect.catch(({ cause }) =>
      Effect.flatMap(ownerIn(cause), (owner) =>
        Effect.fail(
          failureFrom(cause, (text) => `cannot ${what}: ${owner === undefined ? text : `permission denied: ${owner}`}`)
        )
      )
    )
  )

/** For a port, or a call between agents. */
export const toSentence = <A, R>(work: Effect.Effect<A, ReplicaFailure | string, R>): Effect.Effect<A, string, R> =>
  Effect.mapError(work, messageOf)

/** For the result of a port. */
export const fromSentence = <A, R>(work: Effect.Effect<A, Error | string, R>): Effect.Effect<A, ReplicaFailure, R> =>
  Effect.mapError(work, (cause) => failureFrom(cause))

/** For `Effect.catch`. */
export const warnOf =
  (text: string) =>
  ({ _tag, message }: ReplicaFailure): Effect.Effect<void> =>
    Effect.logWarning(text, { failure: _tag, detail: message })
