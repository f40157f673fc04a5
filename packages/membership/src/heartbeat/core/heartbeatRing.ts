/**
 * Which peers a node watches when the list is long. Heartbeats between all members would grow with the square of the
 * cluster's size.
 *
 * The members form a ring. A node watches the next member, and a voter also watches the other voters. When a watched
 * member stops responding, the node tells all others, and they all watch that member. So a node declares a peer dead
 * only after its own heartbeats went unanswered.
 */
import { meshPeersMax } from "../../members/core/clusterLimits.ts"
import { hashText } from "../../platform/core/hashText.ts"

/** What a node says about the ring in each beat and reply. */
export interface RingReport {
  /** Hash of the ids in the order of the ring. Nodes with different lists would not agree on who watches whom. */
  readonly list: number
  /** Members that the receiver should watch, by their places in the ring. */
  readonly silent: ReadonlyArray<number>
  /** The sender beats everybody in this round. */
  readonly toAll: boolean
}

/** One node's part in the ring. */
export interface Ring {
  /** All members, in the order of the ring. */
  readonly members: ReadonlyArray<string>
  /** The peers, beginning with the next member after this node. */
  readonly peers: ReadonlyArray<string>
  readonly list: number
  readonly fellowVoters: ReadonlySet<string>
  /** Peers that keep the same ring. We watch all others. */
  readonly joined: ReadonlySet<string>
  /** Peers that we have beaten, and not heard since. */
  readonly awaited: ReadonlySet<string>
  /** The awaited peers that we report. */
  readonly silent: ReadonlySet<string>
  /** Peers that others have reported since this round began. */
  readonly doubted: ReadonlySet<string>
  /** Peers about which another node has told everybody. We need not repeat it. */
  readonly announced: ReadonlySet<string>
  /** Peers that this round leaves to others. */
  readonly unwatched: ReadonlySet<string>
  /** Dead peers that this round does not try. */
  readonly spared: ReadonlySet<string>
  readonly round: number
  /** The last round that carries news to everybody. */
  readonly newsUntilRound: number
  /** Fellow voters that have beaten us since this round began. One beat shows both ends that the other lives. */
  readonly beatenBy: ReadonlySet<string>
  /** The round in which a beat last came in. */
  readonly beatenInRound: number
}

/** News goes out twice, because a reply from before the news may arrive after its first beat. */
const newsRounds = 2

/**
 * Rounds without an inbound beat after which a node beats everybody: if it accepts no connections, only its own beats
 * keep it alive.
 */
const unreachedRounds = 2

/**
 * Rounds between two visits. With rounds of 1 s, each of 128 peers is visited within the hour for which elections
 * remember what it said.
 */
const roundsPerVisit = 20

/** A dead peer is tried once in so many rounds. That only has to end a partition: a peer that restarts beats everybody. */
const roundsPerRetry = 4

/**
 * Share of `deadAfter` after which a node reports the members that follow it. One lost beat must not cause a beat from
 * everybody.
 */
const earlyShare = 0.5

/**
 * The ring of a node that starts now; undefined when it has to watch every peer anyway. Without `voters`, all members
 * vote.
 */
export const startRing = (
  self: string,
  peers: ReadonlyArray<string>,
  voters: ReadonlyArray<string> | undefined
): Ring | undefined => {
  if (peers.length <= meshPeersMax || voters === undefined) return undefined
  const members = inRingOrder([self, ...peers], voters)
  const place = members.indexOf(self)
  return {
    members,
    peers: [...members.slice(place + 1), ...members.slice(0, place)],
    list: hashText(members.join("\n")),
    fellowVoters: voters.includes(self) ? new Set(voters) : none,
    joined: none,
    awaited: none,
    silent: none,
    doubted: none,
    announced: none,
    unwatched: none,
    spared: none,
    round: 0,
    newsUntilRound: newsRounds,
    beatenBy: none,
    beatenInRound: 0
  }
}

/**
 * Begins a round: decides whom to report, and whom to leave to others. `overdueShare` is the time since a peer was
 * heard, as a share of `deadAfter`.
 */
export const beginRound = (ring: Ring, overdueShare: (peer: string) => number): Ring => {
  const silent = overduePeers(ring, overdueShare)
  const beatsAll =
    ring.round < ring.newsUntilRound ||
    isUnreached(ring) ||
    [...silent].some((peer) => !ring.silent.has(peer) && !ring.announced.has(peer))
  const unwatched = beatsAll ? none : leftToOthers(ring)
  const awaited = new Set(ring.peers.filter((peer) => !unwatched.has(peer)))
  const spared = new Set([...silent].filter((peer) => overdueShare(peer) > 1 && !isRetried(ring, peer)))
  return { ...ring, silent, unwatched, awaited, spared, doubted: none, beatenBy: none, round: ring.round + 1 }
}

