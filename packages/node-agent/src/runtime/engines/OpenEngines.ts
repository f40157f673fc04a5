/** The engines that `backend` or `backends` name. Each is opened once, and again when its credentials change. */
import { combineGroups, ConsensusGroups, GroupMembers } from "@coterie/election"
import { Context, Effect, Layer, Scope } from "effect"

import type { AgentFailed } from "../../AgentFailed.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { type EngineAt, enginesOf } from "../../config/sections/backendSchema.ts"
import { tlsKeys } from "../../config/sections/engineKeys.ts"
import type { EngineLogin } from "../../engines/credentials.ts"
import type { EngineKind, OpenOptions } from "../../engines/EngineKind.ts"
import type { Engines } from "../../engines/Engines.ts"
import type { EngineSession } from "../../engines/EngineSession.ts"
import type { MemberRemover } from "../../engines/MemberRemover.ts"
import { openSession } from "../../engines/openSession.ts"
import type { ClusterServices } from "../../peers/PeerNetwork.ts"
import { followLogin } from "./followLogin.ts"

/** One configured engine. */
export interface OpenEngine {
  /** Its `name` in `backends`, or else its kind. */
  readonly name: string
  readonly kind: string
  /** The prefix of its groups' ids. It is empty unless several engines have groups. */
  readonly prefix: string
  /** The session with the newest credentials. */
  readonly session: () => EngineSession
  /** Its section of the configuration, as that session uses it. */
  readonly login: () => EngineLogin
  /** Whether `members` gives a driver. Reading this opens nothing. */
  readonly canChangeMembers: boolean
  /** `members` and `remover` can change the members of a group, so they are opened only at their first use. */
  readonly members: Effect.Effect<GroupMembers["Service"] | undefined, AgentFailed>
  readonly remover: Effect.Effect<MemberRemover | undefined, AgentFailed>
  /**
   * Tells its drivers which groups this node has. From the first call on, the caller alone changes the members of this
   * engine's groups.
   */
  setLocalGroups(groups: LocalGroups): void
  /** Whether a feature has called `setLocalGroups`. */
  isHosted(): boolean
}

type LocalGroups = ReturnType<NonNullable<OpenOptions["localGroups"]>>

const noGroups: LocalGroups = []

/** The engines beside this agent. */
export class OpenEngines extends Context.Service<
  OpenEngines,
  {
    readonly all: ReadonlyArray<OpenEngine>
    /** The groups of all engines; undefined when none has any. */
    readonly groups: ConsensusGroups["Service"] | undefined
  }
>()("@coterie/node-agent/runtime/engines/OpenEngines") {}

/** Opens the engines until the scope closes. Fails with `AgentFailed`, which names the key to change. */
export const openEngines = Effect.fnUntraced(function* (config: RuntimeConfig, kinds: Engines["Service"]) {
  const opened = yield* Effect.forEach(enginesOf(config), (at) => openEngine(at, kinds[at.engine.kind] ?? { keys: {} }))
  const drivers = opened.flatMap(({ name, session }) => {
    const { groups } = session()
    return groups === undefined ? [] : [[name, delegatingDriver(() => session().groups ?? groups)] as const]
  })
  const isSeveral = drivers.length > 1
  const layers = drivers.map(([name, driver]) => [name, Layer.succeed(ConsensusGroups, driver)] as const)
  return {
    all: opened.map((engine) => Object.assign(engine, { prefix: isSeveral ? `${engine.name}/` : "" })),
    groups: isSeveral
      ? Context.get(yield* Layer.build(combineGroups(Object.fromEntries(layers))), ConsensusGroups)
      : drivers[0]?.[1]
  } satisfies OpenEngines["Service"]
})

type Driver = ConsensusGroups["Service"]

/**
 * Passes each call to the driver with the newest credentials. All those drivers are of one kind, so they have the same
 * optional members.
 */
const delegatingDriver = (current: () => Driver): Driver => {
  const { confirmed, engine, inspect, readable, readsAnyReplica, rttRows, statuses, stepDown } = current()
  const call = <A, E>(use: (driver: Driver) => Effect.Effect<A, E>) => Effect.suspend(() => use(current()))
  return {
    engine,
    readsAnyReplica,
    get capabilities() {
      return current().capabilities
    },
    list: call((driver) => driver.list),
    skipped: call((driver) => driver.skipped ?? Effect.succeed([])),
    status: (group) => call((driver) => driver.status(group)),
    statuses: statuses && call((driver) => driver.statuses ?? statuses),
    reachability: (group) => call((driver) => driver.reachability(group)),
    probe: (group, replica) => call((driver) => driver.probe(group, replica)),
    transferLeadership: (...order) => call((driver) => driver.transferLeadership(...order)),
    stepDown: stepDown && ((...order) => call((driver) => (driver.stepDown ?? stepDown)(...order))),
    rttRows: rttRows && ((group) => call((driver) => (driver.rttRows ?? rttRows)(group))),
    confirmed: confirmed && ((group) => call((driver) => (driver.confirmed ?? confirmed)(group))),
    readable: readable && ((group) => call((driver) => (driver.readable ?? readable)(group))),
    inspect: inspect && ((options) => call((driver) => (driver.inspect ?? inspect)(options))),
    engineOf: (group) => current().engineOf?.(group)
  }
}

const openEngine = Effect.fnUntraced(function* ({ engine, path }: EngineAt, kind: EngineKind) {
  const key = path.join(".")
  let hosted: LocalGroups | undefined
  const options = { localGroups: () => hosted ?? noGroups }
  // A custom engine may mean something else by `tls`, or be unable to open twice.
  const followsTls = kind.keys["tls"] === tlsKeys.tls && kind.reloadable?.includes("tls") === true
  const current = yield* followLogin({ engine, path }, followsTls, (login) => openParts(kind, login, key, options))
  return {
    name: engine.name ?? engine.kind,
    kind: engine.kind,
    session: () => current().driver.session,
    login: () => current().login,
    canChangeMembers: kind.members !== undefined,
    members: Effect.suspend(() => current().driver.members),
    remover: Effect.suspend(() => current().driver.remover),
    setLocalGroups: (groups: LocalGroups) => void (hosted = groups),
    isHosted: () => hosted !== undefined
  }
})

const openParts = Effect.fnUntraced(function* (kind: EngineKind, engine: object, key: string, options: OpenOptions) {
  const scope = yield* Effect.scope
  const services = yield* Effect.context<ClusterServices>()
  const onDemand = <A>(open: Effect.Effect<A, AgentFailed, ClusterServices | Scope.Scope>) =>
    Effect.cached(open.pipe(Scope.provide(scope), Effect.provideContext(services), Effect.uninterruptible))
  const session = yield* openSession(kind, engine, key, options)
  const members = Effect.suspend(() => {
    const driver = kind.members?.(engine, key, options)
    return driver === undefined ? Effect.undefined : Effect.map(Layer.build(driver), Context.get(GroupMembers))
  })
  return {
    session,
    members: yield* onDemand(members),
    remover: yield* onDemand<MemberRemover | undefined>(session.removal ?? Effect.undefined)
  }
})
