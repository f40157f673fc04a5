/** What the trial needs of an engine. None of it uses Coterie. */
import type { TlsFiles } from "@coterie/tools-engines"

import type { Harm } from "./core/History.ts"
import type { Catalogue, FaultKind } from "./core/planSeed.ts"
import type { Server, Setup } from "./Server.ts"

/** At least three servers. */
export type Servers = readonly [Server, Server, Server, ...ReadonlyArray<Server>]

/** Where a fault strikes. */
export interface Target {
  readonly servers: Servers
  readonly leader: Server
  /** Each of two faults gets its own. */
  readonly follower: Server
  /** The members that an earlier fault has struck. */
  readonly hurt?: ReadonlyArray<Server>
  /** A certificate that no client trusts. */
  readonly untrusted: TlsFiles
}

/** Something that happens to clusters of an engine. */
export interface Fault extends FaultKind {
  readonly needsTls?: boolean
  readonly needsZones?: boolean
  /** The repair must also work after one of Coterie's commands has mended the fault. */
  readonly inject: (target: Target) => Promise<Harm & { readonly repair: () => unknown }>
}

/** How `check` reaches the cluster, where that is not the usual way. */
export interface Way {
  /** HOST:PORT, in place of a member's. */
  readonly address?: string
  /** The flags for the login, in place of the usual ones. */
  readonly login?: ReadonlyArray<string>
  /** A command that runs its arguments. */
  readonly within?: ReadonlyArray<string>
}

/** A state of a cluster that is only recorded. With a `harm`, the recording waits until `check` names it. */
export interface Scene extends Pick<Fault, "layout" | "name" | "needsTls"> {
  readonly arrange: (target: Target, folder: string) => Promise<Way & { readonly harm?: Harm }>
}

/** Writes the value to one part of the data through this server, and reads it back. Rejects if either fails. */
export type Access = (via: Server, value: string) => Promise<unknown>

/** An engine. */
export interface Engine extends Catalogue<Fault> {
  /** `backend.kind`. */
  readonly kind: string
  readonly schemes: readonly [plain: string, secure: string]
  /** Whether Coterie logs in, and whether also to a system account. */
  readonly login: "none" | "user" | "system"
  /** Whether the servers know their zones. Otherwise only an agent beside each server does. */
  readonly hasZones: boolean
  /** Whether Coterie calls a member by its address. */
  readonly isNamedByAddress?: boolean
  /** The arguments of a server. May write its configuration file. */
  readonly serverArguments: (server: Server, setup: Setup, all: ReadonlyArray<Server>) => ReadonlyArray<string>
  /** Forms the cluster and creates the data. It is tried again until it resolves. */
  readonly prepare: (servers: Servers) => Promise<unknown>
  /** Resolves if the cluster is whole by the engine's own account. It may take a step towards that, and is tried again. */
  readonly settle: (servers: Servers) => Promise<unknown>
  /** The leader, and the others. The first fault takes the first follower, and the second fault the last. */
  readonly roles: (servers: Servers) => Promise<{ leader: Server; followers: ReadonlyArray<Server> }>
  /** The servers that a proxy for clients stands in front of. Default: all. */
  readonly proxied?: (servers: Servers) => ReadonlyArray<Server>
  /** What `--record` saves besides the faults and the usual healthy setups. */
  readonly scenes?: ReadonlyArray<Scene>
  readonly data: ReadonlyArray<Access>
  /** What the engine's own tools complain of. They get every member's address; `entry` is a healthy member. */
  readonly complaints: (servers: Servers, entry: Server) => Promise<ReadonlyArray<string>>
}

/** The time that the client gives one request. */
export const requestMillis = 2000
