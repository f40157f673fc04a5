/** Asks a replica for the size of its database. Its files can be three times as long, as after a `VACUUM`. */
import { Effect, Schema } from "effect"

import type { CountedSize } from "../../../runtime/engines/EngineHosting.ts"
import { type Access, askReplica } from "../../askReplica.ts"

/** Releases differ in whether these are numbers or text. */
export const Count = Schema.Union([Schema.Int, Schema.FiniteFromString])

const OpenStore = Schema.Struct({
  fsm_index: Count,
  leader: Schema.Struct({ node_id: Schema.String }),
  raft: Schema.Struct({
    state: Schema.String,
    applied_index: Count,
    commit_index: Count,
    fsm_pending: Count,
    transport: Schema.optionalKey(Schema.Struct({ leader_commit_index: Schema.optionalKey(Count) }))
  }),
  sqlite3: Schema.Struct({ db_size: Count })
})

const decodeStatus = Schema.decodeEffect(
  Schema.fromJsonString(
    Schema.Struct({ store: Schema.Union([Schema.Struct({ open: Schema.Literal(false) }), OpenStore]) })
  )
)

/** A node that has just started has no commit index until its leader sends it entries. */
const isBehind = ({ leader, raft }: typeof OpenStore.Type): boolean => {
  if (leader.node_id === "" || raft.commit_index === 0) return true
  const committed = Math.max(raft.commit_index, raft.transport?.leader_commit_index ?? 0)
  return raft.state !== "Leader" && (raft.fsm_pending > 0 || raft.applied_index < committed)
}

export const countSize = Effect.fnUntraced(function* (
  url: string,
  access: Access
): Effect.fn.Return<CountedSize, string> {
  const response = yield* askReplica(access, `${url}/status`)
  if (response === undefined) return {}
  const { store } = yield* Effect.mapError(decodeStatus(response.body), () => `${url} does not show its size`)
  if (!("raft" in store)) return {}
  const log = { applied: store.fsm_index, committed: store.raft.commit_index }
  return { bytes: store.sqlite3.db_size, log: isBehind(store) ? undefined : log }
})
