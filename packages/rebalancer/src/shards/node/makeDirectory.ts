/** `ShardDirectory` of one node. */
import { checkOptions, type TimeInput } from "@coterie/membership/internal/options"
import { Effect, Predicate, Schema } from "effect"

import type { DirectoryAnswer } from "../model/directoryMessages.ts"
import { DirectoryUnavailable, type ShardSelection, type ShardWanted } from "../model/shardReports.ts"
import { ShardsOptions } from "../model/ShardsOptions.ts"
import { entityDirectory } from "./entityDirectory.ts"
import { nodeShards } from "./nodeShards.ts"
import { timingOf } from "./timingOf.ts"

const Options = Schema.Struct({ interval: ShardsOptions.fields.interval })

/** Queries the current coordinator, which may be this node. */
export const makeDirectory = Effect.fnUntraced(function* (options: { readonly interval?: TimeInput }) {
  const { interval } = yield* checkOptions("ShardDirectory", Options, options)
  const node = yield* nodeShards(yield* timingOf({ interval }))
  const shards = {
    local: Effect.sync(() => Array.from(node.local, ([name, { isReady }]) => ({ name, isReady: isReady() }))),
    spaces: node.describe({ _tag: "Spaces" }).pipe(
      Effect.flatMap(expect("Spaces")),
      Effect.map(({ spaces }) => spaces),
      // All are wanted, so none is unknown.
      Effect.catchTag("ShardsUnknown", (error) => Effect.die(error))
    ),
    list: (selection: ShardSelection) =>
      node.describe({ _tag: "List", selection }).pipe(
        Effect.flatMap(expect("Listed")),
        Effect.map(({ listed }) => listed)
      ),
    explain: (wanted: ShardWanted) =>
      node.describe({ _tag: "Explain", wanted }).pipe(
        Effect.flatMap(expect("Explained")),
        Effect.map(({ explanation }) => explanation)
      )
  }
  return { ...shards, entities: entityDirectory(shards, node.entityOwners) }
})

const expect =
  <Tag extends DirectoryAnswer["_tag"]>(tag: Tag) =>
  (answer: DirectoryAnswer) =>
    Predicate.isTagged(answer, tag)
      ? Effect.succeed(answer)
      : Effect.fail(new DirectoryUnavailable({ detail: `the coordinator answered ${answer._tag}, not ${tag}` }))
