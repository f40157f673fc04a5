/** Finds the client address of a group's leader. Only the leader's own node is asked, so this works without a coordinator. */
import { Membership, monotonicMillis } from "@coterie/membership"
import { nodeOfReplica } from "@coterie/rebalancer/replicas"
import { Duration, Effect, Semaphore } from "effect"

import type { LocateLeaders } from "../groups/Groups.ts"
import type { Settings } from "./config.ts"
import type { Version } from "./messages.ts"
import type { NodeCalls } from "./node/serveNode.ts"

interface Addresses {
  readonly lock: Semaphore.Semaphore
  atMillis: number
  version: Version | undefined
  /** By group and name. */
  urls: ReadonlyMap<string, string>
}

/** A node is asked for a replica that it has not named at most this often. */
const missMillis = 1000

export const makeLocateLeaders = Effect.fnUntraced(function* (nodes: NodeCalls, settings: Settings) {
  const { members } = yield* Membership
  const byNode = new Map<string, Addresses>()
  const urlAt = (node: string, key: string) => {
    const known: Addresses = byNode.get(node) ?? {
      lock: Semaphore.makeUnsafe(1),
      atMillis: -Infinity,
      version: undefined,
      urls: new Map()
    }
    byNode.set(node, known)
    const find = Effect.gen(function* () {
      const ageMax = known.urls.has(key) ? Duration.toMillis(settings().interval) : missMillis
      if ((yield* monotonicMillis) - known.atMillis < ageMax) return known.urls.get(key)
      const { report, version } = yield* nodes.report(node, { known: known.version }).pipe(
        Effect.timeout("1 second"),
        Effect.orElseSucceed(() => ({ report: undefined, version: known.version }))
      )
      known.atMillis = yield* monotonicMillis
      known.version = version
      if (report !== undefined)
        known.urls = new Map(report.replicas.map(({ group, name, url }) => [`${group} ${name}`, url]))
      return known.urls.get(key)
    })
    return known.lock.withPermit(find)
  }
  const locate: LocateLeaders = Effect.fnUntraced(function* (groups) {
    const states = new Map((yield* members).map(({ id, state }) => [id, state]))
    return yield* Effect.forEach(
      groups,
      Effect.fnUntraced(function* (row) {
        const { group, leader } = row
        const node = leader === undefined ? undefined : nodeOfReplica(leader, states)
        if (node === undefined) return row
        return states.get(node) === "alive"
          ? { ...row, leaderNode: node, leaderUrl: yield* urlAt(node, `${group} ${leader}`) }
          : { ...row, leader: undefined }
      }),
      { concurrency: "unbounded" }
    )
  })
  return locate
})
