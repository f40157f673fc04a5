/** One `ShardDirectory` for several kinds of shards, each of which has a coordinator of its own. */
import { Effect } from "effect"

import { ShardsUnknown } from "../model/shardReports.ts"
import type { ShardDirectory } from "../node/ShardDirectory.ts"

/** Answers from the directories that the map holds at the moment of each question, by the name of their shards. */
export const combineDirectories = (
  directories: ReadonlyMap<string, ShardDirectory["Service"]>
): ShardDirectory["Service"] => {
  const directoryOf = (wanted: string | undefined) =>
    Effect.suspend(() => {
      const names = [...directories.keys()]
      const found = directories.get(wanted ?? (names.length === 1 ? (names[0] ?? "") : ""))
      if (found !== undefined) return Effect.succeed(found)
      const detail =
        wanted === undefined
          ? `say which shards you mean: ${names.join(", ")}`
          : `no process runs shards called ${wanted}; there are ${names.join(", ")}`
      return Effect.fail(new ShardsUnknown({ detail }))
    })
  return {
    spaces: Effect.suspend(() =>
      Effect.forEach([...directories.values()], ({ spaces }) => spaces, { concurrency: "unbounded" })
    ).pipe(Effect.map((spaces) => spaces.flat())),
    list: (selection) => Effect.flatMap(directoryOf(selection.space), (one) => one.list(selection)),
    explain: (wanted) => Effect.flatMap(directoryOf(wanted.space), (one) => one.explain(wanted))
  }
}
