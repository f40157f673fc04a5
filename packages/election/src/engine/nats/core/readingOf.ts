/** Turns what the servers answered into a reading. */
import type {
  EngineMember,
  EngineReading,
  ReplicaCopy,
  ReplicaGroup,
  Unchecked
} from "../../../EngineReading.ts"
import { type Asset, assetsOf, hasUncertainVoters, holdersOf, isHeard } from "./assets.ts"
import { clusterFindings, withoutJetStream } from "./clusterFindings.ts"
import { consumerFindings, isResting } from "./consumerFindings.ts"
import { differingCopies } from "./differingCopies.ts"
import { errorsOf, isAbout } from "./healthFindings.ts"
import { limitFindings } from "./limitFindings.ts"
import { inTouch, isolation, linkFindings } from "./linkFindings.ts"
import type { Look } from "./Look.ts"
import { fits } from "./placement.ts"
import { membersOf, unnamedContacts } from "./servers.ts"
import { isIdle, streamFindings } from "./streamFindings.ts"

/** Under writes, JetStream's `current` flickers: a replica is often a few entries behind. */
const lagMax = 100

/** The reading of a NATS cluster. A `later` survey tells whether a fault that may pass has lasted. */
export const readingOf = (survey: Look, later?: Look): EngineReading => {
  const assets = assetsOf(survey)
  const members = membersOf(survey, assets)
  const off = withoutJetStream(survey, members)
  const up = new Set(members.filter(isRunning).flatMap(({ name }) => (off.includes(name) ? [] : [name])))
  // A server that is out of file descriptors keeps its routes, but takes no client and cannot store a vote.
  const stuck = new Set(members.flatMap(({ name, silence }) => (silence?.cause === "timedOut" ? [name] : [])))
  const isClustered = survey.entry === undefined || survey.entry.cluster !== undefined
  const groups = [
    ...(isClustered && assets[0]?.kind !== "group" ? [assumedMeta(members, up)] : []),
    ...assets.map((asset) => groupOf(survey, asset, up, stuck))
  ]
  const isolated = isolation(survey, members, assets[0])
  // Without a meta leader, servers that all run are only a part of the voters.
  const isPartial = ({ copies, rule }: ReplicaGroup) =>
    rule === "vote" && "failure" in survey.streams && copies.every(({ state }) => state !== "down")
  const findings = [
    ...clusterFindings(survey, members, assets, later),
    ...limitFindings(survey, assets),
    ...linkFindings(survey),
    ...streamFindings(assets),
    ...differingCopies(assets, later === undefined ? undefined : assetsOf(later)),
    ...consumerFindings(assets)
  ]
  return {
    members,
    groups: groups.filter((group) =>
      isolated === undefined ? !isPartial(group) : group.leader !== undefined
    ),
    findings:
      isolated === undefined
        ? findings
        : [isolated, ...findings.filter(({ code }) => !ofIsolation.has(code))],
    unchecked: uncheckedOf(survey, members)
  }
}

/** What follows from being cut off. */
const ofIsolation = new Set(["nats.noMetaLeader", "nats.noList", "nats.noRoute"])

const metaRecovery =
  "bring them back under the same server_name; only a meta leader can remove servers that are gone for good, and from NATS 2.15 on, nats server cluster rescue lets the rest elect one; then remove the missing ones at once"

const lostRecovery =
  "bring those servers back with their store_dir and server_name; only if they are gone for good, run nats server cluster peer-remove for each, then create what they held anew, or restore it from a backup"

/** A server that refuses only us runs all the same. */
const isRunning = ({ isReachedByPeers, silence }: EngineMember): boolean =>
  silence === undefined ||
  isReachedByPeers === true ||
  silence.cause === "login" ||
  silence.cause === "certificate"

const groupOf = (
  survey: Look,
  asset: Asset,
  up: ReadonlySet<string>,
  stuck: ReadonlySet<string>
): ReplicaGroup => {
  const { kind, leader, name, peers } = asset
  const excused = kind === "group" ? excusedByRescue(survey, asset, up) : []
  const stateOf = (member: string): ReplicaCopy["state"] => {
    const peer = peers.find((one) => one.name === member)
    if (peer === undefined) return stuck.has(member) ? "unknown" : "current"
    if (!up.has(member)) return "down"
    // Without a leader, nobody knows how far a copy has come.
    if (leader === undefined) return peer.offline === true ? "cutOff" : "behind"
    if (!isHeard(peer)) return "cutOff"
    if (stuck.has(member)) return "unknown"
    const lag = peer.current === true ? 0 : (peer.lag ?? 0)
    return lag > lagMax || (lag > 0 && isStalled(survey, asset, member)) ? "behind" : "current"
  }
  return {
    kind,
    name,
    rule: hasUncertainVoters(survey, asset) ? "vote" : "quorum",
    leader,
    copies: holdersOf(asset).map((member) => ({
      member,
      canLead: !excused.includes(member),
      state: stateOf(member)
    })),
    recovery:
      kind === "group"
        ? metaRecovery
        : holdersOf(asset).some((one) => up.has(one))
          ? undefined
          : lostRecovery,
    candidates: candidatesOf(survey, asset, up)
  }
}

