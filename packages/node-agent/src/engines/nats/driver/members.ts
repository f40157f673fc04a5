/**
 * `GroupMembers` over NATS JetStream 2.11 or newer. The one group is `meta`, its members are the servers, and its
 * replica sets are the streams of all accounts, named `ACCOUNT/STREAM`; consumers move with their stream. A new server
 * joins by itself and votes at once.
 *
 * The system account needs `$SYS.REQ.SERVER.PING.{JSZ,VARZ,HEALTHZ}`, `$JS.API.SERVER.REMOVE`,
 * `$JS.API.META.LEADER.STEPDOWN` and `$JS.API.ACCOUNT.STREAM.{MOVE,CANCEL_MOVE}.*.*`. The own account needs
 * `$JS.API.STREAM.NAMES`, `$JS.API.CONSUMER.NAMES.*` and `$SYS.REQ.USER.INFO`, which show the streams and consumers
 * that no server serves.
 */
import {
  GroupMembers,
  type Newcomer,
  type StartCommand,
  Unauthorized,
  Unavailable,
  UnknownGroup
} from "@coterie/election"
import { membersOver, noLeader, type Observation, type ObservedMember, untilCaughtUp } from "@coterie/election/driver"
import { checkOptions } from "@coterie/membership/internal/options"
import { Effect, Layer } from "effect"

import { makeConnections } from "./connections.ts"
import { lostContact } from "./core/natsAnswers.ts"
import { metaLeaderIn, reportBy } from "./core/ownReports.ts"
import { fenceTag, hostsOf } from "./core/placement.ts"
import { decodeServerInfo } from "./greeting.ts"
import { askEvidence } from "./members/askEvidence.ts"
import { unloadedAt } from "./members/core/unloaded.ts"
import { offlineAssets } from "./members/offlineAssets.ts"
import { sendChange } from "./members/sendChange.ts"
import { haveReached, lastSequences, leftoversIn, replicaSetsIn } from "./members/streamReplicas.ts"
import { type Link, surveyAddresses, surveyJetStream } from "./members/surveyServers.ts"
import { NatsOptions } from "./NatsOptions.ts"
import { nameOfPeer } from "./peerNames.ts"
import type { JetStreamReport, Peer, ServerReport } from "./reports.ts"

/**
 * Provides `GroupMembers` for the servers of a NATS cluster. It takes the options of `layerNats`, and needs `system`.
 * An invalid option is a defect (`OptionInvalid`).
 */
export const layerNatsMembers = (input: (typeof NatsOptions)["~type.make.in"]): Layer.Layer<GroupMembers> =>
  Layer.effect(
    GroupMembers,
    Effect.gen(function* () {
      const options = yield* checkOptions("members/nats", NatsOptions, input)
      const link = { options, connections: yield* makeConnections(options) }
      const known = ["meta"]
      return membersOver({
        engine: "nats",
        list: Effect.succeed(known),
        observe: (group) => (known.includes(group) ? observe(link) : Effect.fail(new UnknownGroup({ known })))
      })
    })
  )

const observe = Effect.fnUntraced(function* (link: Link) {
  const { connections, options } = link
  if (options.system === undefined)
    return yield* new Unauthorized({
      detail: "servers can only be listed and changed through the system account"
    })
  const local = yield* connections
    .use({ address: options.url, account: "system" }, options.statusTimeout, async ({ info }) => info)
    .pipe(
      Effect.catchTag("NoResponders", () => Effect.fail(new Unavailable({ detail: "no answer" }))),
      Effect.flatMap(decodeServerInfo)
    )
  const first = yield* surveyJetStream(link, local)
  const marks = lastSequences(first)
  const reports = haveReached(first, marks)
    ? first
    : yield* untilCaughtUp(surveyJetStream(link, local), (later) => haveReached(later, marks))
  const meta = metaLeaderIn(reports)?.data.meta_cluster
  if (meta?.leader === undefined || meta.peer === undefined) return yield* noLeader()
  const addresses = yield* surveyAddresses(link, reports)
  const peers = [{ name: meta.leader, peer: meta.peer, current: true }, ...(meta.replicas ?? [])]
  const members = peers.map((peer) => memberOf(peer, reports, addresses))
  const replicaSets = replicaSetsIn(reports, members, marks, hostsOf(reports, addresses))
  const evidence = yield* askEvidence(link, reports, replicaSets)
  const confirming = reports.filter(({ data }) => data.meta_cluster?.leader === meta.leader)
  return {
    reading: {
      self: members.find(({ name }) => name === local.server_name)?.id ?? "",
      leader: meta.peer,
      joinsAs: "voter",
      domain: local.domain ?? "",
      replicaSets,
      leftovers: leftoversIn(reports, members),
      ...(members.every(({ answers }) => answers)
        ? { offlineSets: [], unlisted: [] }
        : yield* offlineAssets(link, reports, addresses))
    },
    members: members.map((member) =>
      member.answers ? { ...member, ...unloadedAt(member.name, replicaSets, evidence) } : member
    ),
    confirmedBy: members
      .filter(({ name }) => confirming.some(({ server }) => server.name === name))
      .map(({ id }) => id),
    send: (change) => sendChange(link, { members, reports }, change),
    startCommand: (newcomer) => startCommand(newcomer, { addresses, cluster: local.cluster, members })
  } satisfies Observation
})

