/**
 * A server for which the cluster has two addresses. A server that restarts elsewhere keeps its former IP address in its
 * own line.
 */
import type { ServerAnswer, SurveyedServer } from "../ClusterSurvey.ts"
import { ownNode } from "./clusterNodes.ts"

/**
 * Gives a server's other addresses in `CLUSTER NODES`. It has none if clients are sent to a host name, or to another
 * port.
 */
export const secondAddressesIn = (answers: ReadonlyArray<ServerAnswer>) => {
  const known = new Map<string, Set<string>>()
  for (const { nodes } of answers)
    for (const { address, id } of nodes)
      if (address !== undefined) known.set(id, (known.get(id) ?? new Set<string>()).add(address))
  return ({ address = "", id }: SurveyedServer): ReadonlyArray<string> => {
    const all = new Set(known.get(id))
    return all.delete(address) ? [...all] : []
  }
}

/** The server, given what answered at its second address. */
export const withSecondAnswer = (
  server: SurveyedServer,
  address: string,
  second: ServerAnswer | undefined
): SurveyedServer => {
  const { answer, id, zone } = server
  if (second?.id !== id)
    return ownNode(answer?.nodes ?? [])?.address === address ? { ...server, wrongAddress: address } : server
  if (answer !== undefined)
    return answer.fields["run_id"] === second.fields["run_id"] ? server : { ...server, twinAddress: address }
  const own = ownNode(second.nodes)?.address
  return { id, zone, address, answer: second, wrongAddress: own === server.address ? own : undefined }
}
