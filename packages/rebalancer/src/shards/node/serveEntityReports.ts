/** Tells other nodes about the entities of this process, and closes one for them. */
import { Membership, type NodeId, PeerCall, PeerCalls } from "@coterie/membership"
import { Effect, Schema } from "effect"

import { showKey } from "../core/showKey.ts"
import { CloseOutcome, EntitySelection, EntityStanding, KindEntityList } from "../model/entityReports.ts"
import type { HostedEntities, KeyStanding } from "../model/HostedEntities.ts"
import { emptyEntityList, mergeEntityLists } from "../model/mergeEntityLists.ts"

/** Two lists of 100 keys, each with 1,000 escaped characters, for several kinds. */
const replyBytesMax = 8 * 1024 * 1024

/** The reply has each kind that has had entities at this owner. */
const listEntitiesCall = PeerCall.make({
  name: "shards.entities",
  request: EntitySelection,
  reply: Schema.Array(KindEntityList),
  timeout: "2 seconds",
  replyBytesMax,
  isSlow: true
})

const KeyRequest = Schema.Struct({
  space: Schema.String,
  shard: Schema.Natural,
  key: Schema.String,
  close: Schema.Boolean
})
type KeyRequest = typeof KeyRequest.Type

/** The reply is null if the shard has no entities there. After a close, it describes the key as it is then. */
const entityCall = PeerCall.make({
  name: "shards.entity",
  request: KeyRequest,
  reply: Schema.NullOr(Schema.Struct({ entity: EntityStanding, outcome: Schema.optionalKey(CloseOutcome) })),
  timeout: "3 seconds",
  isSlow: true
})

/** After looking at so many shards and entities, timers and sockets get their turn. */
const perTurn = 1000

/** Serves until the scope closes. Returns how to ask any owner, which may be this process. */
export const serveEntityReports = Effect.fnUntraced(function* (hosted: HostedEntities) {
  const { self } = yield* Membership
  const calls = yield* PeerCalls
  const owned = (standing: KeyStanding) => ({ ...standing, owner: self })

  const list = Effect.fnUntraced(function* ({ busiest, limit, space }: EntitySelection) {
    const kinds: Array<KindEntityList> = []
    let seen = 0
    for (const [name, shards] of hosted) {
      if (space !== undefined && name !== space) continue
      let all = emptyEntityList(name)
      for (const shard of shards.values()) {
        const open = shard.open()
        const troubled = shard.troubled().map(owned)
        const stuck = troubled.filter(({ problem }) => problem?.kind === "stuck").length
        const busy = busiest && open > 0 ? shard.busiest(limit + troubled.length) : []
        const others = busy.filter(({ problem }) => problem === undefined).map(owned)
        const own = { name, open, stuck, failing: troubled.length - stuck, troubled, busiest: others }
        if (open + troubled.length > 0) all = mergeEntityLists(all, own, limit)
        seen += 1 + troubled.length + (busiest ? open : 0)
        if (seen > perTurn) seen = yield* Effect.as(Effect.yieldNow, 0)
      }
      kinds.push(all)
    }
    return kinds
  })

  const visit = Effect.fnUntraced(function* ({ close, key, shard, space }: KeyRequest, from: NodeId) {
    const entities = hosted.get(space)?.get(shard)
    if (entities === undefined) return null
    if (!close) return { entity: owned(entities.inspect(key)) }
    yield* Effect.logInfo("an operator is closing an entity", { name: space, key: showKey(key), through: from })
    const outcome = yield* entities.close(key)
    return { entity: owned(entities.inspect(key)), outcome }
  })

  yield* listEntitiesCall.serve(calls, list)
  yield* entityCall.serve(calls, visit)
  return {
    list: (owner: NodeId, selection: EntitySelection): ReturnType<typeof listEntitiesCall.call> =>
      owner === self ? list(selection) : listEntitiesCall.call(calls, owner, selection),
    visit: (owner: NodeId, request: KeyRequest): ReturnType<typeof entityCall.call> =>
      owner === self ? visit(request, self) : entityCall.call(calls, owner, request)
  }
})

export type EntityOwners = Effect.Success<ReturnType<typeof serveEntityReports>>
