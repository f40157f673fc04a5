/** Finds entities for operators. The coordinator names the owners, and each owner speaks for its own entities. */
import type { CallFailed } from "@coterie/membership"
import { checkOptions } from "@coterie/membership/internal/options"
import { Effect, Result } from "effect"

import {
  type CloseOutcome,
  type EntityList,
  EntitySelection,
  type EntityStanding,
  type KindEntityList
} from "../model/entityReports.ts"
import { emptyEntityList, mergeEntityLists } from "../model/mergeEntityLists.ts"
import {
  DirectoryUnavailable,
  type ExplainedShard,
  type ShardList,
  type ShardSelection,
  type ShardSpace,
  ShardsUnknown,
  type ShardWanted
} from "../model/shardReports.ts"
import type { EntityOwners } from "./serveEntityReports.ts"

type Answer<A> = Effect.Effect<A, DirectoryUnavailable | ShardsUnknown>

/** A key. The name of its kind may be left out where there is only one. */
interface KeyWanted {
  readonly space?: string
  readonly key: string
}

/** Shows the entities of all processes. No request waits in a key's queue. */
export interface EntityDirectory {
  /** The keys that are stuck, failing or busiest. An owner that does not respond is listed as `unread`. */
  list(selection: EntitySelection): Answer<EntityList>
  /** One key, whether or not it has an entity now. It builds none. */
  inspect(wanted: KeyWanted): Answer<EntityStanding>
  /** Closes the key's entity, so that it is built again. A handler is interrupted once it has run for `handOver`. */
  close(wanted: KeyWanted): Answer<{ readonly entity: EntityStanding; readonly outcome: CloseOutcome }>
}

interface Shards {
  readonly spaces: Answer<ReadonlyArray<ShardSpace>>
  readonly list: (selection: ShardSelection) => Answer<ShardList>
  readonly explain: (wanted: ShardWanted) => Answer<ExplainedShard>
}

export const entityDirectory = (shards: Shards, owners: EntityOwners): EntityDirectory => {
  const visit = Effect.fnUntraced(function* ({ key, ...named }: KeyWanted, close: boolean) {
    const { owner, shard, space } = yield* shards.explain({ ...named, which: { key } })
    const place = `shard ${shard} of ${space}`
    if (owner === undefined) return yield* new DirectoryUnavailable({ detail: `${place} has no owner at the moment` })
    const found = yield* Effect.mapError(owners.visit(owner, { space, shard, key, close }), (failure) => {
      const doubt = close && failure.kind !== "refused" ? "; it may have closed the entity" : ""
      return new DirectoryUnavailable({ detail: `${owner} owns ${place}, but ${whyUnread(failure)}${doubt}` })
    })
    if (found !== null) return found
    const detail = `${place} has no entities on ${owner}: its kind has none, or the shard is starting, failing or moving`
    return yield* new ShardsUnknown({ detail })
  })

  return {
    inspect: (wanted) => Effect.map(visit(wanted, false), ({ entity }) => entity),
    close: (wanted) => Effect.map(visit(wanted, true), ({ entity, outcome = "closing" }) => ({ entity, outcome })),
    list: Effect.fnUntraced(function* (given) {
      const selection = yield* checkOptions("entities.list", EntitySelection, given)
      const { space } = selection
      const spaces =
        space === undefined
          ? yield* shards.spaces
          : [(yield* shards.list({ space, order: "number", from: 0, limit: 1 })).space]
      const answering = spaces.flatMap(ownersOf).filter(({ condition }) => condition !== "suspect")
      const replies = yield* Effect.forEach(
        new Set(answering.map(({ node }) => node)),
        (node) => Effect.map(Effect.result(owners.list(node, selection)), (reply) => [node, reply] as const),
        { concurrency: 64 }
      )
      const byNode = new Map(replies)
      const lists = spaces.map((one) => listOf(one, byNode, selection))
      return { kinds: lists.flatMap(({ kinds }) => kinds), unread: lists.flatMap(({ unread }) => unread) }
    })
  }
}

const ownersOf = ({ processes }: ShardSpace) => processes.filter(({ shards }) => shards > 0)

const listOf = (
  space: ShardSpace,
  replies: ReadonlyMap<string, Result.Result<ReadonlyArray<KindEntityList>, CallFailed>>,
  { limit }: EntitySelection
): EntityList => {
  const { collectingMs, name, unowned } = space
  const unread: Array<EntityList["unread"][number]> = []
  const read: Array<ReadonlyArray<KindEntityList>> = []
  for (const node of new Set(ownersOf(space).map((owner) => owner.node))) {
    const reply = replies.get(node)
    if (reply !== undefined && Result.isSuccess(reply)) read.push(reply.success)
    else
      unread.push({ space: name, node, reason: reply === undefined ? "it is unreachable" : whyUnread(reply.failure) })
  }
  if (collectingMs !== undefined && unowned > 0)
    unread.push({ space: name, reason: "the coordinator is new, and some owners have not reported to it" })
  const parts = read.flat().filter((kind) => kind.name === name)
  // An owner that lists no such kind shows that it has no entities, so the other owners hide nothing.
  if (parts.length === 0) return { kinds: [], unread: read.length > 0 ? [] : unread }
  return { kinds: [parts.reduce((all, part) => mergeEntityLists(all, part, limit), emptyEntityList(name))], unread }
}

const whyUnread = ({ kind, reason }: CallFailed): string =>
  reason === "no_answer" ? "it runs an earlier release, which does not report entities" : `it did not respond (${kind})`
