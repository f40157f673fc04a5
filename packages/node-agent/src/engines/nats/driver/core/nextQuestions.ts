/** The follow-up requests of an inspection. A healthy cluster gets none, except for its routes' certificates in `check`. */
import type { EngineReading } from "@coterie/election"

import type { JetStreamAnswers, NatsPoll } from "../NatsSurvey.ts"
import { clientAddressBeside, configuredRoutes } from "./addresses.ts"
import { isCoreNats, missingServers } from "./servers.ts"

export interface SearchPlan {
  readonly routes: ReadonlyArray<string>
  readonly clients: ReadonlyArray<string>
  /** Nothing is missing, and every route has TLS. */
  readonly isForCertificates: boolean
}

/** The server that was asked may be the one that the others have lost. */
export const mayBeCutOff = ({ streams }: JetStreamAnswers): boolean =>
  "failure" in streams && (streams.failure === "noMetaLeader" || streams.failure === "noJetStream")

/** Why there is nothing to read. */
export const refusalOf = ({ contacts: [given], entry, remembered, streams, system }: NatsPoll) => {
  if (system === undefined && "failure" in streams && streams.failure === "forbidden")
    return { isOfLogin: true, detail: streams.detail }
  if (entry !== undefined || remembered.size > 0 || given?.silence === undefined) return undefined
  return { isOfLogin: given.silence.cause === "login", detail: given.silence.detail }
}

/** Undefined if no port needs to be tried. */
export const planSearch = (
  poll: NatsPoll,
  { findings, members }: EngineReading,
  readsCertificates: boolean
): SearchPlan | undefined => {
  const routes = configuredRoutes(poll)
  if (routes.length === 0 || members.some(({ isOutOfReach }) => isOutOfReach === true)) return undefined
  const lacksRoutes = findings.some(({ impairs }) => impairs === "link")
  // Without JetStream, only the configured routes tell how many servers there should be.
  const lacksServers = isCoreNats(poll)
    ? routes.length > members.length
    : missingServers(members).length > 0 || mayBeCutOff(poll)
  if (lacksServers || lacksRoutes) {
    const clients = routes
      .flatMap((route) => clientAddressBeside(poll, route) ?? [])
      .filter((one) => !poll.contacts.some(({ address }) => address === one))
    return { routes, clients, isForCertificates: false }
  }
  const hasTls = poll.system?.servers.every(({ data }) => data.cluster.tls_required === true) === true
  return hasTls && readsCertificates ? { routes, clients: [], isForCertificates: true } : undefined
}

/** A deletion or a new stream that is in progress looks like one of these faults. */
export const needsSecondPoll = ({ findings }: EngineReading): boolean =>
  findings.some(({ code, level }) => ["nats.copiesDiffer", "nats.unhealthy"].includes(code) && level === "note")