const memberOf = (
  { active = 0, current = false, lag = 0, name, offline = false, peer = name }: Peer,
  reports: ReadonlyArray<JetStreamReport>,
  addresses: ReadonlyArray<ServerReport>
): ObservedMember => {
  const report = reports.find(({ data, server }) => server.name === name && data.disabled !== true)
  const listens = reportBy(addresses, name)?.data
  const isLost = lostContact({ isCurrent: current, isOffline: offline, sinceContactMillis: active / 1e6 }) !== undefined
  const answers = report !== undefined && !isLost
  return {
    id: peer,
    // The leader puts a sentence in place of a name that it has forgotten.
    name: name.includes(peer)
      ? nameOfPeer(
          peer,
          reports.map(({ server }) => server.name)
        )
      : name,
    peerAddress: listens === undefined ? "" : joined(listens.cluster.addr, listens.cluster.cluster_port),
    clientAddress: listens === undefined ? "" : joined(listens.host, listens.port),
    isVoter: true,
    answers,
    isCaughtUp: answers && current,
    entriesBehind: lag,
    acceptsNewData: report?.server.tags?.includes(fenceTag) !== true
  }
}

const joined = (host = "0.0.0.0", port = 6222): string => `${host.includes(":") ? `[${host}]` : host}:${port}`

interface Servers {
  readonly addresses: ReadonlyArray<ServerReport>
  /** The local server's. Routes stay within a cluster; gateways join those of a supercluster. */
  readonly cluster: string | undefined
  readonly members: ReadonlyArray<ObservedMember>
}

const startCommand = (newcomer: Newcomer, { addresses, cluster: own, members }: Servers): StartCommand => {
  const near = addresses.filter(({ server }) => server.cluster === own)
  const routes = near.flatMap(({ data: { cluster } }) =>
    // A server that listens on all addresses doesn't say which one is its own.
    cluster.addr === undefined || /^(0\.0\.0\.0|::)$/.test(cluster.addr)
      ? (cluster.urls ?? [])
      : [joined(cluster.addr, cluster.cluster_port)]
  )
  const { hostname, port } = new URL(`nats://${newcomer.clientAddress}`)
  return {
    command: [
      "nats-server",
      "--config=nats.conf",
      `--name=${newcomer.name}`,
      `--addr=${hostname.replace(/^\[|\]$/g, "")}`,
      `--port=${port}`,
      `--cluster=nats://${newcomer.peerAddress}`,
      `--routes=${[...new Set(routes)]
        // The new server answers a moment before it is a member.
        .filter((route) => route !== newcomer.peerAddress)
        .toSorted()
        .map((route) => `nats://${route}`)
        .join(",")}`
    ],
    notes: [
      "nats.conf is a copy of the old server's file, without its advertised addresses; store_dir must be an empty directory.",
      ...(members.some(({ name }) => name === newcomer.name)
        ? []
        : [
            `Of its server_tags, keep those that streams are placed by, and drop ${fenceTag}. Add a tag that no other server has, such as node:${newcomer.name}.`,
            "If a server of this name was removed, NATS lets it join only five minutes after that."
          ]),
      ...(near.length < addresses.length
        ? [`These routes lead to cluster ${own}. For a server of another cluster, leave out --routes.`]
        : []),
      "If routes need a password, leave out --cluster and --routes, and put both into the file."
    ]
  }
}