/** This node has news for everybody. */
export const noteNews = (ring: Ring): Ring => ({ ...ring, newsUntilRound: ring.round + newsRounds })

/** Takes a peer's beat or reply. Nodes with a short list send no report. */
export const noteHeard = (
  ring: Ring,
  heard: { readonly from: string; readonly isReply?: boolean; readonly ring?: RingReport | undefined }
): Ring => {
  const report = heard.ring?.list === ring.list ? heard.ring : undefined
  const isBeat = heard.isReply !== true
  const reported = report?.silent.flatMap((place) => ring.members[place] ?? []) ?? []
  return {
    ...ring,
    joined: report === undefined ? without(ring.joined, heard.from) : including(ring.joined, [heard.from]),
    awaited: without(ring.awaited, heard.from),
    silent: without(ring.silent, heard.from),
    doubted: including(ring.doubted, reported),
    announced: including(without(ring.announced, heard.from), report?.toAll === true ? reported : []),
    beatenBy: isBeat && ring.fellowVoters.has(heard.from) ? including(ring.beatenBy, [heard.from]) : ring.beatenBy,
    beatenInRound: isBeat ? ring.round : ring.beatenInRound
  }
}

/** Whether this round beats the peer. */
export const beats = ({ spared, unwatched }: Ring, peer: string): boolean => !unwatched.has(peer) && !spared.has(peer)

/** What this node says about the ring. */
export const reportOf = ({ list, members, silent, unwatched }: Ring): RingReport => ({
  list,
  silent: [...silent].map((id) => members.indexOf(id)),
  toAll: unwatched.size === 0
})

/**
 * The first voter usually leads and has the most to do. It stands between two other voters, with which it exchanges
 * beats anyway.
 */
const inRingOrder = (members: ReadonlyArray<string>, voters: ReadonlyArray<string>): ReadonlyArray<string> => {
  const sorted = voters.toSorted()
  return [...members.filter((id) => !voters.includes(id)).toSorted(), ...sorted.slice(-1), ...sorted.slice(0, -1)]
}

/** Voters are exempt: the other voters do not beat a voter that beats them. */
const isUnreached = ({ beatenInRound, fellowVoters, round }: Ring): boolean =>
  fellowVoters.size === 0 && round - beatenInRound >= unreachedRounds

/**
 * Awaited peers that directly follow this node have no other watcher, so they are reported early. Any other is reported
 * when it is dead.
 */
const overduePeers = ({ awaited, peers }: Ring, overdueShare: (peer: string) => number): ReadonlySet<string> => {
  if (awaited.size === 0) return none
  const firstHeard = peers.findIndex((peer) => !awaited.has(peer))
  const shareAt = (place: number) => (firstHeard === -1 || place < firstHeard ? earlyShare : 1)
  return new Set(peers.filter((peer, place) => awaited.has(peer) && overdueShare(peer) > shareAt(place)))
}

const leftToOthers = (ring: Ring): ReadonlySet<string> => {
  const steady = ring.peers.filter((peer) => ring.joined.has(peer) && !ring.awaited.has(peer))
  const visited = visitedIn(ring)
  const isWatched = (peer: string) =>
    ring.fellowVoters.has(peer) ? !ring.beatenBy.has(peer) : peer === steady[0] || peer === visited
  return new Set(steady.filter((peer) => !isWatched(peer) && !ring.doubted.has(peer)))
}

const isRetried = ({ fellowVoters, peers, round }: Ring, peer: string): boolean =>
  fellowVoters.has(peer) || (round + peers.indexOf(peer)) % roundsPerRetry === 0

/**
 * Now and then a round also beats one more peer, each in turn. That repeats what the peer could not use at first, and
 * finds cut links.
 */
const visitedIn = ({ peers, round }: Ring): string | undefined =>
  round % roundsPerVisit === 0 ? peers[(round / roundsPerVisit) % peers.length] : undefined

const none: ReadonlySet<string> = new Set()

const including = (set: ReadonlySet<string>, ids: ReadonlyArray<string>): ReadonlySet<string> =>
  ids.every((id) => set.has(id)) ? set : new Set([...set, ...ids])

const without = (set: ReadonlySet<string>, id: string): ReadonlySet<string> =>
  set.has(id) ? new Set([...set].filter((other) => other !== id)) : set
