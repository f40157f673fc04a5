/** The shards of users' processes as tables for `coterie sql`. */
import { ShardListReport, ShardsGroup } from "@coterie/rebalancer/internal/ShardsApi"
import { Effect, Schema } from "effect"

import type { Agent } from "../../cli/client/askAgent.ts"
import { askForRows } from "../../tables/askForRows.ts"
import { defineTable, type FeatureTables, type Range } from "../../tables/Table.ts"

/** The most shards that the API lists at once. */
const limit = 1000

/** Every shard of every name, in order. */
const listAll = Effect.fnUntraced(function* (agent: Agent<typeof ShardsGroup>) {
  const { spaces } = yield* agent.shards.spaces()
  const questions = spaces.flatMap(({ name, shards }) =>
    Array.from({ length: Math.ceil(shards / limit) }, (_, page) => ({
      params: { space: name },
      query: { from: page * limit, limit }
    }))
  )
  const pages = yield* Effect.forEach(questions, (question) => agent.shards.list(question), {
    concurrency: 4
  })
  return pages.flatMap(({ shards, space: { dimensions, name } }) =>
    shards.map((shard) => ({ ...shard, name, dimensions }))
  )
})

type Shard = Effect.Success<ReturnType<typeof listAll>>[number]

const fromShards = <Row>(rowsOf: (shards: ReadonlyArray<Shard>) => ReadonlyArray<Row>) => ({
  read: askForRows(ShardsGroup, listAll, (shards) => ({ rows: rowsOf(shards) }))
})

const placeFields = {
  ...ShardListReport.fields.shards.value.fields,
  name: ShardListReport.fields.space.fields.name
}
const key = {
  name: "The name of the shards",
  shard: { type: "integer", comment: "The shard's number" }
} as const

const shards = defineTable({
  name: "shards",
  comment: "The shards of your own processes",
  fields: {
    ...placeFields,
    ...placeFields.failing.schema.fields,
    loads: Schema.Record(Schema.String, Schema.Finite)
  },
  columns: {
    ...key,
    owner: "The process that runs it; NULL while none does",
    token: "The owner's fencing token",
    ageMs: "How long it has had this owner",
    reason: "Why it is there",
    next: { name: "next_owner", comment: "The process that gets it next" },
    loads: "Its load by kind; 0 unless it is among the 32 busiest shards of its process",
    failures: { type: "integer", comment: "How often in a row its work has failed" },
    lastError: "The latest of these failures"
  },
  ...fromShards((all) =>
    all.map((shard) => ({
      ...shard,
      failures: 0,
      ...shard.failing,
      loads: Object.fromEntries(shard.dimensions.map((kind, index) => [kind, shard.loads[index] ?? 0]))
    }))
  )
})

const shardCopies = defineTable({
  name: "shard_copies",
  comment: "The copies of each shard's state",
  fields: { ...placeFields, ...placeFields.copies.schema.value.fields },
  columns: {
    ...key,
    node: "The process that holds the copy",
    zone: "That process's zone",
    role: "owner, next, learner, standby or spare",
    state: "waiting, loading, failing, behind or warm",
    ageMs: "The copy has every write that is older than this",
    lastError: "Why it could not be loaded or catch up"
  },
  ...fromShards((all) =>
    all.flatMap(({ copies = [], name, shard }) => copies.map((copy) => ({ ...copy, name, shard })))
  )
})

const rangesOf = (all: ReadonlyArray<Shard>): ReadonlyArray<Range> => {
  const ranges: Array<Range & { last: number }> = []
  for (const { name, owner, shard } of all) {
    const before = ranges.at(-1)
    if (before?.name === name && before.owner === owner) before.last = shard
    else ranges.push({ kind: "shard", name, first: shard, last: shard, owner })
  }
  return ranges
}

export const shardsTables: FeatureTables = {
  tables: [shards, shardCopies],
  ranges: fromShards(rangesOf),
  routing: (key) => ({
    read: askForRows(
      ShardsGroup,
      (agent) =>
        Effect.flatMap(agent.shards.spaces(), ({ spaces }) =>
          Effect.forEach(spaces, ({ name }) => agent.shards.explain({ query: { space: name, key } }))
        ),
      (found) => ({
        rows: found.map(({ owner, shard, space }) => ({ kind: "shard", name: space, number: shard, owner }))
      })
    )
  })
}
