/** Servers that run, but do not reach or do not know each other over the cluster bus. */
import { fewOf, rule, shellWord } from "@coterie/election/rules"

import { areApart, hasRun, isBroken, isUnknownAt } from "../facts/bus.ts"
import type { ClusterFacts, ClusterServer } from "../facts/ClusterFacts.ts"
import { isPrimary, moment, namesOf } from "../facts/serverFacts.ts"
import { parseAddress } from "../replies.ts"
import { clusterCommand } from "../valkeyCommands.ts"

/** News of a server that has joined takes some seconds to spread. */
const joiningMillis = 60_000

/** A server, and another that it should know. */
type Pair = readonly [at: ClusterServer, other: ClusterServer]

/** Has the first of each pair meet the second, at the address that the second announces. */
const introduce = ({ client }: ClusterFacts, pairs: ReadonlyArray<Pair>): string | undefined =>
  pairs
    .flatMap(([at, { node }]) => {
      if (node.address === undefined) return []
      const { host, port } = parseAddress(node.address)
      return clusterCommand(client, at, `MEET ${shellWord(host)} ${port} ${node.busPort}`)
    })
    .join(" && ") || undefined

const usesTls = ({ answer }: ClusterServer): string | undefined => answer?.settings?.["tls-cluster"]

const howToConnect = (server: ClusterServer, peers: ReadonlyArray<ClusterServer>): string => {
  const { address, failure, node, opinions } = server
  const isOwn = (other: string) => other === address || (other === node.address && failure?.cause !== "staleAddress")
  const wrong = opinions.flatMap((opinion) => opinion.node.address ?? []).find((other) => !isOwn(other))
  if (wrong !== undefined)
    return `other servers look for it at ${wrong}: set its cluster-announce-ip to an address that they reach`
  if (new Set([server, ...peers].flatMap((one) => usesTls(one) ?? [])).size > 1)
    return "give all servers the same tls-cluster"
  return `check the firewall for the bus ports (it announces ${node.busPort}), its cluster-announce-bus-port${usesTls(server) === "yes" ? ", the certificates," : ""} and the addresses in CLUSTER NODES`
}

/** A server that has dropped another's address does not try it again. */
const droppedAddresses = (server: ClusterServer, peers: ReadonlyArray<ClusterServer>): ReadonlyArray<Pair> => {
  const pairs = peers
    .flatMap((peer): ReadonlyArray<Pair> => [
      [server, peer],
      [peer, server]
    ])
    .filter(([at, other]) => other.opinions.some(({ node, of }) => of === at.id && node.flags.includes("noaddr")))
  // It would be met at an address that does not lead to it.
  return pairs.some(([, other]) => other.failure?.cause === "staleAddress") ? [] : pairs
}

/** Blames the server with the most broken links first, so that one blocked port is one finding. */
const brokenLinks = ({ answering }: ClusterFacts) => {
  if (!answering.some(({ opinions }) => opinions.some(isBroken))) return []
  const blamed = new Set<ClusterServer>()
  return answering
    .map((server) => ({ server, peers: answering.filter((other) => areApart(server, other)) }))
    .toSorted((a, b) => b.peers.length - a.peers.length)
    .flatMap(({ peers, server }) => {
      const unblamed = namesOf(peers.filter((peer) => !blamed.has(peer)))
      if (unblamed.length === 0) return []
      blamed.add(server)
      const others = peers.length === answering.length - 1 ? [] : unblamed
      return [{ members: [server.name, ...others], server, peers, others, dropped: droppedAddresses(server, peers) }]
    })
}

