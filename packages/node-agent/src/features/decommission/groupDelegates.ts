/**
 * The groups of all agents' engines. The agent that leads may have no engine, or a dead one, so it hands a group's work to any agent that can read
 * the group.
 */
import { GroupMembers } from "@coterie/election"
import { Membership, PeerCall } from "@coterie/membership"
import { Context, Effect, Layer, Result, Schema } from "effect"

import { enginesOf } from "../../config/sections/backendSchema.ts"
import { versionLabel } from "../../runtime/cluster/memberLabels.ts"
import { PeerNetwork } from "../../runtime/cluster/PeerNetwork.ts"
import { CurrentConfig } from "../../runtime/CurrentConfig.ts"
import { Engines } from "../../runtime/engines/Engines.ts"
import { GroupIntent } from "./Operation.ts"
import { type GroupOrder, stepInGroup } from "./parts/groupPart.ts"
import { Mode, PartReport } from "./parts/PartReport.ts"
import { Consent } from "./responses.ts"

const listCall = PeerCall.make({
  name: "decommission.groups",
  reply: Schema.Array(Schema.String),
  error: Schema.String,
  timeout: "3 seconds"
})

const MemberList = Schema.Struct({
  joinsAs: Schema.Literals(["learner", "voter"]),
  members: Schema.Array(
    Schema.Struct({
      id: Schema.String,
      name: Schema.String,
      peerAddress: Schema.String,
      clientAddress: Schema.String
    })
  )
})
/** The members of a group, without their health. */
export type MemberList = typeof MemberList.Type

/** Longer than a reading with silent members and one change, by the drivers' deadlines. */
const slow = { timeout: "45 seconds", isSlow: true, replyBytesMax: 4_194_304, error: Schema.String } as const

const membersCall = PeerCall.make({
  name: "decommission.members",
  request: Schema.String,
  reply: MemberList,
  ...slow
})

const stepCall = PeerCall.make({
  name: "decommission.step",
  request: Schema.Struct({ intent: GroupIntent, consent: Consent, mode: Mode }),
  reply: PartReport,
  ...slow
})

/** Failures are sentences. */
export interface GroupDelegates {
  /** The groups of each live agent, or why it names none. */
  readonly survey: Effect.Effect<ReadonlyMap<string, Result.Result<ReadonlyArray<string>, string>>>
  /** Asks the first of these agents that can read the group. */
  members(group: string, agents: ReadonlyArray<string>): Effect.Effect<MemberList, string>
  step(order: GroupOrder): Effect.Effect<PartReport, string>
}

/** Serves this agent's groups to the others until the scope closes. */
export const makeGroupDelegates = Effect.gen(function* () {
  const { members, self } = yield* Membership
  const { calls } = yield* PeerNetwork
  const local = yield* localGroups
  const serve = Effect.fnUntraced(function* <Request, Reply>(
    peerCall: PeerCall<Request, Reply, string>,
    handler: (request: Request) => Effect.Effect<Reply, string>
  ) {
    yield* peerCall.serve(calls, handler)
    return (agent: string, request: Request) =>
      Effect.mapError(agent === self ? handler(request) : peerCall.call(calls, agent, request), (error) =>
        typeof error === "string" ? error : error.reason === "no_answer" ? notEnabled : error.message
      )
  })
  const list = yield* serve(listCall, () => local.list)
  const membersAt = yield* serve(membersCall, (group) =>
    Effect.map(local.read(group), ({ reading }) => reading)
  )
  const stepAt = yield* serve(stepCall, (order) =>
    Effect.flatMap(local.read(order.intent.group), (view) => stepInGroup(view, order))
  )
  const survey = Effect.gen(function* () {
    const agents = (yield* members).filter(
      ({ metadata, state }) => state === "alive" && metadata[versionLabel] !== undefined
    )
    const ids = [self, ...agents.map(({ id }) => id).filter((id) => id !== self)]
    return new Map(
      yield* Effect.forEach(
        ids,
        (id) => Effect.map(Effect.result(list(id, undefined)), (found) => [id, found] as const),
        { concurrency: 16 }
      )
    )
  })
  /** A delegate is kept while it can read, as it counts how long a member has been silent. */
  const delegates = new Map<string, string>()
  const step = Effect.fnUntraced(function* (order: GroupOrder) {
    const { group } = order.intent
    const known = delegates.get(group)
    delegates.delete(group)
    const at = (agent: string) =>
      Effect.tap(stepAt(agent, order), () => Effect.sync(() => delegates.set(group, agent)))
    const first = known === undefined ? undefined : yield* Effect.result(at(known))
    if (first?._tag === "Success") return first.success
    return yield* anyOf(group, agentsWith(group, yield* survey), at)
  })
  return {
    survey,
    step,
    members: (group, agents) => anyOf(group, agents, (agent) => membersAt(agent, group))
  } satisfies GroupDelegates
})

/** What the survey says of an agent without the feature. */
const notEnabled = "decommission.enabled is not set there, or it is of an older release"

/** The agents that have this group. */
export const agentsWith = (
  group: string,
  survey: Effect.Success<GroupDelegates["survey"]>
): ReadonlyArray<string> =>
  [...survey]
    .filter(([, groups]) => Result.isSuccess(groups) && groups.success.includes(group))
    .map(([agent]) => agent)

const anyOf = Effect.fnUntraced(function* <A>(
  group: string,
  agents: ReadonlyArray<string>,
  ask: (agent: string) => Effect.Effect<A, string>
) {
  const failures: Array<string> = []
  for (const agent of agents) {
    const result = yield* Effect.result(ask(agent))
    if (Result.isSuccess(result)) return result.success
    failures.push(`${agent}: ${result.failure}`)
  }
  const causes = failures.length === 0 ? "no live agent has it" : failures.slice(0, 3).join("; ")
  return yield* Effect.fail(`group ${group} cannot be read (${causes})`)
})

/** This agent's drivers. With several engines, a group's name begins with its engine's, as everywhere else. */
const localGroups = Effect.gen(function* () {
  const kinds = yield* Engines
  const engines = enginesOf(yield* CurrentConfig).filter(
    ({ engine }) => kinds[engine.kind]?.groups !== undefined
  )
  const drivers = yield* Effect.forEach(
    engines,
    Effect.fnUntraced(function* ({ engine, path }) {
      const layer = kinds[engine.kind]?.members?.(engine, path.join("."))
      const driver = layer && Context.get(yield* Layer.build(layer), GroupMembers)
      return { prefix: engines.length > 1 ? `${engine.name ?? engine.kind}/` : "", kind: engine.kind, driver }
    })
  )
  const listOf = ({ driver, kind, prefix }: (typeof drivers)[number]) =>
    driver === undefined
      ? Effect.fail(`the members of an engine of kind ${kind} cannot be changed`)
      : Effect.mapBoth(driver.list, {
          onSuccess: (groups) => groups.map((group) => prefix + group),
          onFailure: ({ message }) => message
        })
  return {
    list: Effect.map(Effect.forEach(drivers, listOf), (groups) => groups.flat()),
    read: (group: string) => {
      const { driver, prefix = "" } = drivers.find((found) => group.startsWith(found.prefix)) ?? {}
      return driver === undefined
        ? Effect.fail("it has no such group")
        : Effect.mapError(driver.read(group.slice(prefix.length)), ({ reason }) => reason.message)
    }
  }
})
