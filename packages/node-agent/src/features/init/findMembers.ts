/** The members of an engine, each with the addresses that its agent needs. */
import { fewOf } from "@coterie/election/rules"
import { isLoopback, isWildcard } from "@coterie/membership/internal/hostPort"
import { Duration, Effect } from "effect"

import { CliFailure, exitCode, refusedError } from "../../cli/exit.ts"
import { hostOf } from "../../core/hostOf.ts"
import { type Contact, explainProblem, inTime } from "../../direct/contact/Contact.ts"
import { urlOf } from "../../direct/contact/core/target.ts"
import type { NodeSurvey } from "../../direct/survey/NodeSurvey.ts"
import { surveyNodes } from "../../direct/survey/surveyGroups.ts"
import type { EngineNodes, EngineProblem, EngineSession } from "../../engines/EngineSession.ts"
import type { Member } from "./core/agentPlaces.ts"

/** The host without the brackets of an IPv6 address. */
export const bare = (host: string): string => host.replace(/^\[|\]$/g, "")

/** Whether the host means "this machine". */
export const isLocal = (host: string): boolean => isLoopback(bare(host)) || isWildcard(bare(host))

/** Fails if the address of a member is unknown: agents whose lists differ cannot elect a leader safely. */
export const findMembers = Effect.fnUntraced(function* (contact: Contact, session: EngineSession) {
  const { members, missing, notes } =
    session.groups === undefined
      ? yield* membersWithoutGroups(contact, session)
      : membersOfGroups(yield* surveyNodes(contact, session, session.groups))
  if (missing.length > 0)
    return yield* new CliFailure({
      code: exitCode.unreachable,
      detail: `the address of ${fewOf(missing)} is unknown, so no file was written; run init again when every member is running and can be reached`
    })
  const local = members.filter(({ host }) => isLocal(host))
  if (local.length > 0 && local.length < members.length)
    return yield* refusedError(
      `${fewOf(local.map(({ name }) => name))} has only an address that other machines cannot reach, so no file was written; have the engine advertise another one`
    )
  return { members, notes }
})

interface Found {
  readonly members: ReadonlyArray<Member>
  readonly missing: ReadonlyArray<string>
  readonly notes: ReadonlyArray<string>
}

const memberAt = (name: string, url: string, address = url): Member => {
  const host = hostOf(address) ?? ""
  return { name, url, host: isWildcard(bare(host)) ? "127.0.0.1" : host }
}

/**
 * The members reach each other at their replication addresses, so their agents can too. One that is down shows only in
 * the groups of the others.
 */
const membersOfGroups = ({
  nodes,
  notes
}: { readonly nodes: ReadonlyArray<NodeSurvey> } & Pick<Found, "notes">): Found => {
  const addresses = new Map(
    nodes
      .flatMap(({ groups }) => groups.flatMap(({ nonVoters, voters }) => [...voters, ...nonVoters]))
      .map(({ address, id }) => [id, address === "" ? undefined : address])
  )
  const isMute = nodes.every(({ groups, problem }) => problem !== undefined && groups.length === 0)
  return {
    members: nodes.map(({ name, url }) => memberAt(name, url, addresses.get(name))),
    missing: isMute
      ? ["the members that the engine is waiting for"]
      : [...addresses.keys()].filter((id) => !nodes.some(({ name }) => name === id)),
    notes
  }
}

const membersWithoutGroups = Effect.fnUntraced(function* (contact: Contact, { inspect, nodes }: EngineSession) {
  const ask = <A>(request: Effect.Effect<A, EngineProblem>) =>
    Effect.mapError(inTime(contact, request, Duration.infinity), (problem) => explainProblem(contact, problem))
  if (nodes !== undefined || inspect === undefined) {
    const found: EngineNodes = nodes === undefined ? { nodes: [] } : yield* ask(nodes)
    const members = found.nodes.map(({ name, url }) => memberAt(name, url))
    return {
      members,
      missing: members.length === 0 ? ["every member"] : [],
      notes: found.notes ?? []
    } satisfies Found
  }
  const { members } = yield* ask(inspect({ timeout: contact.timeout }))
  const urlAt = (address: string) =>
    address.includes("://") ? address : urlOf(contact.kind, contact.isSecure, address)
  return {
    members: members.flatMap(({ address, name }) => (address === undefined ? [] : [memberAt(name, urlAt(address))])),
    missing: members.filter(({ address }) => address === undefined).map(({ name }) => name),
    notes: []
  } satisfies Found
})
