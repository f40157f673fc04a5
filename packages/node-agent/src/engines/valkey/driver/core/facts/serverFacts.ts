/**
 * What is known about servers and who should follow whom. It holds for any Valkey or Redis, whether it runs in a
 * cluster or not.
 */
import type { MemberSilence } from "@coterie/election"

import type { ServerStatus } from "../../ClusterSurvey.ts"
import type { InfoField } from "../infoFields.ts"
import { readReplicaLinks, type ReplicaLink } from "../replicaLinks.ts"
import type { Client } from "../valkeyCommands.ts"

/** What a server said. */
export interface Answer extends ServerStatus {
  /** The replicas that are connected to it. */
  readonly links: ReadonlyArray<ReplicaLink>
}

export interface Server {
  readonly id: string
  /** What operators call it. */
  readonly name: string
  /** Where it answers, or else where clients are sent. */
  readonly address: string
  readonly answer: Answer | undefined
  /** Its answer at the earlier survey. */
  readonly earlier: Answer | undefined
  /** Why it gives no answer at its address. */
  readonly failure: MemberSilence | undefined
  /** The id of the server that it is set to follow; undefined for a primary. */
  readonly primaryId: string | undefined
  /** Where it has been told that this primary is now, as `ip:port`. */
  readonly primaryAddress: string | undefined
  /** Its `ip:port`, under which a primary lists it. */
  readonly ipAddress: string | undefined
  /** Whether keys are on their way to or from it, outside replication. */
  readonly isMovingKeys: boolean
}

export type Answering<S extends Server = Server> = S & { readonly answer: NonNullable<S["answer"]> }

/** A primary that serves clients, and the servers that should follow it. */
export interface Shard<S extends Server = Server> {
  readonly primary: S
  readonly replicas: ReadonlyArray<S>
}

/** What the rules about servers and replication see. */
export interface ServerFacts<S extends Server = Server> {
  /** Sorted by name, so that the same server is named each time. */
  readonly servers: ReadonlyArray<S>
  readonly answering: ReadonlyArray<Answering<S>>
  readonly shards: ReadonlyArray<Shard<S>>
  readonly client: Client
}

/** How long a state that is normal for a moment must last, in ms. The second survey comes later than this. */
export const moment = 1000

/** Adds what is parsed from the fields. */
export const withLinks = <Status extends ServerStatus>(status: Status): Status & Answer => ({
  ...status,
  links: readReplicaLinks(status.fields)
})

export const answers = <S extends Server>(server: S): server is Answering<S> => server.answer !== undefined

export const namesOf = (servers: ReadonlyArray<Server>): ReadonlyArray<string> => servers.map(({ name }) => name)

/** The shard that a server leads or should follow. */
export const shardOf = <Group extends Shard>(
  { shards }: { readonly shards: ReadonlyArray<Group> },
  server: Server
): Group | undefined => shards.find(({ primary, replicas }) => primary === server || replicas.includes(server))

/** Whether clients write to the server. */
export const isPrimary = ({ shards }: ServerFacts, server: Server): boolean =>
  shards.some(({ primary }) => primary === server)

/** A refusal of writes is an outage on a primary, and a problem on any other server. */
export const levelAt = (facts: ServerFacts, server: Server): "outage" | "problem" =>
  isPrimary(facts, server) ? "outage" : "problem"

/** A field of `INFO`. */
export const fieldOf = (answer: Answer | undefined, field: InfoField): string | undefined => answer?.fields[field]

/** A number of `INFO`; 0 if it is missing. */
export const countOf = (answer: Answer | undefined, field: InfoField): number => Number(fieldOf(answer, field) ?? 0)

/**
 * By how much a counter of `INFO` has risen since the earlier survey; 0 without one. Errors read like `count=3`,
 * commands like `failed_calls=3`.
 */
export const riseOf = ({ answer, earlier }: Server, field: InfoField): number => {
  const read = (one: Answer) => Number(fieldOf(one, field)?.replace(/^.*(count|failed_calls)=/, "") ?? 0)
  return answer === undefined || earlier === undefined ? 0 : read(answer) - read(earlier)
}

/**
 * Why a server that runs has answered with an error, other than an authentication error. `unreadable` has no known
 * cause, as with a server older than Redis 7.
 */
export const refusalOf = ({
  answer,
  failure
}: Server): "busy" | "maxClients" | "protectedMode" | "unreadable" | undefined => {
  if (answer !== undefined || failure === undefined) return undefined
  const { cause, detail } = failure
  if (detail.startsWith("BUSY")) return "busy"
  if (detail.includes("max number of clients")) return "maxClients"
  if (detail.startsWith("DENIED")) return "protectedMode"
  return cause === "unknown" && detail.startsWith("ERR ") ? "unreadable" : undefined
}

/**
 * A replica that loads a full sync counts as responding, and so does a server that says why it refuses us: rules judge
 * those.
 */
export const silenceOf = (server: Server): MemberSilence | undefined => {
  const { answer, failure } = server
  if (fieldOf(answer, "loading") === "1" && fieldOf(answer, "master_sync_in_progress") !== "1")
    return { cause: "loading", detail: "it is reading its data from disk" }
  return refusalOf(server) === undefined ? failure : undefined
}
