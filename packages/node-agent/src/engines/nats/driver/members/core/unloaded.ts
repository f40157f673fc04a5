/**
 * Data that a running server should hold, but omits from its list of streams. That data cannot move, so it would be
 * lost with the server.
 */
import type { GroupMember, ReplicaSet } from "@coterie/election"

import { errorsIn, isAboutProgress, isAboutUnassigned, subjectOfError } from "../../core/healthErrors.ts"
import type { HealthReport } from "../../reports.ts"

/** What a question without an answer needs: a permission, or time. */
export interface Unanswered {
  readonly needs: string
}

/** A stream that the cluster lists, and that no server serves. */
export interface UnservedStream {
  /** `ACCOUNT/STREAM` */
  readonly name: string
  /** The servers' health checks of this one stream. */
  readonly health: ReadonlyArray<HealthReport>
}

/** What the cluster says beside the servers' lists of streams. */
export interface Evidence {
  readonly health: ReadonlyArray<HealthReport> | Unanswered
  /** Only of the own account. A health check does not report a stream that the server's version does not support. */
  readonly unserved: ReadonlyArray<UnservedStream> | Unanswered
}

/** What the server has not loaded, and what could not be checked. `served` are the streams that some server serves. */
export const unloadedAt = (
  server: string,
  served: ReadonlyArray<ReplicaSet>,
  { health, unserved }: Evidence
): Required<Pick<GroupMember, "unchecked" | "unloadedSets">> => {
  const reportIn = (reports: ReadonlyArray<HealthReport>) => reports.find((one) => one.server.name === server)
  const report = "needs" in health ? undefined : reportIn(health)
  const sets = new Map(served.map((set) => [set.name, set]))
  const errors = errorsIn(report).map((error) => meaningOf(error, sets))
  const unexplained = errors.find((meaning) => meaning.unexplained !== undefined)?.unexplained
  // A server may hold the stream unless it denies that.
  const assigned = ("needs" in unserved ? [] : unserved)
    .filter((stream) => !errorsIn(reportIn(stream.health)).some(isAboutUnassigned))
    .map(({ name }) => name)
  const what = `whether ${server} has loaded all its streams and consumers`
  return {
    unloadedSets: [...new Set([...assigned, ...errors.flatMap(({ unloaded }) => unloaded ?? [])])].toSorted(),
    unchecked: [
      report === undefined && {
        what,
        needs: "needs" in health ? health.needs : `a response from ${server} to its health check`
      },
      unexplained !== undefined && { what, needs: `a health check without the error "${unexplained}"` },
      "needs" in unserved && { what: "whether every listed stream is served", needs: unserved.needs }
    ].filter((one) => one !== false)
  }
}

const meaningOf = (
  error: string,
  sets: ReadonlyMap<string, ReplicaSet>
): { readonly unloaded?: string; readonly unexplained?: string } => {
  const { account, consumer, stream } = subjectOfError(error)
  if (account === undefined) return { unexplained: error }
  if (stream === undefined) return { unloaded: `the streams of account ${account}` }
  const set = sets.get(`${account}/${stream}`)
  if (set === undefined) return { unloaded: `${account}/${stream}` }
  // The removal watches the replicas of a stream that is served, but not those of its consumers.
  return consumer === undefined || set.isMoving || isAboutProgress(error) ? {} : { unexplained: error }
}
