/** Which addresses a response points to, and which of the queried addresses are members. */
import type { ServerStatus } from "../../../valkey/driver/ClusterSurvey.ts"
import { readReplicaLinks } from "../../../valkey/driver/core/replicaLinks.ts"
import { formatAddress } from "../../../valkey/driver/core/replies.ts"
import type { Claim, SentinelStatus, Survey, Surveyed } from "../Survey.ts"

/** The address that a replica copies; undefined for a primary. */
export const followedBy = (answer: ServerStatus | undefined): string | undefined => {
  const host = answer?.fields["master_host"]
  return host === undefined ? undefined : formatAddress(host, Number(answer?.fields["master_port"]))
}

/** A server's primary and replicas. A backup tool replicates without a port of its own. */
export const neighboursOf = (answer: ServerStatus): ReadonlyArray<string> =>
  [
    followedBy(answer) ?? [],
    readReplicaLinks(answer.fields).flatMap(({ address, port }) => (port > 0 ? [address] : []))
  ].flat()

/** The servers that a Sentinel watches. */
export const serversOf = ({ watches }: SentinelStatus): ReadonlyArray<string> =>
  watches.flatMap(({ primary, replicas }) => [primary, ...replicas]).map(({ address }) => address)

/** The other Sentinels that it knows. */
export const peersOf = ({ watches }: SentinelStatus): ReadonlyArray<string> =>
  watches.flatMap(({ sentinels }) => sentinels).map(({ address }) => address)

/** The address of the Sentinel that sent this greeting; undefined for any other message. */
export const senderOf = (hello: string): string | undefined => {
  const [host = "", port = "", ...rest] = hello.split(",")
  return rest.length === 6 && /^\d+$/.test(port) ? formatAddress(host, Number(port)) : undefined
}

/** The group that a greeting at this server names; undefined for any other message. */
export const claimIn = (hello: string, server: string): Claim | undefined => {
  const [group = "", host = "", port] = hello.split(",").slice(4)
  return senderOf(hello) === undefined ? undefined : { server, group, primary: formatAddress(host, Number(port)) }
}

/**
 * The servers with more listeners than known Sentinels. Sentinels of another group, or with a copied id, are missing
 * from the others' lists.
 */
export const withUnlistedListeners = ({ sentinels, servers }: Survey): ReadonlyArray<string> => {
  const runIds = new Map(servers.map(({ address, answer }) => [address, answer?.fields["run_id"]]))
  // A server may be listed under another address, and a Sentinel that is unreachable may watch any.
  const watchersOf = (address: string) =>
    sentinels.filter(
      ({ answer }) => answer === undefined || serversOf(answer).some((one) => runIds.get(one) === runIds.get(address))
    )
  return servers
    .filter(({ address, answer }) => sentinels.length > 0 && (answer?.listeners ?? 0) > watchersOf(address).length)
    .map(({ address }) => address)
}

/**
 * One entry for each process, under the address by which the others know it. The Sentinels' lists say which unreachable
 * ones are members. While no Sentinel answers, the servers' lists do, and the `expected` addresses.
 */
export const membersIn = (asked: Survey, expected: ReadonlyArray<string>): Survey => {
  const reports = asked.sentinels.flatMap(({ answer }) => answer ?? [])
  const listed = reports.flatMap((report) => [...serversOf(report), ...peersOf(report)])
  const named = [...asked.servers.flatMap(({ answer }) => (answer ? neighboursOf(answer) : [])), ...expected]
  const members = new Set(reports.length > 0 ? listed : named)
  const preferred = [...listed, ...named]
  const isMember = ({ address, answer }: Surveyed<unknown>) => answer !== undefined || members.has(address)
  return {
    ...asked,
    servers: merged(asked.servers.filter(isMember), preferred, ({ fields }) => fields["run_id"]),
    sentinels: merged(asked.sentinels.filter(isMember), preferred, ({ runId }) => runId)
  }
}

const merged = <Answer>(
  all: ReadonlyArray<Surveyed<Answer>>,
  preferred: ReadonlyArray<string>,
  runIdOf: (answer: Answer) => string | undefined
): ReadonlyArray<Surveyed<Answer>> => {
  const placeOf = ({ address }: Surveyed<Answer>) =>
    preferred.includes(address) ? preferred.indexOf(address) : preferred.length
  const byProcess = Map.groupBy(
    all.toSorted((a, b) => placeOf(a) - placeOf(b)),
    ({ address, answer }) => (answer === undefined ? undefined : runIdOf(answer)) ?? address
  )
  return [...byProcess.values()].flatMap(([first, ...others]) =>
    first === undefined ? [] : [{ ...first, aliases: others.map(({ address }) => address) }]
  )
}
