/** JetStream's API does not answer, or not for everything. */
import { type Detection, rule, type Rule } from "@coterie/election/rules"

import type { ListFailure } from "../../NatsSurvey.ts"
import {
  hasUncertainVoters,
  hasUnreportedConsumers,
  holdersOf,
  isDurable,
  metaSizeOf,
  nameOf,
  unreported
} from "../assets.ts"
import type { NatsFacts } from "../facts.ts"
import { unnamedContacts } from "../servers.ts"
import { namesOf, subjectOf } from "../words.ts"
import { merged, perStream } from "./perStream.ts"

/** Why the streams were not listed. A meta group that is known to lack its leader has a finding of its own. */
const listFailureOf = (facts: NatsFacts): ListFailure["failure"] | undefined => {
  const { meta, streams } = facts
  const isLeaderless = meta !== undefined && meta.leader === undefined && !hasUncertainVoters(facts, meta)
  return "failure" in streams && !isLeaderless ? streams.failure : undefined
}

const deadAddresses = (facts: NatsFacts): ReadonlyArray<string> =>
  [...facts.deadRoutes, ...unnamedContacts(facts, facts.members)].map(({ address }) => address)

const noMetaLeader = rule({
  code: "nats.noMetaLeader",
  level: "outage",
  detect: (facts: NatsFacts) => (listFailureOf(facts) === "noMetaLeader" ? [{ members: [] }] : []),
  summary: (_, facts) => {
    const running = facts.members.flatMap(({ name, silence }) => (silence === undefined ? [name] : []))
    const size = metaSizeOf(facts)
    return `there is no meta leader at ${namesOf(running)}${size > running.length ? `; the meta group expects ${size} servers` : ""}`
  },
  remedy: (_, facts) =>
    deadAddresses(facts).length > 0
      ? `nothing answers at ${namesOf(deadAddresses(facts))}: start or check the servers there, or correct these addresses`
      : "an election needs a majority of all servers that were never removed: start those that are missing; if they run, check at their address, and compare the cluster blocks",
  page: {
    meaning:
      "The meta group has no leader, so no stream or consumer can be listed, created or changed. Streams that still have a leader go on taking messages.",
    seen: "JetStream answers the list of streams with error 10008.",
    remedy:
      "An election needs a majority of all servers that were never removed. Start those that are missing. If they run, run `check` at their addresses, and compare their `cluster` blocks."
  }
})

const noJetStream = rule({
  code: "nats.noJetStream",
  level: "outage",
  detect: (facts: NatsFacts): ReadonlyArray<Detection & { readonly dead?: ReadonlyArray<string> }> => {
    if (!facts.isCore) return listFailureOf(facts) === "noJetStream" ? [{ members: [] }] : []
    // If no route port answers, they are only hidden from here.
    const dead = facts.routePorts.length === 0 ? [] : facts.deadRoutes.map(({ address }) => address)
    return [dead.length === 0 ? { members: [], level: "note" } : { members: [], level: "problem", dead }]
  },
  summary: ({ dead }, { isCore, streams }) => {
    if (dead !== undefined) return `nothing answers at the route ${namesOf(dead)}, and no running server has JetStream`
    return isCore
      ? "no server runs JetStream, so there are no streams to check"
      : `JetStream does not serve this account${"detail" in streams ? ` (${streams.detail})` : ""}`
  },
  remedy: ({ dead }) => dead && "start the server there, or remove the route from cluster.routes",
  page: {
    meaning:
      "The servers run JetStream, but not for the account that Coterie logs in to. If no server is set up for JetStream, this is only a note. Such a cluster keeps no list of its members, so a dead server shows only as a configured route at which nothing answers, and that is a problem.",
    seen: "JetStream answers with error 10039 or 10076, or no server answers its API. The greetings show which servers run JetStream. Only the system account shows the configured routes.",
    remedy:
      "Log in as a user of the account that has the streams, or enable JetStream for this account. If the cluster should have JetStream, check each server's log and its `jetstream` block."
  }
})

