/** One `ShardDirectory` for several clusters, each of which has a coordinator of its own. */
import { Effect } from "effect"

import { ShardsUnknown } from "../model/shardReports.ts"
import type { ShardDirectory } from "../node/ShardDirectory.ts"

/** Answers from the directories that the map holds at the moment of each question, by the name of their cluster. */
export const combineDirectories = (
  directories: ReadonlyMap<string, ShardDirectory["Service"]>
): ShardDirectory["Service"] => {
  const directoryOf = Effect.fnUntraced(function* (wanted: string | undefined) {
    const all = [...directories.values()]
    const known = all.length === 1 ? all[0] : directories.get(wanted ?? "")
    if (known !== undefined) return known
    // The kinds of a `ShardCluster` have other names than their cluster.
    const kinds = yield* Effect.forEach(
      directories,
      ([cluster, directory]) =>
        directory.spaces.pipe(
          Effect.orElseSucceed(() => [{ name: cluster }]),
          Effect.map((spaces) => spaces.map(({ name }) => ({ name, directory })))
        ),
      { concurrency: "unbounded" }
    )
    const found = kinds.flat().find(({ name }) => name === wanted)
    if (found !== undefined) return found.directory
    const names = kinds
      .flat()
      .map(({ name }) => name)
      .join(", ")
    const detail =
      wanted === undefined
        ? `say which shards you mean: ${names}`
        : `no process runs shards called ${wanted}; there are ${names}`
    return yield* new ShardsUnknown({ detail })
  })
  return {
    spaces: Effect.suspend(() =>
      Effect.forEach([...directories.values()], ({ spaces }) => spaces, { concurrency: "unbounded" })
    ).pipe(Effect.map((spaces) => spaces.flat())),
    entities: {
      list: (selection) =>
        selection.space === undefined
          ? Effect.map(
              Effect.forEach([...directories.values()], ({ entities }) => entities.list(selection), {
                concurrency: "unbounded"
              }),
              (lists) => ({ kinds: lists.flatMap(({ kinds }) => kinds), unread: lists.flatMap(({ unread }) => unread) })
            )
          : Effect.flatMap(directoryOf(selection.space), ({ entities }) => entities.list(selection)),
      inspect: (wanted) => Effect.flatMap(directoryOf(wanted.space), ({ entities }) => entities.inspect(wanted)),
      close: (wanted) => Effect.flatMap(directoryOf(wanted.space), ({ entities }) => entities.close(wanted))
    },
    list: (selection) => Effect.flatMap(directoryOf(selection.space), (one) => one.list(selection)),
    explain: (wanted) => Effect.flatMap(directoryOf(wanted.space), (one) => one.explain(wanted))
  }
}
