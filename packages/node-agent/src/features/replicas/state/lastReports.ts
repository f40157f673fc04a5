/**
 * Fetches the nodes' reports on demand, for any agent and without a coordinator. A node does not resend an unchanged
 * report.
 *
 * The reports of `collectReports.ts` will not do. They exist only at the agents' leader and are up to an `interval`
 * old, while a client that asks for a group's address needs one from the last second, even when no agent leads. So each
 * caller says how old a report may be, and a request times out after a second. The last report of a dead node is kept,
 * because it may be the only one that tells of a recovery.
 */
import { monotonicMillis } from "@coterie/membership"
import { Effect, Semaphore } from "effect"

import type { ReportReply, Version } from "../model/nodeCalls.ts"
import type { NodeCalls } from "../node/serveNode.ts"
import { groupReportsOf } from "./core/ClusterState.ts"
import type { HeardReport } from "./core/platformReading.ts"

export type LastReport = HeardReport & Pick<ReportReply, "forwarder">

export interface ReportWanted {
  readonly maxAgeMillis: number
  /** The node first reads this group again. */
  readonly refresh?: string | undefined
}

export type LastReports = ReturnType<typeof makeLastReports>

interface Entry {
  readonly lock: Semaphore.Semaphore
  atMillis: number
  version: Version | undefined
  last: LastReport
}

/** `reportOf` gives a node's report. `wanted` sees the last one, and says how old that may be. */
export const makeLastReports = (nodes: NodeCalls) => {
  const entries = new Map<string, Entry>()
  const ask = (node: string, refresh: string | undefined) =>
    nodes.report(node, { known: entries.get(node)?.version, refresh }).pipe(
      Effect.timeout("1 second"),
      Effect.orElseSucceed(() => undefined)
    )
  const reportOf = (node: string, wanted: (last: LastReport) => ReportWanted): Effect.Effect<LastReport> => {
    const entry: Entry = entries.get(node) ?? {
      lock: Semaphore.makeUnsafe(1),
      atMillis: -Infinity,
      version: undefined,
      last: { groupReports: new Map(), responds: false }
    }
    entries.set(node, entry)
    const get = Effect.gen(function* () {
      const { maxAgeMillis, refresh } = wanted(entry.last)
      if ((yield* monotonicMillis) - entry.atMillis < maxAgeMillis) return entry.last
      const reply = yield* ask(node, refresh)
      const groupReports = reply?.report === undefined ? entry.last.groupReports : groupReportsOf(node, reply.report)
      const isFailing = reply?.report === undefined ? entry.last.isFailing : reply.report.problem !== undefined
      entry.atMillis = yield* monotonicMillis
      entry.version = reply?.version ?? entry.version
      entry.last = {
        groupReports,
        responds: reply !== undefined,
        isFailing,
        forwarder: (reply ?? entry.last).forwarder
      }
      return entry.last
    })
    return entry.lock.withPermit(get)
  }
  /**
   * The node's report after it has listed its replicas again, and has tried to read one that is unreachable. If that
   * replica hangs, the request times out although the node is well. So it takes no lock, and a second request gets the
   * report.
   */
  const reportAfterProbe = (node: string, group: string) =>
    Effect.flatMap(ask(node, group), () => reportOf(node, () => ({ maxAgeMillis: 0 })))
  /** The group's replicas in all reports that this agent has, however old they are. */
  const replicasOf = (group: string) =>
    [...entries.values()].flatMap(({ last }) => last.groupReports.get(group)?.replicas ?? [])
  return { reportAfterProbe, reportOf, replicasOf, lastOf: (node: string) => entries.get(node)?.last }
}
