/** Servers that run, but do not reach or do not know each other over the cluster bus. */
import { fewOf } from "../../../../core/listed.ts"
import {
  type Answering,
  answers,
  type ClusterView,
  hasRun,
  type Opinion,
  passing,
  type Server,
  type Shard,
  type ValkeyFinding
} from "./clusterView.ts"
import { clusterCommand } from "./serverCommands.ts"

/** A ping between two servers that run is answered long before this. */
const pingMillisMax = 2000

/** The findings about the bus. */
export const busFindings = (view: ClusterView): ReadonlyArray<ValkeyFinding> => [
  ...brokenLinks(view),
  ...view.answering.flatMap((server) => unknownTo(view, server)),
  ...handshakes(view)
]

/** The flag `fail` is no evidence: it stays for a while after a server has returned. */
const isBroken = ({ node, waitedMillis }: Opinion): boolean =>
  node.flags.includes("fail?") || node.flags.includes("noaddr") || waitedMillis > pingMillisMax

/** Whether most of the other servers cannot reach it. */
export const isCutOff = ({ opinions }: Server): boolean =>
  2 * opinions.filter(isBroken).length > opinions.length

const misses = (from: Server, to: Server): boolean =>
  to.opinions.some((opinion) => opinion.of === from.id && isBroken(opinion))

const usesTls = ({ answer }: Server): string | undefined => answer?.settings?.["tls-cluster"]

const linkRemedy = (server: Server, peers: ReadonlyArray<Server>): string => {
  const { address, failure, node, opinions } = server
  const isOwn = (other: string) =>
    other === address || (other === node.address && failure?.cause !== "staleAddress")
  const wrong = opinions.flatMap((opinion) => opinion.node.address ?? []).find((other) => !isOwn(other))
  if (wrong !== undefined)
    return `other servers look for it at ${wrong}: set its cluster-announce-ip to an address that they reach`
  if (new Set([server, ...peers].flatMap((one) => usesTls(one) ?? [])).size > 1)
    return "give all servers the same tls-cluster"
  return `check the firewall for the bus ports (it announces ${node.busPort}), its cluster-announce-bus-port${usesTls(server) === "yes" ? ", the certificates," : ""} and the addresses in CLUSTER NODES`
}

/** Has `at` meet the server at the address that the server announces. */
const meet = ({ client }: ClusterView, at: Server, { node }: Server): string | undefined => {
  const [, ip, port] = /^\[?(.*?)\]?:(\d+)$/.exec(node.address ?? "") ?? []
  return ip === undefined ? undefined : clusterCommand(client, at, `MEET ${ip} ${port} ${node.busPort}`)
}

/** A server that has dropped another's address does not try it again. */
const droppedAddresses = (view: ClusterView, server: Server, peers: ReadonlyArray<Server>) => {
  const pairs = peers
    .flatMap((peer) => [[server, peer] as const, [peer, server] as const])
    .filter(([at, other]) =>
      other.opinions.some(({ node, of }) => of === at.id && node.flags.includes("noaddr"))
    )
  // It would be met at an address that does not lead to it.
  if (pairs.length === 0 || pairs.some(([, other]) => other.failure?.cause === "staleAddress"))
    return undefined
  return {
    summary: `${fewOf(pairs.map(([at, other]) => `${at.name} has no address for ${other.name}`))} (noaddr), so pings and redirects there fail`,
    remedy: "introduce them again with CLUSTER MEET",
    command: pairs.flatMap(([at, other]) => meet(view, at, other) ?? []).join(" && ") || undefined
  }
}

