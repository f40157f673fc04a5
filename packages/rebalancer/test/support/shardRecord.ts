/** Notes what runs where, and whether a shard ever ran in two processes or under an old token. */
import { Effect } from "effect"

import { ShardLease } from "../../src/index.ts"

/** Nothing runs yet, of so many shards. */
export const makeShardRecord = (count: number) => {
  const running = Array.from({ length: count }, () => new Set<string>())
  const tokens = new Map<number, number>()
  const violations: Array<string> = []
  let starts = 0

  const start = (node: string, shard: number, token: number) => {
    const nodes = running[shard] ?? new Set()
    if (nodes.size > 0) violations.push(`shard ${shard} starts at ${node} while it runs at ${[...nodes].join()}`)
    const last = tokens.get(shard) ?? 0
    if (token <= last) violations.push(`shard ${shard} starts with token ${token} after ${last}`)
    tokens.set(shard, token)
    nodes.add(node)
    starts++
  }

  return {
    violations,
    starts: () => starts,
    /** The work of one process: it lasts as long as its scope. */
    work: (node: string) => (shard: number) =>
      Effect.flatMap(ShardLease, ({ token }) =>
        Effect.acquireRelease(
          Effect.sync(() => start(node, shard, token)),
          () => Effect.sync(() => running[shard]?.delete(node))
        )
      ),
    /** Who runs each shard. */
    owners: () => running.map((nodes) => [...nodes].join("+")),
    /** Whether every shard runs, and none at these nodes. */
    allRun: (...except: ReadonlyArray<string>) =>
      running.every((nodes) => nodes.size > 0 && !except.some((node) => nodes.has(node)))
  }
}
