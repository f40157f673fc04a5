/** A primary's `INFO` shows where its replicas connect from, whatever the cluster has recorded as their address. */
import type { Follower, SurveyedServer } from "../ClusterSurvey.ts"
import { readReplicaLinks } from "./replicaLinks.ts"

/**
 * The followers at addresses where no server has answered. One that has stopped or hangs sends no acknowledgements, and
 * is left out.
 */
export const unlistedFollowers = (servers: ReadonlyArray<SurveyedServer>): ReadonlyArray<Follower> => {
  const answering = new Set(servers.flatMap(({ answer }) => answer?.id ?? []))
  const nodes = servers.flatMap(({ answer }) => answer?.nodes ?? [])
  const known = new Set(nodes.filter(({ id }) => answering.has(id)).map(({ address }) => address))
  return servers.flatMap(({ answer, id }) =>
    readReplicaLinks(answer?.fields ?? {})
      .filter(
        ({ address, isOnline, lagSeconds, port }) => isOnline && lagSeconds <= 1 && port > 0 && !known.has(address)
      )
      .map(({ address }) => ({ address, primaryId: id }))
  )
}