const withUnlistedConsumers = ({ consumers }: NatsFacts, failure: ListFailure["failure"]) =>
  [...consumers].flatMap(([stream, listing]) => ("failure" in listing && listing.failure === failure ? [stream] : []))

const unlisted = (
  facts: NatsFacts
): ReadonlyArray<Detection & { readonly subject: "consumers" | "streams" | "time" }> => {
  const { assets, members, meta } = facts
  // A stream without a leader is reported as an outage of its own.
  // An unreachable server explains nothing: only the list shows what it held alone.
  const isWaiting = meta !== undefined && assets.some(({ leader }) => leader === undefined)
  if (listFailureOf(facts) === "noAnswer" && !isWaiting) return [{ members: [], subject: "streams" }]
  if (withUnlistedConsumers(facts, "noAnswer").length > 0) return [{ members: [], subject: "consumers" }]
  return withUnlistedConsumers(facts, "noTime").length > 0
    ? [{ members: members.map(({ name }) => name), subject: "time", level: "note", impairs: "view" }]
    : []
}

const noList = rule({
  code: "nats.noList",
  level: "outage",
  detect: unlisted,
  summary: ({ subject }, facts) =>
    ({
      streams: "JetStream does not list the streams in time",
      consumers: `${subjectOf("stream", withUnlistedConsumers(facts, "noAnswer"))} not listing consumers in time`,
      time: "there was no time to list the consumers of all streams"
    })[subject],
  remedy: ({ subject }, { meta }) =>
    ({
      streams:
        meta?.leader === undefined
          ? "check that a majority of the servers run and reach each other, and that none hangs"
          : `the meta leader ${meta.leader} collects that list from the streams' leaders, so check its load, and its routes to them`,
      consumers: "JetStream waits for every consumer's leader, so check that the consumers' servers run",
      time: "give Coterie the system account, which shows them all at once"
    })[subject],
  page: {
    meaning:
      "JetStream does not list the streams, or a stream's consumers, in time. If Coterie only ran out of time for the consumers of many streams, this is a note that leaves a cluster's verdict open: `check` ends with exit code 3, an agent's status is degraded, and no server may stop.",
    seen: "`$JS.API.STREAM.LIST` or `$JS.API.CONSUMER.LIST` times out.",
    remedy:
      "The meta leader collects each list from the leaders of the streams or consumers. Check that those servers run and reach it, and check its load. With the system account, Coterie sees all consumers at once."
  }
})

/** The list of streams, and each list of consumers that JetStream gave, with full names. */
const listingsOf = ({ consumers, streams }: NatsFacts) => [
  ...("found" in streams
    ? [{ ...streams, kind: "stream", prefix: "", found: streams.found.map(({ config }) => config.name) }]
    : []),
  ...[...consumers].flatMap(([stream, listing]) =>
    "found" in listing
      ? [
          {
            ...listing,
            kind: "consumer",
            prefix: `${stream}/`,
            found: listing.found.filter(isDurable).map(nameOf)
          }
        ]
      : []
  )
]

interface Unanswered extends Detection {
  readonly kind?: string
  readonly names: ReadonlyArray<string>
  /** The servers that may hold them. */
  readonly absent: ReadonlyArray<string>
}

const unresponsiveAssets = (facts: NatsFacts): ReadonlyArray<Unanswered> => {
  const apart = new Set([...facts.turnedOff, ...unreported(facts)])
  const absent = facts.members.flatMap(({ isOutOfReach, name, silence }) =>
    (silence !== undefined && isOutOfReach !== true) || apart.has(name) ? [name] : []
  )
  // A server that runs is not to blame.
  const members = absent.filter((name) => !apart.has(name))
  const known = new Set(facts.assets.map(({ kind, name }) => `${kind} ${name}`))
  return merged(
    listingsOf(facts).flatMap(({ found, kind, prefix, silent }) =>
      // One that is listed without any server is no asset either.
      [...new Set([...silent, ...found])]
        .filter((name) => !known.has(`${kind} ${prefix}${name}`))
        .map((name) => [prefix + name, { kind, members, absent }] as const)
    )
  )
}

