/**
 * Several engines as one `ConsensusGroups`. Each group's id starts with its engine's name, as in `jobs/stream/ORDERS`.
 *
 * A failing engine does not hide the others. While it cannot list its groups, its last known groups stay listed and
 * `<name>/*` stands for the rest. Calls to it fail at once, so that a hung engine delays no caller. They are tried
 * again after `rest`, or when a late list arrives.
 */
import { monotonicMillis } from "@coterie/membership"
import { Context, Duration, Effect, Fiber, Layer, Option, type Scope } from "effect"

import {
  ConsensusError,
  ConsensusGroups,
  type GroupStatus,
  TimedOut,
  UnknownGroup,
  Unsupported
} from "../ConsensusGroups.ts"
import { withStatuses } from "./withStatuses.ts"

type Groups = ConsensusGroups["Service"]
type Statuses = ReadonlyMap<string, GroupStatus | undefined>

const unread = (groups: ReadonlyArray<string>): Statuses => new Map(groups.map((group) => [group, undefined]))

/** How long an engine may take to list its groups, before that counts as a failure. */
const listTimeout = Duration.seconds(3)
/** How long calls to an engine that did not list its groups fail without being made. */
const rest = Duration.seconds(10)
/** Names that an error lists at most. */
const knownShown = 20

/** Placeholder for the groups of an engine that cannot list them. */
const unlisted = "*"

/**
 * Combines the engines under their names, which must stay the same across restarts. A name with a slash is a defect.
 * `capabilities` are those that all engines share; `engineOf` gives those of one group.
 */
export const combineGroups = <E, R>(
  engines: Readonly<Record<string, Layer.Layer<ConsensusGroups, E, R>>>
): Layer.Layer<ConsensusGroups, E, R> =>
  Layer.effect(
    ConsensusGroups,
    Effect.gen(function* () {
      const scope = yield* Effect.scope
      const named = new Map<string, Groups>()
      for (const [name, layer] of Object.entries(engines)) {
        if (name === "" || name.includes("/")) {
          return yield* Effect.die(new Error(`engine "${name}": expected a name without a slash`))
        }
        named.set(name, makeEngine(name, Context.get(yield* Layer.build(layer), ConsensusGroups), scope))
      }
      return combine(named)
    })
  )

const combine = (engines: ReadonlyMap<string, Groups>): Groups => {
  const all = [...engines.values()]
  const list = Effect.map(
    Effect.forEach(all, (engine) => engine.list, { concurrency: "unbounded" }),
    (lists) => lists.flat()
  )
  const engineOf = (group: string) => engines.get(group.slice(0, group.indexOf("/")))
  const on = <A>(
    operation: ConsensusError["operation"],
    group: string,
    call: (engine: Groups) => Effect.Effect<A, ConsensusError>
  ): Effect.Effect<A, ConsensusError> => {
    const engine = engineOf(group)
    return engine === undefined ? refuse(operation, group) : call(engine)
  }
  const refuse = (operation: ConsensusError["operation"], group: string) =>
    Effect.flatMap(list, (known) =>
      Effect.fail(
        new ConsensusError({
          operation,
          group,
          reason: new UnknownGroup({ known: known.slice(0, knownShown) })
        })
      )
    )
  const combined = ConsensusGroups.of({
    engine: [...new Set(all.map(({ engine }) => engine))].join("+"),
    get capabilities() {
      const each = all.map(({ capabilities }) => capabilities)
      const [first, ...others] = new Set(each.map(({ ownRtt }) => ownRtt))
      return {
        targeted: each.every(({ targeted }) => targeted),
        waits: each.every(({ waits }) => waits),
        ownRtt: others.length === 0 ? (first ?? "none") : ("none" as const),
        term: each.every(({ term }) => term)
      }
    },
    list,
    skipped: Effect.map(Effect.all(all.flatMap(({ skipped }) => skipped ?? [])), (lists) => lists.flat()),
    status: (group) => on("status", group, (engine) => engine.status(group)),
    reachability: (group) => on("reachability", group, (engine) => engine.reachability(group)),
    probe: (group, replica) => on("probe", group, (engine) => engine.probe(group, replica)),
    transferLeadership: (group, target, options) =>
      on("transfer", group, (engine) => engine.transferLeadership(group, target, options)),
    confirmed: (group) =>
      on("confirmed", group, (engine) => engine.confirmed?.(group) ?? unsupported("confirmed", group)),
    readable: (group) => on("readable", group, (engine) => engine.readable?.(group) ?? unsupported("readable", group)),
    engineOf
  })
  return withStatuses(combined, statusesOf(all))
}

