/** What a reading of NATS does not show. */
import type { EngineReading, Unchecked } from "@coterie/election"

import type { NatsFacts } from "./facts.ts"
import { errorsIn, isAboutOff, isAboutProgress } from "./healthErrors.ts"
import { reportBy } from "./ownReports.ts"
import { inTouch } from "./routes.ts"
import { unhealthy } from "./rules/health.ts"
import { isRunning, servingIn, unnamedContacts } from "./servers.ts"
import { namesOf } from "./words.ts"

const limit = (one: Unchecked): Unchecked => ({ ...one, isLimit: true })

const neverCheckedInStores: ReadonlyArray<Unchecked> = [
  {
    what: "whether each server's store_dir still exists: a server that has lost it looks healthy, but cannot vote",
    needs: "access to each server's disk or log"
  },
  {
    what: "whether the stored messages are undamaged and complete, and messages and consumers equal on all replicas",
    needs: "reading every message from each replica"
  }
].map(limit)

const neverChecked: ReadonlyArray<Unchecked> = [
  {
    what: "whether the servers have the same users, encryption key and route credentials, which NATS does not report",
    needs: "a comparison of their configuration files"
  },
  {
    what: "whether your own requests succeed: their credentials, ACLs, subjects and sizes, consumers' deliveries, and placing or scaling a stream",
    needs: "their own errors"
  },
  {
    what: "free disk space and memory, slow requests, repeated elections and drifting clocks",
    needs: "monitoring over time"
  }
].map(limit)

type Judged = Pick<EngineReading, "findings" | "groups">

/** What this poll failed to read, and then what no poll reads. */
export const uncheckedOf = (facts: NatsFacts, judged: Judged): ReadonlyArray<Unchecked> =>
  facts.entry === undefined
    ? []
    : [
        ...ofSystem(facts),
        ...ofHealth(facts, judged),
        ...(facts.isCore ? [] : ofAccount(facts)),
        ...ofNetwork(facts),
        ...(facts.isCore ? [] : neverCheckedInStores),
        ...neverChecked
      ].filter((one) => one !== false)

type Candidates = ReadonlyArray<Unchecked | false>

/**
 * A permission is named only if the request was denied. Recordings of earlier releases don't say, and a denial is the
 * usual cause.
 */
const needsOf = (denied: NatsFacts["denied"], kind: string, subject: string): string =>
  denied?.includes(kind) === false ? `a response to ${subject} in time` : subject

const ofSystem = (facts: NatsFacts): Candidates => {
  const { system } = facts
  return system === undefined
    ? [withoutReports(facts)]
    : [
        system.servers.length === 0 && {
          what: "the servers' settings, connections and certificates",
          needs: needsOf(facts.denied, "VARZ", "$SYS.REQ.SERVER.PING.VARZ")
        }
      ]
}

/** NATS gives this account JetStream only on a server that has no other account but the system account. */
const globalAccount = "$G"

/**
 * Another account may have a stream that a stop destroys. An operator who gives the system account also counts on its
 * other checks.
 */
const withoutReports = ({ account, denied, entry, hasSystemLogin, isCore, members, streams }: NatsFacts): Unchecked => {
  const isOnlyAccount = account === globalAccount && !("failure" in streams && streams.failure === "noJetStream")
  const what = isCore
    ? `the servers' health and settings${entry?.cluster === undefined ? "" : ", and which servers are missing"}`
    : `the servers' storage, health and settings, ${isOnlyAccount ? "" : "other accounts, "}and ${"found" in streams ? "dead servers without this account's streams" : "which servers are missing"}`
  const subjects = "$SYS.REQ.SERVER.PING.{JSZ,VARZ,HEALTHZ}"
  const blocking = isCore ? {} : { blocks: { stop: members.map(({ name }) => name) } }
  if (hasSystemLogin !== true)
    return { what, needs: `the system account, with ${subjects}`, ...(!isOnlyAccount && blocking) }
  const needs =
    denied?.includes("JSZ") === true
      ? `valid credentials for the system account, with ${subjects}`
      : "a response to $SYS.REQ.SERVER.PING.JSZ, which only users of the system account get"
  return { what, needs, ...blocking }
}

/**
 * A replica that looks current may be unable to serve, and only its server's health check shows that. So no other
 * server may stop.
 */
