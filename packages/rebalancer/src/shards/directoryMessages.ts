/** Questions about shards that any node asks the coordinator, and its answers. */
import { Schema } from "effect"

import {
  DirectoryUnavailable,
  ExplainedShard,
  ShardList,
  ShardSelection,
  ShardSpace,
  ShardsUnknown,
  ShardWanted
} from "./shardReports.ts"

/** A question to the coordinator. */
export const DirectoryQuestion = Schema.TaggedUnion({
  Spaces: {},
  List: { selection: ShardSelection },
  Explain: { wanted: ShardWanted }
})
/** A question to the coordinator. */
export type DirectoryQuestion = typeof DirectoryQuestion.Type

/** What it knows. */
export const DirectoryAnswer = Schema.TaggedUnion({
  Spaces: { spaces: Schema.Array(ShardSpace) },
  Listed: { listed: ShardList },
  Explained: { explanation: ExplainedShard }
})
/** What it knows. */
export type DirectoryAnswer = typeof DirectoryAnswer.Type

/** The answer as it travels, failures included. */
export const DirectoryReply = Schema.toCodecJson(
  Schema.Result(DirectoryAnswer, Schema.Union([DirectoryUnavailable, ShardsUnknown]))
)