const statusesOf = (engines: ReadonlyArray<Groups>) => {
  const each = engines.map((engine) => engine.statuses ?? Effect.map(engine.list, unread))
  return Effect.map(
    Effect.all(each, { concurrency: "unbounded" }),
    (parts) => new Map(parts.flatMap((part) => [...part]))
  )
}

const unsupported = (operation: ConsensusError["operation"], group: string) =>
  Effect.fail(
    new ConsensusError({
      operation,
      group,
      reason: new Unsupported({ detail: "its driver reports no positions" })
    })
  )

/** The engine, with its name before the ids of its groups; `list` never fails. */
const makeEngine = (name: string, groups: Groups, scope: Scope.Scope): Groups => {
  let listed: ReadonlyArray<string> = []
  let failure: { readonly reason: ConsensusError["reason"]; readonly untilMillis: number } | undefined
  const { confirmed, inspect, readable, readsAnyReplica, rttRows, stepDown } = groups
  const outer = (group: string) => `${name}/${group}`
  const inner = (group: string) => group.slice(name.length + 1)
  const call = <A>(
    operation: ConsensusError["operation"],
    group: string,
    run: (group: string) => Effect.Effect<A, ConsensusError>
  ): Effect.Effect<A, ConsensusError> =>
    Effect.flatMap(monotonicMillis, (now) =>
      failure !== undefined && (now < failure.untilMillis || inner(group) === unlisted)
        ? Effect.fail(new ConsensusError({ operation, group, reason: failure.reason }))
        : Effect.mapError(run(inner(group)), (error) => renamed(name, error))
    )
  const lastKnown = () => unread([...listed, outer(unlisted)])
  const failed = (reason: ConsensusError["reason"]) =>
    Effect.map(monotonicMillis, (now) => {
      failure = { reason, untilMillis: now + Duration.toMillis(rest) }
      return lastKnown()
    })
  const succeeded = (found: Statuses): Statuses => {
    failure = undefined
    listed = Array.from(found.keys(), outer)
    return renamedStatuses(found, outer)
  }
  const inTime = (read: Effect.Effect<Statuses, ConsensusError>) =>
    read.pipe(
      Effect.map(succeeded),
      Effect.catch(({ reason }) => failed(reason)),
      // A late listing continues for a while, since the engine may only be slow.
      Effect.timeoutOption(Duration.sum(listTimeout, rest)),
      Effect.forkIn(scope),
      Effect.flatMap(Fiber.join),
      Effect.map(Option.getOrElse(lastKnown)),
      Effect.timeoutOrElse({ duration: listTimeout, orElse: () => failed(listTimedOut()) })
    )
  return ConsensusGroups.of({
    engine: groups.engine,
    get capabilities() {
      return groups.capabilities
    },
    list: Effect.map(inTime(Effect.map(groups.list, unread)), (found) => [...found.keys()]),
    statuses: groups.statuses && inTime(groups.statuses),
    skipped: groups.skipped,
    status: (group) =>
      call("status", group, (own) => Effect.map(groups.status(own), (status) => ({ ...status, group }))),
    reachability: (group) => call("reachability", group, (own) => groups.reachability(own)),
    probe: (group, replica) => call("probe", group, (own) => groups.probe(own, replica)),
    transferLeadership: (group, target, options) =>
      call("transfer", group, (own) => groups.transferLeadership(own, target, options)),
    stepDown: stepDown && ((group, options) => call("stepDown", group, (own) => stepDown(own, options))),
    rttRows: rttRows && ((group) => call("rttRows", group, rttRows)),
    confirmed: confirmed && ((group) => call("confirmed", group, confirmed)),
    readable: readable && ((group) => call("readable", group, readable)),
    inspect: inspect && ((options) => inspect({ ...options, groups: options.groups?.map(inner) })),
    readsAnyReplica
  })
}

const listTimedOut = () => new TimedOut({ afterMillis: Duration.toMillis(listTimeout) })

const renamedStatuses = (statuses: Statuses, rename: (group: string) => string): Statuses =>
  new Map(Array.from(statuses, ([own, status]) => [rename(own), status && { ...status, group: rename(own) }]))

/** The error, with the engine's name before the ids of its groups. */
const renamed = (name: string, { group, operation, reason }: ConsensusError): ConsensusError =>
  new ConsensusError({
    operation,
    group: `${name}/${group}`,
    reason:
      reason instanceof UnknownGroup
        ? new UnknownGroup({ known: reason.known.map((known) => `${name}/${known}`) })
        : reason
  })
