/** Which server of a Valkey Cluster a name means: that of an agent, or an address. */
import { colocatedMember } from "../../../core/colocatedMember.ts"
import { serverLabel } from "../../../core/labels.ts"
import { type PlacedServer, serversIn, type Topology } from "../../../engines/valkey/health/core/topology.ts"

/**
 * The servers that a name means: the server of that agent, or the server with that address. An agent of an earlier
 * release does not name its server, so it is taken to belong to the servers on its host.
 */
export const serversNamed = ({ members, shards }: Topology, name: string): ReadonlyArray<PlacedServer> => {
  const all = serversIn(shards)
  const member = members.find(({ id }) => id === name)
  if (member === undefined) return all.filter(({ server }) => server.address === name)
  const own = member.metadata[serverLabel]
  if (own !== undefined) return all.filter(({ server }) => server.id === own || server.address === own)
  const beside = colocatedMember(members)
  return all.filter(({ server: { address } }) => beside({ id: address, address }) === member)
}
