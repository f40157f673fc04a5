/**
 * `GroupMembers` over NATS JetStream 2.11 or newer. The one group is `meta`, its members are the servers, and its replica sets are the streams of
 * all accounts, named `ACCOUNT/STREAM`; consumers move with their stream. A new server joins by itself and votes at once.
 *
 * The system account needs `$SYS.REQ.SERVER.PING.{JSZ,VARZ}`, `$JS.API.SERVER.REMOVE`, `$JS.API.META.LEADER.STEPDOWN` and
 * `$JS.API.ACCOUNT.STREAM.{MOVE,CANCEL_MOVE}.*.*`. With `$JS.API.STREAM.NAMES` and `$SYS.REQ.USER.INFO` in the own account, a dead server's streams are named.
 */
import { checkOptions } from "@coterie/membership/options"
import { Effect, Layer, Schema } from "effect"

import { Unauthorized, UnknownGroup } from "../../ConsensusGroups.ts"
import { lostContact } from "../../core/natsAnswers.ts"
import { GroupMembers, type StartCommand } from "../../GroupMembers.ts"
import type { Newcomer } from "../../members/core/MembersReading.ts"
import {
  membersOver,
  noLeader,
  type Observation,
  type ObservedMember,
  untilCaughtUp
} from "../../members/MembersDriver.ts"
import { makeConnections } from "./connections.ts"
import { fenceTag } from "./core/placement.ts"
import { sendChange } from "./members/sendChange.ts"
import { haveReached, lastSequences, replicaSetsIn } from "./members/streamCopies.ts"
import { type Link, metaLeaderIn, surveyAddresses, surveyJetStream } from "./members/surveyServers.ts"
import { NatsOptions } from "./NatsOptions.ts"
import { decodeAccount } from "./replies.ts"
import type { JetStreamReport, Peer, ServerReport } from "./reports.ts"

/** The servers of a NATS cluster, with the options of `layerNats`, of which `system` is needed; a wrong option is a defect, `OptionInvalid`. */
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
  const first = yield* surveyJetStream(link)
  const marks = lastSequences(first)
  const reports = haveReached(first, marks)
    ? first
    : yield* untilCaughtUp(surveyJetStream(link), (later) => haveReached(later, marks))
  const meta = metaLeaderIn(reports)?.data.meta_cluster
  if (meta?.leader === undefined || meta.peer === undefined) return yield* noLeader()
  const addresses = yield* surveyAddresses(
    link,
    reports.map(({ server }) => server.name)
  )
  const peers = [{ name: meta.leader, peer: meta.peer, current: true }, ...(meta.replicas ?? [])]
  const members = peers.map((peer) => memberOf(peer, reports, addresses))
  const local = yield* connections
    .use(
      { address: options.url, account: "system" },
      options.statusTimeout,
      async ({ info }) => info?.server_name
    )
    .pipe(Effect.orElseSucceed(() => undefined))
  const confirming = reports.filter(({ data }) => data.meta_cluster?.leader === meta.leader)
  return {
    reading: {
      self: members.find(({ name }) => name === local)?.id ?? "",
      leader: meta.peer,
      joinsAs: "voter",
      replicaSets: replicaSetsIn(reports, members, marks),
      offlineSets: members.every(({ answers }) => answers) ? [] : yield* offlineStreams(link, marks)
    },
    members,
    confirmedBy: members
      .filter(({ name }) => confirming.some(({ server }) => server.name === name))
      .map(({ id }) => id),
    send: (change) => sendChange(link, { members, reports }, change),
    startCommand: (newcomer) => startCommand(addresses, newcomer)
  } satisfies Observation
})

const memberOf = (
  { active = 0, current = false, lag = 0, name, offline = false, peer = name }: Peer,
  reports: ReadonlyArray<JetStreamReport>,
  addresses: ReadonlyArray<ServerReport>
): ObservedMember => {
  const report = reports.find(({ data, server }) => server.name === name && data.disabled !== true)
  const listens = addresses.find(({ server }) => server.name === name)?.data
  const isLost =
    lostContact({ isCurrent: current, isOffline: offline, silentMillis: active / 1e6 }) !== undefined
  const answers = report !== undefined && !isLost
  return {
    id: peer,
    // The leader puts a sentence in place of a name that it has forgotten.
    name: name.includes(peer) ? peer : name,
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

/** A dead server's unreplicated streams show only in their own account's list, so those of other accounts stay unknown. */
const offlineStreams = Effect.fnUntraced(
  function* ({ connections, options }: Link, online: ReadonlyMap<string, unknown>) {
    const ask = (subject: string, payload: string) =>
      connections.use({ address: options.url, account: "own" }, options.statusTimeout, async (connection) =>
        (await connection.request(subject, payload, { timeout: 60_000 })).string()
      )
    const account = yield* decodeAccount("USER.INFO", yield* ask("$SYS.REQ.USER.INFO", ""))
    const names: Array<string> = []
    for (;;) {
      const page = yield* decodeNames(
        yield* ask("$JS.API.STREAM.NAMES", JSON.stringify({ offset: names.length }))
      )
      names.push(...(page.streams ?? []))
      if ((page.streams ?? []).length === 0 || names.length >= page.total) break
    }
    return names.map((name) => `${account}/${name}`).filter((name) => !online.has(name))
  },
  Effect.orElseSucceed(() => undefined)
)

const decodeNames = Schema.decodeUnknownEffect(
  Schema.fromJsonString(
    Schema.Struct({ total: Schema.Int, streams: Schema.NullOr(Schema.Array(Schema.String)) })
  )
)

const startCommand = (addresses: ReadonlyArray<ServerReport>, newcomer: Newcomer): StartCommand => {
  const routes = addresses.flatMap(({ data: { cluster } }) =>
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
      "nats.conf is a copy of the old server's file, without its advertised addresses; store_dir must be an empty folder.",
      `Of its server_tags, keep those that streams are placed by, and drop ${fenceTag}. Add a tag that no other server has, such as node:${newcomer.name}.`,
      "If a server of this name was removed, NATS 2.15 lets it join only five minutes after that.",
      "If routes need a password, leave out --cluster and --routes, and put both into the file."
    ]
  }
}
