/** The members of an engine, each with the addresses that its agent needs. */
import { isLoopback, isWildcard } from "@coterie/membership/hostPort"
import { Effect } from "effect"

import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { hostOf } from "../../../core/hostOf.ts"
import { fewOf } from "../../../core/listed.ts"
import type { Contact } from "../contact/Contact.ts"
import { openValkey } from "../contact/openValkey.ts"
import { findNodes, surveyNodes } from "../contact/surveyGroups.ts"
import type { Member } from "../core/agentPlaces.ts"
import { urlOf } from "../core/target.ts"

/** The host without the brackets of an IPv6 address. */
export const bare = (host: string): string => host.replace(/^\[|\]$/g, "")

/** Whether the host means "this machine". */
export const isLocal = (host: string): boolean => isLoopback(bare(host)) || isWildcard(bare(host))

/** Fails if the address of a member is unknown: agents whose lists differ cannot elect a leader safely. */
export const findMembers = Effect.fnUntraced(function* (contact: Contact) {
  const finders = { valkey: valkeyMembers, nats: natsMembers, rqlite: raftMembers, etcd: raftMembers }
  const { members, missing, obstacle } = yield* finders[contact.kind](contact)
  if (missing.length > 0)
    return yield* new CliFailure({
      code: exitCode.unreachable,
      detail: `the address of ${fewOf(missing)} is unknown, so no file was written; run init again when every member is running and can be reached`
    })
  const local = members.filter(({ host }) => isLocal(host))
  if (local.length > 0 && local.length < members.length)
    return yield* new CliFailure({
      code: exitCode.refused,
      detail: `${fewOf(local.map(({ name }) => name))} has only an address that other machines cannot reach, so no file was written; have the engine advertise another one`
    })
  return { members, obstacle }
})

interface Found {
  readonly members: ReadonlyArray<Member>
  readonly missing: ReadonlyArray<string>
  /** Why the agents could not act yet. */
  readonly obstacle?: string | undefined
}

const memberAt = (name: string, url: string, address = url): Member => {
  const host = hostOf(address) ?? ""
  return { name, url, host: isWildcard(bare(host)) ? "127.0.0.1" : host }
}

/** The members reach each other at their replication addresses, so their agents can too. */
const raftMembers = Effect.fnUntraced(function* (contact: Contact) {
  const { status, urls } = yield* findNodes(contact)
  const replicas = [...(status?.voters ?? []), ...(status?.nonVoters ?? [])]
  const found: Found = {
    members: replicas.map(({ address, id }) => memberAt(id, urls.get(id) ?? "", address)),
    missing: replicas.map(({ id }) => id).filter((id) => !urls.has(id))
  }
  return found
})

/** A server that is down shows only in the groups of the others. */
const natsMembers = Effect.fnUntraced(function* (contact: Contact) {
  const nodes = yield* surveyNodes(contact)
  const members = nodes.map(({ name, url }) => memberAt(name, url))
  const replicas = new Set(
    nodes.flatMap(({ groups }) => groups.flatMap(({ voters }) => voters.map(({ id }) => id)))
  )
  const isMute = nodes.every((node) => node.problem !== undefined)
  const found: Found = {
    members,
    missing: isMute
      ? ["the servers that JetStream is waiting for"]
      : [...replicas].filter((id) => !members.some(({ name }) => name === id))
  }
  return found
})

const valkeyMembers = Effect.fnUntraced(function* (contact: Contact) {
  const { cluster, shards } = yield* openValkey(contact)
  const addresses = shards
    .flatMap(({ servers = [], slots }) => servers.filter(({ isOnline }) => isOnline || slots > 0))
    .map(({ address }) => address)
    // The cluster lists a node id that was reset without a port.
    .filter((address) => /:[1-9]\d*$/.test(address))
    .toSorted()
  const found: Found = {
    members: [...new Set(addresses)].map((address) =>
      memberAt(address, urlOf("valkey", contact.isSecure, address))
    ),
    missing: [],
    obstacle: yield* cluster.obstacle
  }
  return found
})
