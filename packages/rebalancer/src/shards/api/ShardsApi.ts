/** The routes that tell where shards are, as a contract: the server, `coterie shards` and its typed client come from it. */
import { Schema } from "effect"
import { HttpApi, HttpApiEndpoint, HttpApiError, HttpApiGroup, HttpApiMiddleware, OpenApi } from "effect/http-api"

import { CloseOutcome, EntityList, EntitySelection, EntityStanding } from "../model/entityReports.ts"
import {
  type DirectoryUnavailable,
  ExplainedShard,
  ShardList,
  ShardSelection,
  ShardSpace,
  type ShardsUnknown
} from "../model/shardReports.ts"

/** There are no such shards. */
export class NoSuchShards extends HttpApiError.Problem<NoSuchShards>()("NoSuchShards", {
  type: "urn:coterie:no-such-shards",
  status: 404,
  title: "No such shards"
}) {}

/** There is no coordinator at the moment, or it is not responding. */
export class CoordinatorUnavailable extends HttpApiError.Problem<CoordinatorUnavailable>()("CoordinatorUnavailable", {
  type: "urn:coterie:coordinator-unavailable",
  status: 503,
  title: "No coordinator of shards answers"
}) {}

/** The key's shard has no owner, or its owner or the coordinator is not responding. */
export class OwnerUnavailable extends HttpApiError.Problem<OwnerUnavailable>()("OwnerUnavailable", {
  type: "urn:coterie:owner-unavailable",
  status: 503,
  title: "The owner of the key does not answer"
}) {}

/** How a route about one key fails. */
export const keyProblemOf = ({ _tag, detail }: DirectoryUnavailable | ShardsUnknown) =>
  _tag === "ShardsUnknown" ? new NoSuchShards({ detail }) : new OwnerUnavailable({ detail })

/** Every name that processes run shards of. */
export const ShardsReport = Schema.Struct({
  schema: Schema.Literal("shards/v1"),
  spaces: Schema.Array(ShardSpace)
})
/** Every name that processes run shards of. */
export type ShardsReport = typeof ShardsReport.Type

/** Shards of one name. */
export const ShardListReport = Schema.Struct({
  schema: Schema.Literal("shard-list/v1"),
  ...ShardList.fields
})
/** Shards of one name. */
export type ShardListReport = typeof ShardListReport.Type

/** One shard, and why it is there. */
export const ShardReport = Schema.Struct({ schema: Schema.Literal("shard/v1"), ...ExplainedShard.fields })
/** One shard, and why it is there. */
export type ShardReport = typeof ShardReport.Type

/** The keys that are stuck, failing or busiest. */
export const EntitiesReport = Schema.Struct({ schema: Schema.Literal("entities/v1"), ...EntityList.fields })
/** The keys that are stuck, failing or busiest. */
export type EntitiesReport = typeof EntitiesReport.Type

/** One key. After a close, it has the `outcome`. */
export const EntityReport = Schema.Struct({
  schema: Schema.Literal("entity/v1"),
  ...EntityStanding.fields,
  outcome: Schema.optionalKey(CloseOutcome)
})

const oneKey = {
  query: { space: Schema.optionalKey(Schema.String), key: Schema.String },
  success: EntityReport,
  error: [NoSuchShards, OwnerUnavailable]
} as const

const describe = (summary: string) => OpenApi.annotations({ summary })

const { from, limit, order } = ShardSelection.fields
const numberIn = <S extends Schema.Codec<number, number>>(range: S) =>
  Schema.optionalKey(Schema.FiniteFromString.pipe(Schema.decodeTo(range)))

/** The routes. */
export const ShardsGroup = HttpApiGroup.make("shards")
  .add(
    HttpApiEndpoint.get("spaces", "/v1/shards", {
      success: ShardsReport,
      error: CoordinatorUnavailable
    }).annotateMerge(
      describe("Every name that processes run shards of, with the processes and how many shards each has.")
    ),
    HttpApiEndpoint.get("list", "/v1/shards/:space", {
      params: { space: Schema.String },
      query: { order: Schema.optionalKey(order), from: numberIn(from), limit: numberIn(limit) },
      success: ShardListReport,
      error: [NoSuchShards, CoordinatorUnavailable]
    }).annotateMerge(
      describe(
        "Who owns each shard, since when and why: by number, or with ?order=newest or ?order=hottest; 100 unless ?limit= says otherwise, and ?from= passes over the first."
      )
    ),
    HttpApiEndpoint.get("explain", "/v1/shard", {
      query: {
        space: Schema.optionalKey(Schema.String),
        key: Schema.optionalKey(Schema.String),
        shard: numberIn(Schema.Natural)
      },
      success: ShardReport,
      error: [NoSuchShards, CoordinatorUnavailable]
    }).annotateMerge(
      describe(
        "The shard of ?key=room-17, or ?shard=3: who owns it and why, and what is planned. ?space= may be left out where there is only one."
      )
    ),
    HttpApiEndpoint.get("entities", "/v1/entities", {
      query: {
        space: Schema.optionalKey(Schema.String),
        limit: numberIn(EntitySelection.fields.limit),
        busiest: Schema.optionalKey(Schema.Literals(["true", "false"]))
      },
      success: EntitiesReport,
      error: [NoSuchShards, CoordinatorUnavailable]
    }).annotateMerge(
      describe(
        "The keys of entities that are stuck or failing, and with ?busiest=true the busiest ones. Each list has 20 unless ?limit= says otherwise, and ?space= selects one kind."
      )
    ),
    HttpApiEndpoint.get("entity", "/v1/entity", oneKey).annotateMerge(
      describe("The entity of ?key=room-17: its age, queue, running methods, deadline and last error.")
    )
  )
  .annotateMerge(OpenApi.annotations({ description: "Where the shards of the users' processes are." }))

/** The one route that changes something. */
export const EntityCloseGroup = HttpApiGroup.make("entities")
  .add(
    HttpApiEndpoint.post("close", "/v1/entity/close", oneKey).annotateMerge(
      describe("Close the entity of ?key=room-17, so that it is built again.")
    )
  )
  .annotateMerge(OpenApi.annotations({ description: "Steps that operators take at entities." }))

/** That route for a server that has no other routes of Coterie. */
export const EntityCloseApi = HttpApi.make("coterie").add(EntityCloseGroup).middleware(HttpApiMiddleware.ProblemDetails)

/** `ShardsGroup` for such a server. */
export const ShardsApi = HttpApi.make("coterie").add(ShardsGroup).middleware(HttpApiMiddleware.ProblemDetails)
