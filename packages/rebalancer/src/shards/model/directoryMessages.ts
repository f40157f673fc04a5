/** Questions about shards that any node asks the coordinator, and its answers. */
import { PeerCall } from "@coterie/membership"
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
export type DirectoryQuestion = typeof DirectoryQuestion.Type

/** What it knows. */
export const DirectoryAnswer = Schema.TaggedUnion({
  Spaces: { spaces: Schema.Array(ShardSpace) },
  Listed: { listed: ShardList },
  Explained: { explanation: ExplainedShard }
})
export type DirectoryAnswer = typeof DirectoryAnswer.Type

/** Any node asks the coordinator. */
export const describeCall = PeerCall.make({
  name: "shards.describe",
  request: DirectoryQuestion,
  reply: DirectoryAnswer,
  error: Schema.Union([DirectoryUnavailable, ShardsUnknown]),
  timeout: "2 seconds",
  // A thousand shards with long names.
  replyBytesMax: 1_048_576
})
