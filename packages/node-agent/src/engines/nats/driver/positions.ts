/**
 * The Raft indexes of a JetStream group, from `RAFTZ` of the system account.
 *
 * Stream info confirms nothing, because a cut-off server answers it alone. But every committed entry is in the logs of
 * a majority, so the highest index among any majority is at or above it.
 */
import { type ReadableState, Unavailable, Unsupported } from "@coterie/election"
import type { Reason } from "@coterie/election/driver"
import { Cache, Duration, Effect, Exit, Schema } from "effect"

import type { NatsRequest } from "./core/natsGroups.ts"
import { accountOf, type Driver, groupOf, readCluster, reasoned } from "./driver.ts"
import { decoderOf } from "./reports.ts"

type RaftGroup = Pick<Extract<NatsRequest, { readonly _tag: "RaftState" }>, "account" | "raftGroup">

export const makePositions = Effect.fnUntraced(function* (driver: Driver) {
  const { client, options } = driver
  const raftGroups = yield* Cache.makeWith((name: string) => findRaftGroup(driver, name), {
    capacity: 4096,
    timeToLive: (exit) => (Exit.isSuccess(exit) ? Duration.infinity : Duration.zero)
  })
  return {
    confirmed: Effect.fnUntraced(function* (name: string): Effect.fn.Return<number, Reason> {
      const request = {
        _tag: "RaftState",
        serverId: "PING",
        ...(yield* Cache.get(raftGroups, name))
      } as const
      const { domain = "" } = yield* reasoned(client.local)
      // The meta group has the same name in the domain of a leaf node.
      const indexIn = (replies: ReadonlyArray<string>) =>
        majorityIndex(replies.flatMap((reply) => logsIn(reply, domain)))
      const replies = yield* reasoned(
        client.survey(request, options.probeTimeout, (replies) => indexIn(replies) !== undefined)
      )
      return indexIn(replies) ?? (yield* new Unavailable({ detail: "no majority of the replicas answers" }))
    }),
    readable: Effect.fnUntraced(function* (name: string): Effect.fn.Return<ReadableState, Reason> {
      const group = yield* Cache.get(raftGroups, name)
      const { domain = "", server_id: serverId } = yield* reasoned(client.local)
      const [log] = logsIn(
        yield* reasoned(client.ask({ _tag: "RaftState", serverId, ...group }, options.statusTimeout)),
        domain
      )
      // A stream that was created again, or scaled, has another Raft group.
      if (log === undefined) yield* Cache.invalidate(raftGroups, name)
      return {
        position: log?.applied,
        run: `${serverId}/${group.raftGroup}`,
        lastChange: undefined,
        survivesRestarts: false
      }
    })
  }
})

const findRaftGroup = Effect.fnUntraced(function* (driver: Driver, name: string): Effect.fn.Return<RaftGroup, Reason> {
  if (driver.options.system === undefined) {
    return yield* new Unsupported({ detail: "the positions of replicas need the system account" })
  }
  const group = yield* groupOf(driver, name)
  if (group._tag === "Meta") return { account: undefined, raftGroup: "_meta_" }
  const { raftGroup } = yield* readCluster(driver, group)
  const account = yield* accountOf(driver, yield* reasoned(driver.client.local))
  if (raftGroup !== undefined && account !== undefined) return { account, raftGroup }
  return yield* new Unsupported({ detail: "the server does not name the Raft group or its account" })
})

const Log = Schema.Struct({
  id: Schema.String,
  quorum_needed: Schema.Natural,
  /** The last entry in the log. */
  pindex: Schema.Natural,
  applied: Schema.Natural
})
const decodeReply = decoderOf(
  Schema.Struct({
    server: Schema.optionalKey(Schema.Struct({ domain: Schema.optionalKey(Schema.String) })),
    data: Schema.Record(Schema.String, Schema.Record(Schema.String, Log))
  })
)

/** Empty for a server that is no replica, is of another domain, or whose answer cannot be read. */
const logsIn = (reply: string, domain: string): ReadonlyArray<typeof Log.Type> => {
  const { data = {}, server } = decodeReply(reply) ?? {}
  return (server?.domain ?? "") === domain ? Object.values(data).flatMap((logs) => Object.values(logs)) : []
}

/** The highest index in these logs, if they come from a majority by every replica's count. */
const majorityIndex = (logs: ReadonlyArray<typeof Log.Type>): number | undefined => {
  const needed = Math.max(1, ...logs.map(({ quorum_needed }) => quorum_needed))
  return new Set(logs.map(({ id }) => id)).size < needed ? undefined : Math.max(...logs.map(({ pindex }) => pindex))
}
