/** A server for which the cluster has two addresses. A server that restarts elsewhere keeps its former IP address in its own line. */
import type { ServerAnswer, SurveyedServer } from "../ValkeySurvey.ts"
import { ownNode } from "./clusterNodes.ts"

/** The other addresses that `CLUSTER NODES` has for it. None if clients are sent to a host name, or to another port. */
export const secondAddresses = (
  { address = "", id }: SurveyedServer,
  answers: ReadonlyArray<ServerAnswer>
): ReadonlyArray<string> => {
  const known = new Set(answers.flatMap(({ nodes }) => nodes.find((node) => node.id === id)?.address ?? []))
  return known.delete(address) ? [...known] : []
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