/** Where a stream's consumers could not be listed, only their count shows that some are missing. */
const unreportedConsumers = (facts: NatsFacts): ReadonlyArray<Unanswered> => {
  const { consumers, members, streams } = facts
  const gone = members.flatMap(({ isReachedByPeers, name }) => (isReachedByPeers === false ? [name] : []))
  if (gone.length === 0 || !("found" in streams)) return []
  const listed = new Map(streams.found.map((stream) => [stream.config.name, stream]))
  return perStream(facts, (asset) => {
    const absent = holdersOf(asset).filter((name) => gone.includes(name))
    const stream = listed.get(asset.name)
    const reports = asset.replicas?.map(({ held }) => held)
    return (
      stream !== undefined &&
      reports !== undefined &&
      absent.length > 0 &&
      !consumers.has(asset.name) &&
      hasUnreportedConsumers(stream, reports) && { level: "problem" as const, absent }
    )
  })
}

const noAnswer = rule({
  code: "nats.noAnswer",
  level: "outage",
  isWaivable: true,
  detect: (facts: NatsFacts) => [...unresponsiveAssets(facts), ...unreportedConsumers(facts)],
  summary: ({ kind, names }) =>
    kind === undefined
      ? `${subjectOf("stream", names)} missing consumers that no answering server holds`
      : `${subjectOf(kind, names)} not answering`,
  remedy: ({ absent, kind }) => {
    if (kind === undefined) return `bring back ${namesOf(absent)}; only if that is impossible, recreate these consumers`
    return absent.length > 0
      ? `bring back ${namesOf(absent)}, which may hold the only copies`
      : "start any server that is missing, and keep its data; if all run, their logs say why"
  },
  page: {
    meaning:
      "No server answers for a stream or a durable consumer. Usually its only replica is on a server that is down.",
    seen: "JetStream lists it as `missing`, or without a server. Where a stream's consumers cannot be listed, the stream counts more consumers than the servers report.",
    remedy:
      "Bring the missing servers back with their data. Only if that is impossible, recreate it or restore a backup."
  }
})

const unsupported = rule({
  code: "nats.unsupported",
  level: "outage",
  isWaivable: true,
  detect: (facts: NatsFacts) =>
    merged(
      listingsOf(facts).flatMap(({ kind, prefix, unsupported }) =>
        Object.entries(unsupported).map(([name, reason]) => [prefix + name, { kind, reason }] as const)
      )
    ),
  summary: ({ kind, names, reason }) => `${subjectOf(kind, names)} offline (${reason})`,
  remedy: "upgrade the servers again",
  page: {
    meaning: "After a downgrade, a server cannot run a stream or consumer that uses a newer feature.",
    seen: "JetStream lists it as `offline`.",
    remedy: "Upgrade the servers again."
  }
})

/** JetStream drops all waiting API requests once 10,000 wait. */
const pendingMax = 5000

const apiBacklog = rule({
  code: "nats.apiBacklog",
  level: "problem",
  detect: ({ system }: NatsFacts) =>
    (system?.jetStream ?? [])
      .filter(({ data }) => (data.meta_cluster?.pending ?? 0) > pendingMax)
      .map(({ server }) => ({ members: [server.name] })),
  summary: ({ members }) =>
    `over ${pendingMax} API requests wait at ${namesOf(members)}, which drops them all at its limit`,
  remedy: "find the clients that create or look up streams and consumers so often",
  page: {
    meaning:
      "More than 5,000 requests to JetStream's API are waiting at a server. By default it drops them all at 10,000.",
    seen: "The server reports them in `JSZ`, which needs the system account.",
    remedy: "Find the clients that create or look up streams and consumers so often."
  }
})

export const apiRules: ReadonlyArray<Rule<NatsFacts>> = [
  noMetaLeader,
  noJetStream,
  noList,
  noAnswer,
  unsupported,
  apiBacklog
]