const ofHealth = (facts: NatsFacts, { findings, groups }: Judged): Candidates => {
  const { isCore, later, members, meta, system } = facts
  const healthOf = (name: string) =>
    [...(later?.system?.health ?? []), ...(system?.health ?? [])].find(({ server }) => server.name === name)
  const blocking = (unread: ReadonlyArray<string>) => {
    const stop = members.map(({ name }) => name).filter((name) => unread.some((other) => other !== name))
    return isCore ? undefined : { stop, handover: unread }
  }
  const reporting = (system?.jetStream ?? []).map(({ server }) => server.name)
  const unread = reporting.filter((name) => healthOf(name) === undefined)
  const isExplained = (name: string) =>
    (meta !== undefined && meta.leader === undefined) ||
    findings.some((one) => one.code === unhealthy.code && one.level !== "note" && one.members.includes(name)) ||
    groups.some(({ copies }) => copies.some(({ member, state }) => member === name && state !== "current"))
  return [
    unread.length > 0 && {
      what: unread.length < reporting.length ? `the health of ${namesOf(unread)}` : "the servers' own health checks",
      needs: needsOf(unread.length < reporting.length ? [] : facts.denied, "HEALTHZ", "$SYS.REQ.SERVER.PING.HEALTHZ"),
      blocks: blocking(unread)
    },
    ...reporting.map((name) => {
      const error = errorsIn(healthOf(name)).find((one) => !isAboutProgress(one) && !isAboutOff(one))
      return (
        error !== undefined &&
        !isExplained(name) && {
          what: `whether the replicas on ${name} are available`,
          needs: `a health check without the error "${error}"`,
          blocks: blocking([name])
        }
      )
    })
  ]
}

const ofAccount = ({ consumers, denied, limits, members, streams, system }: NatsFacts): Candidates => {
  // Without the servers' reports, only the listings show what a stop would end.
  const blocking = system === undefined && { blocks: { stop: members.map(({ name }) => name) } }
  const failures = [...consumers.values()].flatMap((listing) => ("failure" in listing ? listing.failure : []))
  return [
    "failure" in streams && {
      what: system === undefined ? "the streams" : "streams whose servers are all down or cut off",
      needs: streams.failure === "forbidden" ? "$JS.API.{STREAM,CONSUMER}.LIST" : "a response from JetStream",
      ...blocking
    },
    failures.includes("forbidden") && {
      what: "the consumers",
      needs: "$JS.API.CONSUMER.LIST.*",
      ...blocking
    },
    "found" in streams &&
      limits === undefined && { what: "the account's limits", needs: needsOf(denied, "INFO", "$JS.API.INFO") }
  ]
}

const isInOtherCluster = ({ contacts, entry, system }: NatsFacts, name: string): boolean => {
  const known =
    reportBy(system?.jetStream, name)?.server ?? contacts.find(({ info }) => info?.server_name === name)?.info
  return known !== undefined && known.cluster !== entry?.cluster
}

const ofNetwork = (facts: NatsFacts): Candidates => {
  const { contacts, entry, heardBy, members, unreadRoutes } = facts
  const isForwarded = members.some(({ isOutOfReach }) => isOutOfReach === true)
  const unreached = isForwarded ? [] : unnamedContacts(facts, members).map(({ address }) => address)
  const far = members.filter(({ name }) => isInOtherCluster(facts, name)).filter(isRunning)
  const running = members.filter(isRunning).length - far.length
  const reached = new Set(servingIn(contacts, entry?.cluster).map(({ info }) => info.server_id))
  return [
    // With two servers, a dead route ends the quorum, which shows by itself.
    running > 2 &&
      ((heardBy?.size ?? 0) < running || inTouch(facts).length < running - 1) && {
        what: "whether every route still carries messages",
        needs:
          reached.size < running
            ? "each server's address, and a connection to it"
            : needsOf(facts.denied, "STATZ", "$SYS.REQ.ACCOUNT.PING.STATZ"),
        isOfFailOver: true,
        // After a reload, servers miss the roll call whatever the permissions.
        ...(heardBy?.size === running && { isLimit: true })
      },
    far.length > 0 && {
      what: "whether the gateways, and the routes of the other clusters, still carry messages",
      needs: "a check at a server of each cluster, and a message between them",
      isOfFailOver: true,
      isLimit: true
    },
    unreadRoutes.length > 0 && {
      what: `the routes' certificates at ${namesOf(unreadRoutes)}`,
      needs: "a connection to these ports"
    },
    entry !== undefined &&
      entry.cluster === undefined && {
        what: `whether ${entry.server_name}, which has no cluster block, is missing from a cluster`,
        needs: "a check at one of that cluster's servers",
        isLimit: true
      },
    unreached.length > 0 && {
      what: `whether clients can connect at ${namesOf(unreached)}`,
      needs: "a running server at each address, and a route to it"
    }
  ]
}