/** A rescue lowers the meta group's quorum. Without these servers, which are down, a majority is that quorum. */
const excusedByRescue = ({ system }: Look, meta: Asset, up: ReadonlySet<string>): ReadonlyArray<string> => {
  const leading = system?.jetStream.find(({ server }) => server.name === meta.leader)
  const quorum = leading?.data.meta_cluster?.quorum_needed ?? Infinity
  const voters = holdersOf(meta)
  return voters.filter((name) => !up.has(name)).slice(0, Math.max(0, voters.length - (2 * quorum - 1)))
}

/** Whether a small lag is more than writes in flight: there are none, or the server's own health check says so. */
const isStalled = (survey: Look, asset: Asset, member: string): boolean => {
  const isQuiet = asset.consumer === undefined ? isIdle(asset) : isResting(asset.consumer)
  return isQuiet || errorsOf(survey, member).some((error) => isAbout(asset, error))
}

const candidatesOf = (
  { system }: Look,
  asset: Asset,
  up: ReadonlySet<string>
): ReadonlyArray<string> | undefined => {
  if (asset.stream === undefined) return undefined
  const wanted = asset.stream.config.placement?.tags ?? []
  const holder = asset.copies?.[0]?.server
  if (system === undefined || holder === undefined) return wanted.length === 0 ? [...up] : undefined
  const fitting = system.jetStream.filter(({ server }) => up.has(server.name) && fits(server, holder, wanted))
  return [...new Set([...holdersOf(asset), ...fitting.map(({ server }) => server.name)])]
}

/** An ordinary account cannot see the meta group, but every server with JetStream votes in it. */
const assumedMeta = (members: ReadonlyArray<EngineMember>, up: ReadonlySet<string>): ReplicaGroup => ({
  kind: "group",
  name: "meta",
  rule: "vote",
  recovery: metaRecovery,
  copies: members.map(({ name }) => ({
    member: name,
    canLead: true,
    state: up.has(name) ? "current" : "down"
  }))
})

/** With two servers, a dead route ends the quorum, which shows by itself. */
const hasUncheckedRoutes = ({ heardBy }: Look, members: ReadonlyArray<EngineMember>): boolean => {
  const running = members.filter(isRunning).length
  return running > 2 && ((heardBy?.size ?? 0) < running || inTouch({ heardBy }).length < running - 1)
}

const uncheckedOf = (survey: Look, members: ReadonlyArray<EngineMember>): ReadonlyArray<Unchecked> => {
  const { consumers, entry, limits, streams, system } = survey
  if (entry === undefined) return []
  const unreached = unnamedContacts(survey, members).map(({ address }) => address)
  const isListed = "found" in streams
  const candidates = [
    system === undefined && {
      what: `the servers' storage, health, zones and leaf node connections, streams that they could not load, other accounts, and ${isListed ? "dead servers that hold none of this account's streams" : "which servers are missing"}`,
      needs: "the system account, with $SYS.REQ.SERVER.PING.{JSZ,VARZ,HEALTHZ}"
    },
    !isListed && {
      what: system === undefined ? "the streams" : "streams whose servers are all down or cut off",
      needs: streams.failure === "forbidden" ? "$JS.API.{STREAM,CONSUMER}.LIST" : "an answer from JetStream"
    },
    [...consumers.values()].some((listing) => "failure" in listing && listing.failure === "forbidden") && {
      what: "the consumers",
      needs: "$JS.API.CONSUMER.LIST.*"
    },
    isListed && limits === undefined && { what: "the account's limits", needs: "$JS.API.INFO" },
    hasUncheckedRoutes(survey, members) && {
      what: "whether every route still carries messages, which each server must confirm at its client address",
      needs: "$SYS.REQ.ACCOUNT.PING.STATZ"
    },
    entry.cluster === undefined && {
      what: `whether ${entry.server_name}, which has no cluster block, is missing from a cluster`,
      needs: "a check at one of that cluster's servers"
    },
    unreached.length > 0 && {
      what: `whether clients can connect at ${unreached.join(", ")}`,
      needs: "a network from which these advertised addresses answer"
    },
    {
      what: "whether each server's store_dir still exists: a server that has lost it looks healthy, but cannot vote",
      needs: "a look at each server's disk or log"
    },
    {
      what: "whether the stored messages are undamaged and complete, and messages and consumers equal in all copies",
      needs: "reading every message from each copy"
    },
    {
      what: "whether your own requests succeed: their logins, rights, subjects and sizes, consumers' deliveries, and placing or scaling a stream",
      needs: "their own errors"
    },
    {
      what: "free disk space and memory, slow requests, repeated elections and drifting clocks",
      needs: "monitoring over time"
    }
  ]
  return candidates.filter((candidate) => candidate !== false)
}