/** Blames the server with the most broken links first, so that one blocked port is one finding. */
const brokenLinks = (view: ClusterView): ReadonlyArray<ValkeyFinding> => {
  const { answering } = view
  const suspects = answering.filter(({ opinions }) => opinions.some(isBroken))
  const peersOf = (server: Server) =>
    answering.filter((other) => misses(server, other) || misses(other, server))
  const blamed = new Set<Server>()
  return (suspects.length === 0 ? [] : answering)
    .map((server) => ({ server, peers: peersOf(server) }))
    .toSorted((a, b) => b.peers.length - a.peers.length)
    .flatMap(({ peers, server }) => {
      const names = peers.filter((peer) => !blamed.has(peer)).map(({ name }) => name)
      if (names.length === 0) return []
      blamed.add(server)
      const isAlone = peers.length === answering.length - 1
      return [
        {
          ...passing("problem"),
          code: "valkey.busBlocked",
          impairs: "link",
          members: isAlone ? [server.name] : [server.name, ...names],
          summary: `${server.name} runs, but the cluster bus between it and ${isAlone ? "the other servers" : fewOf(names)} does not work`,
          remedy: linkRemedy(server, peers),
          ...droppedAddresses(view, server, peers)
        }
      ]
    })
}

/** Whether the second server has answered without a line about the first. */
export const isUnknownAt = (server: Server, { answer, id }: Server): boolean =>
  id !== server.id && (answer?.nodes.length ?? 0) > 0 && !server.opinions.some(({ of }) => of === id)

/** Whether so many primaries do not know or reach the replica that it cannot win their vote. */
export const lacksVoters = ({ shards }: ClusterView, { primary }: Shard, replica: Server): boolean => {
  const voters = shards.map((shard) => shard.primary).filter((voter) => voter !== primary)
  const strangers = voters.filter(
    (voter) =>
      isUnknownAt(replica, voter) ||
      (answers(voter) && answers(replica) && (misses(replica, voter) || misses(voter, replica)))
  )
  return strangers.length > 0 && 2 * (voters.length - strangers.length) <= shards.length
}

const unknownTo = (view: ClusterView, server: Answering): ReadonlyArray<ValkeyFinding> => {
  const { answering, shards } = view
  const others = answering.filter((other) => isUnknownAt(server, other))
  if (others.length === 0) return []
  const primaries = others.filter((other) => shards.some(({ primary }) => primary === other))
  // A forgotten replica still runs, and single servers may know it again for a moment.
  const own = primaries.find(({ id }) => id === server.node.primaryId)
  const isForgotten = own !== undefined && 2 * primaries.length > shards.length
  const wasForgetRun = primaries.length > 0 && answering.some((other) => hasRun(other, "forget"))
  return [
    {
      // News of a server that has joined takes some seconds to spread.
      ...(isForgotten || wasForgetRun || server.opinions.length === 0
        ? passing("problem")
        : { level: "note", problemAfterMillis: 60_000 }),
      // Valkey's forgotten servers keep introducing themselves, so two surveys rarely agree.
      ...(isForgotten && wasForgetRun && { level: "problem" }),
      code: "valkey.unknownMember",
      key: server.id,
      members: [server.name],
      summary: `${server.name} is not known to ${isForgotten ? `its primary ${own.name}` : fewOf(others.map(({ name }) => name))}`,
      remedy: `${server.node.slots.length > 0 ? "" : "if it is to leave the cluster, run CLUSTER RESET on it; otherwise "}${wasForgetRun ? "wait until CLUSTER FORGET's ban of 60 s is over, and " : ""}introduce it`,
      command: others.flatMap((at) => meet(view, at, server) ?? []).join(" && ") || undefined
    }
  ]
}

const handshakes = ({ answering }: ClusterView): ReadonlyArray<ValkeyFinding> => {
  const tries = answering.flatMap(({ answer, name }) =>
    answer.nodes.filter(({ flags }) => flags.includes("handshake")).map(({ address }) => ({ address, name }))
  )
  return [...Map.groupBy(tries, ({ address }) => address)].map(([address, same]) => ({
    code: "valkey.handshake",
    level: "note",
    problemAfterMillis: 60_000,
    members: same.map(({ name }) => name),
    summary: `the cluster is trying to meet a server at ${address ?? "an unknown address"}`,
    remedy: "if this persists, check its bus port, or run CLUSTER FORGET on every server that still lists it"
  }))
}
