/** The servers that replicate a primary, as its `INFO` lists them. That shows where they are, whatever the cluster takes for their address. */
import { answers, type ClusterView, hasFailed, type Server } from "./clusterView.ts"

/** Their addresses. One that has stopped or hangs sends no acknowledgements, and is left out. */
export const followersOf = ({ answer }: Server): ReadonlyArray<string> =>
  Object.entries(answer?.fields ?? {}).flatMap(([field, value]) => {
    const [, ip, port] = /^ip=(.+?),port=([1-9]\d*),state=online,offset=\d+,lag=[01]\b/.exec(value) ?? []
    return ip === undefined || !/^slave\d+$/.test(field)
      ? []
      : [`${ip.includes(":") ? `[${ip}]` : ip}:${port}`]
  })

/** Where a silent replica runs, if it is the only one of its shard, and its primary has exactly one follower that is not accounted for. */
export const replicatesFrom = ({ servers, shards }: ClusterView, server: Server): string | undefined => {
  // Until the others give it up, it may have stopped just after its primary answered.
  if (!hasFailed(server)) return undefined
  // With any other cause, such as a certificate, the address may well lead to it.
  if (!["nameNotFound", "refused", "staleAddress"].includes(server.failure?.cause ?? "")) return undefined
  const shard = shards.find(({ replicas }) => replicas.includes(server))
  if (shard === undefined || shard.replicas.some((other) => other !== server && !answers(other)))
    return undefined
  const followers = followersOf(shard.primary)
  const [address, second] = followers.filter((one) => !servers.some((known) => known.address === one))
  return followers.length === shard.replicas.length && second === undefined ? address : undefined
}
