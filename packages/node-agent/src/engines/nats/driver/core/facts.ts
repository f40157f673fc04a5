/** What the rules know of a NATS cluster, worked out once from a survey. */
import type { EngineMember } from "@coterie/election"
import type { PeerFacts } from "@coterie/election/driver"

import type { NatsPoll, NatsSurvey } from "../NatsSurvey.ts"
import type { Stream } from "../reports.ts"
import { type Asset, assetsOf } from "./assets.ts"
import { type Poll, type NameOfPeer, withSearch } from "./Poll.ts"
import { type Isolation, isolationOf, type RouteGap, routeGapsOf } from "./routes.ts"
import { isCoreNats, membersOf, missingServers, withoutJetStream } from "./servers.ts"
import { millisOf } from "./times.ts"

/** A stream with its configuration and state. */
export type StreamAsset = Asset & { readonly stream: Stream }

/** The first poll, and what follows from it. */
export interface NatsFacts extends Poll, PeerFacts {
  readonly members: ReadonlyArray<EngineMember>
  readonly assets: ReadonlyArray<Asset>
  /** Only the system account shows it. */
  readonly meta: Asset | undefined
  /** The streams that have a leader, by name. */
  readonly ledStreams: ReadonlyMap<string, StreamAsset>
  readonly isThorough: boolean
  /** No server is set up for JetStream. */
  readonly isCore: boolean
  /** The members that should run JetStream, and run without it. */
  readonly turnedOff: ReadonlyArray<string>
  readonly routeGaps: ReadonlyArray<RouteGap>
  readonly isolation: Isolation | undefined
  /** The second poll, with its streams that have a leader. */
  readonly later: (NatsPoll & Pick<NatsFacts, "ledStreams">) | undefined
}

/** The order in which the servers answered changes nothing. */
export const factsOf = ({ atMillis, later, search, ...survey }: NatsSurvey, nameOfPeer: NameOfPeer): NatsFacts => {
  const first = pollOf(survey.look, nameOfPeer)
  const poll = search ? withSearch(first, search, missingServers(membersOf(first, assetsOf(first)))) : first
  const assets = assetsOf(poll)
  const members = membersOf(poll, assets)
  const meta = assets[0]?.kind === "group" ? assets[0] : undefined
  const isCore = isCoreNats(poll)
  const routeGaps = routeGapsOf(poll)
  const isolation = isolationOf(poll, members, meta)
  const unrouted = isolation === undefined ? routeGaps.flatMap((gap) => gap.members) : members.map(({ name }) => name)
  return {
    ...poll,
    nowMillis: atMillis,
    isThorough: survey.isThorough === true,
    members,
    assets,
    meta,
    ledStreams: ledStreamsOf(assets),
    isCore,
    turnedOff: isCore ? [] : withoutJetStream(poll, members),
    routeGaps,
    isolation,
    peers: peersOf(poll, unrouted),
    later: later && { ...later, ledStreams: ledStreamsOf(assetsOf(pollOf(later, nameOfPeer))) }
  }
}

const pollOf = ({ system, ...poll }: NatsPoll, nameOfPeer: NameOfPeer): Poll => ({
  ...poll,
  system: system && {
    ...system,
    jetStream: system.jetStream.toSorted((a, b) => (a.server.name < b.server.name ? -1 : 1))
  },
  nameOfPeer,
  deadRoutes: [],
  routePorts: [],
  unreadRoutes: []
})

/**
 * A route forms in either direction, so one certificate for another host does no harm. Two servers that both have one
 * cannot connect. If they have a route all the same, they skip that check, unless a reload has brought the certificates
 * in since.
 */
const peersOf = ({ routePorts, system }: Poll, unrouted: ReadonlyArray<string>): PeerFacts["peers"] => {
  const misnamed = routePorts.filter(({ chain }) => chain[0]?.isForOtherHost === true).map(({ name }) => name)
  const isReloaded = (system?.servers ?? []).some(
    ({ data, server }) => misnamed.includes(server.name) && millisOf(data.config_load_time) > millisOf(data.start)
  )
  const isHostVerified = misnamed.length > 1 && isReloaded
  return routePorts.map(({ chain, name }) => ({
    name,
    chain,
    mustFitHost: unrouted.includes(name),
    isHostVerified
  }))
}

const ledStreamsOf = (assets: ReadonlyArray<Asset>): NatsFacts["ledStreams"] =>
  new Map(
    assets
      .filter((asset): asset is StreamAsset => asset.stream !== undefined && asset.leader !== undefined)
      .map((asset) => [asset.name, asset])
  )