const busBlocked = rule({
  code: "valkey.busBlocked",
  level: "problem",
  lasts: moment,
  impairs: "link",
  explains: ["copy.cutOff"],
  detect: brokenLinks,
  summary: ({ dropped, others, server }) =>
    dropped.length > 0
      ? `${fewOf(dropped.map(([at, other]) => `${at.name} has no address for ${other.name}`))} (noaddr), so pings and redirects there fail`
      : `${server.name} runs, but the cluster bus between it and ${others.length === 0 ? "the other servers" : fewOf(others)} does not work`,
  remedy: ({ dropped, peers, server }) =>
    dropped.length > 0 ? "introduce them again with CLUSTER MEET" : howToConnect(server, peers),
  command: ({ dropped }, facts) => introduce(facts, dropped),
  page: {
    meaning:
      "Servers that run don't reach each other over the cluster bus. They may take each other for failed, and a replica may not get the votes to take over.",
    seen: "`CLUSTER NODES` shows the flag `fail?` or `noaddr` on a server that answers, or a ping without a reply for 2 s.",
    remedy:
      "Open the bus port, and check `cluster-announce-ip`, `cluster-announce-bus-port` and `tls-cluster`. A server that has dropped another's address needs `CLUSTER MEET`."
  }
})

const unknownMember = rule({
  code: "valkey.unknownMember",
  level: "problem",
  detect: (facts: ClusterFacts) =>
    facts.answering.flatMap((server) => {
      const strangers = facts.answering.filter((other) => isUnknownAt(server, other))
      if (strangers.length === 0) return []
      const primaries = strangers.filter((other) => isPrimary(facts, other))
      // A forgotten replica still runs, and single servers may know it again for a moment.
      const forgottenBy =
        2 * primaries.length > facts.shards.length ? primaries.find(({ id }) => id === server.primaryId) : undefined
      const wasForgetRun = primaries.length > 0 && facts.answering.some((other) => hasRun(other, "forget"))
      const mayBeJoining = forgottenBy === undefined && !wasForgetRun && server.opinions.length > 0
      // Valkey's forgotten servers keep introducing themselves, so two surveys rarely agree.
      const otherwise = forgottenBy !== undefined && wasForgetRun ? 0 : moment
      return [
        {
          members: [server.name],
          lasts: mayBeJoining ? joiningMillis : otherwise,
          server,
          strangers,
          forgottenBy,
          wasForgetRun
        }
      ]
    }),
  summary: ({ forgottenBy, server, strangers }) =>
    `${server.name} is not known to ${forgottenBy === undefined ? fewOf(namesOf(strangers)) : `its primary ${forgottenBy.name}`}`,
  remedy: ({ server, wasForgetRun }) =>
    `${server.node.slots.length > 0 ? "" : "if it is to leave the cluster, run CLUSTER RESET on it; otherwise "}${wasForgetRun ? "wait until CLUSTER FORGET's ban of 60 s is over, and " : ""}introduce it`,
  command: ({ server, strangers }, facts) =>
    introduce(
      facts,
      strangers.map((at) => [at, server])
    ),
  page: {
    meaning:
      "Some servers don't know another one, so they would not vote for it or send clients to it. If it may be joining, this is a note for 60 s.",
    seen: "The servers' lists in `CLUSTER NODES` differ.",
    remedy:
      "If the server is to leave, run `CLUSTER RESET` on it. Otherwise introduce it with `CLUSTER MEET`, which works 60 s after a `CLUSTER FORGET` at the earliest."
  }
})

const handshake = rule({
  code: "valkey.handshake",
  level: "problem",
  lasts: joiningMillis,
  detect: ({ answering }: ClusterFacts) => {
    const tries = answering.flatMap(({ answer, name }) =>
      answer.nodes
        .filter(({ flags }) => flags.includes("handshake"))
        .map(({ address = "an unknown address" }) => ({ address, name }))
    )
    return [...Map.groupBy(tries, ({ address }) => address)].map(([subject, same]) => ({
      members: same.map(({ name }) => name),
      subject
    }))
  },
  summary: ({ subject }) => `the cluster is trying to meet a server at ${subject}`,
  remedy: "if this persists, check its bus port, or run CLUSTER FORGET on every server that still lists it",
  page: {
    meaning:
      "Servers keep trying to meet another one, which does not answer on its bus port. That is normal while a server joins, so it is a note for 60 s.",
    seen: "`CLUSTER NODES` shows the flag `handshake`.",
    remedy: "Open the server's bus port. If it is gone, run `CLUSTER FORGET` on every server that still lists it."
  }
})

export const busRules = [busBlocked, unknownMember, handshake]
