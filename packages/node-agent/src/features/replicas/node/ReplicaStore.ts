/**
 * This is the node's state on disk. It holds the highest fencing token that the node has seen, and its records of moves
 * and replicas.
 */
import { Effect, Schema, Semaphore, Struct } from "effect"

import { Refused, type ReplicaFailure } from "../../../hosting/replicaFailure.ts"
import { Records, StartRecord } from "../model/records.ts"
import { readState, stateWriter } from "./stateFile.ts"

/** A later version may only add fields, and they must be optional. */
const Content = Schema.Struct({
  schema: Schema.Literal("replica-ledger/v1"),
  token: Schema.Finite,
  ...Records.fields,
  /** They may hold secrets, so only this user may read the file. */
  starts: Schema.optional(Schema.Array(StartRecord))
})

type Stored = Omit<typeof Content.Type, "schema" | "token">
type StoreChange = (stored: Stored) => Partial<Stored>

const empty: typeof Content.Type = {
  schema: "replica-ledger/v1",
  token: 0,
  intents: [],
  retired: [],
  admitted: []
}

export interface ReplicaStore {
  readonly records: () => Records
  readonly starts: () => ReadonlyArray<StartRecord>
  /**
   * Fails if a later coordinator has been here, or the disk fails. Otherwise the token and the changed records are on
   * disk when it returns.
   */
  admit(token: number, change?: StoreChange): Effect.Effect<void, ReplicaFailure>
  /** Whether `admit` would refuse the token. It needs no write, so it also works on a full disk. */
  isDeposed(token: number): boolean
  /** As `admit`, for a change that no coordinator has asked for. */
  update(change: StoreChange): Effect.Effect<void, ReplicaFailure>
}

/**
 * Fails if the file is unreadable: without its token, a deposed coordinator could delete data. Tokens below `floor` are
 * refused too.
 */
export const openReplicaStore = Effect.fnUntraced(function* (path: string, floor: () => number = () => 0) {
  let content = yield* readState(path, Content, empty, "to cancel the moves to this node")
  const lock = yield* Semaphore.make(1)
  const write = stateWriter(path)
  const admit = Effect.fnUntraced(function* (token: number, change?: StoreChange) {
    if (token < content.token)
      return yield* new Refused({
        message: `it has seen the fencing token ${content.token}, and the coordinator has ${token}; if the election has lost its state, delete ${path} and restart the agent`
      })
    if (token === content.token && change === undefined) return
    const next = { ...content, ...change?.(content), token }
    if (JSON.stringify(next) !== JSON.stringify(content)) yield* write(next)
    content = next
  })
  const withLock = <E>(change: () => Effect.Effect<void, E>) =>
    lock.withPermit(Effect.uninterruptible(Effect.suspend(change)))
  return {
    records: () => Struct.omit(content, ["schema", "starts", "token"]),
    starts: () => content.starts ?? [],
    admit: (token, change) =>
      withLock(() =>
        token < floor()
          ? Effect.fail(
              new Refused({
                message: "the coordinator was elected by voters that coterie recover-quorum has given up"
              })
            )
          : admit(token, change)
      ),
    isDeposed: (token) => token < Math.max(floor(), content.token),
    update: (change) => withLock(() => admit(content.token, change))
  } satisfies ReplicaStore
})
