/**
 * The groups of all agents' engines. The agent that leads may have no engine, or a dead one, so it hands a group's work
 * to any agent that can read the group.
 */
import { type CallFailed, Membership, PeerCall } from "@coterie/membership"
import { Effect, Result, Schema } from "effect"

import { groupPhrase } from "../../core/groupPhrase.ts"
import { EngineHealth } from "../../engines/EngineHealth.ts"
import { Consent, Mode, PartReport } from "../../engines/MemberRemover.ts"
import { delegate } from "../../peers/delegate.ts"
import { gather, livingAgents } from "../../peers/gather.ts"
import { type OpenEngine, OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import { GroupIntent } from "../drain/intents/Operation.ts"
import { type Delegate, type GroupOrder, stepInGroup } from "./parts/groupPart.ts"

/** The request is true if the caller has the feature switched off, and so does only dry runs. */
const listCall = PeerCall.make({
  name: "decommission.groups",
  request: Schema.NullOr(Schema.Boolean),
  reply: Schema.Array(Schema.String),
  error: Schema.String,
  timeout: "3 seconds"
})

const MemberList = Schema.Struct({
  joinsAs: Schema.Literals(["learner", "voter"]),
  domain: Schema.optional(Schema.String),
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

/** The timeout exceeds the drivers' deadlines for a reading with unreachable members, plus one change. */
const slow = { timeout: "45 seconds", isSlow: true, replyBytesMax: 4_194_304, error: Schema.String } as const

const membersCall = PeerCall.make({
  name: "decommission.members",
  request: Schema.String,
  reply: MemberList,
  ...slow
})

const stepCall = PeerCall.make({
  name: "decommission.step",
  request: Schema.Struct({
    intent: GroupIntent,
    consent: Consent,
    mode: Mode,
    token: Schema.optional(Schema.Finite)
  }),
  reply: PartReport,
  ...slow
})

/**
 * The agents that respond now, beginning with this agent. Each has its groups, or the reason why it lists none.
 * Membership alone would not do, because it lists a killed agent as alive for seconds.
 */
export type Survey = ReadonlyMap<string, Result.Result<ReadonlyArray<string>, string>>

/** Each method fails with a message for the operator. */
export interface GroupDelegates {
  readonly survey: Effect.Effect<Survey>
  /** Asks the first of these agents that can read the group. */
  members(group: string, agents: ReadonlyArray<string>): Effect.Effect<MemberList, string>
  step(order: GroupOrder): Effect.Effect<PartReport, string>
}

/** Serves this agent's groups to the others until the scope closes. */
export const makeGroupDelegates = Effect.fnUntraced(function* (
  isEnabled: () => boolean,
  sender: Omit<Delegate, "readEngines">
) {
  const membership = yield* Membership
  const local = yield* localGroups
  const here = { ...sender, readEngines: (yield* EngineHealth).inspect({ isThorough: true }) }
  const listAt = yield* delegate(listCall, (onlyChecks) =>
    isEnabled() || onlyChecks === true ? local.list : Effect.fail(notEnabled)
  )
  const membersAt = yield* delegate(membersCall, (group) => Effect.map(local.read(group), ({ reading }) => reading))
  const stepAt = yield* delegate(stepCall, (order) =>
    isEnabled() || order.mode === "check"
      ? Effect.flatMap(local.read(order.intent.group), (view) => stepInGroup(view, order, here))
      : Effect.fail(notEnabled)
  )
  const living = Effect.map(membership.members, livingAgents)
  const survey = Effect.gen(function* () {
    const agents = new Set([membership.self, ...(yield* living)])
    const { answers } = yield* gather(agents, (agent) => orReason(listAt(agent, isEnabled() ? null : true)))
    return new Map(answers.map(({ agent, value }) => [agent, value]))
  })
  /**
   * The delegate of each group. It stays the same while it can read the group, because it counts how long a member has
   * been unreachable.
   */
  const delegates = new Map<string, string>()
  const step = Effect.fnUntraced(function* (order: GroupOrder) {
    const { group } = order.intent
    const known = delegates.get(group)
    delegates.delete(group)
    const at = (agent: string) => Effect.tap(stepAt(agent, order), () => Effect.sync(() => delegates.set(group, agent)))
    const isAlive = known !== undefined && (yield* living).includes(known)
    const first = isAlive ? yield* Effect.result(at(known)) : undefined
    if (first?._tag === "Success") return first.success
    return yield* firstResponse(group, agentsWith(group, yield* survey), at)
  })
  return {
    survey,
    step,
    members: (group, agents) => firstResponse(group, agents, (agent) => membersAt(agent, group))
  } satisfies GroupDelegates
})

/**
 * The groups of this agent's own engines. With several engines, a group's name begins with its engine's name. Groups
 * whose replicas another feature moves are left out, because the drain removes those from the node.
 */
const localGroups = Effect.gen(function* () {
  const engines = (yield* OpenEngines).all.filter(({ session }) => session().groups !== undefined)
  const listOf = Effect.fnUntraced(function* (engine: OpenEngine) {
    if (engine.isHosted()) return []
    const groups = yield* Effect.mapError((yield* driverOf(engine)).list, ({ message }) => message)
    return groups.map((group) => engine.prefix + group)
  })
  return {
    list: Effect.map(Effect.forEach(engines, listOf), (groups) => groups.flat()),
    read: Effect.fnUntraced(function* (group: string) {
      const engine = engines.find(({ prefix }) => group.startsWith(prefix))
      if (engine === undefined) return yield* Effect.fail("it has no such group")
      const driver = yield* driverOf(engine)
      return yield* Effect.mapError(driver.read(group.slice(engine.prefix.length)), ({ reason }) => reason.message)
    })
  }
})

const driverOf = ({ kind, members }: OpenEngine) =>
  Effect.filterOrFail(
    Effect.mapError(members, ({ message }) => message),
    (driver) => driver !== undefined,
    () => `the members of an engine of kind ${kind} cannot be changed`
  )

const notEnabled = "decommission.enabled is not set there"

/** Returns an agent's groups, or the reason why it lists none. Fails only if the agent does not respond. */
const orReason = (list: Effect.Effect<ReadonlyArray<string>, CallFailed | string>) =>
  Effect.matchEffect(list, {
    onSuccess: (groups) => Effect.succeed(Result.succeed(groups)),
    onFailure: (error) => {
      if (typeof error === "string") return Effect.succeed(Result.fail(error))
      return error.reason === "no_answer" ? Effect.succeed(Result.fail(notEnabled)) : Effect.fail(error)
    }
  })

/** The agents that have this group. */
export const agentsWith = (group: string, survey: Survey): ReadonlyArray<string> =>
  [...survey].filter(([, groups]) => Result.isSuccess(groups) && groups.success.includes(group)).map(([agent]) => agent)

/** What to do about a group that no agent can read. */
export const unreadableRemedy =
  "if it has lost its quorum, start the voters that coterie engine shows as unreachable: no member can be changed without one"

const firstResponse = Effect.fnUntraced(function* <A>(
  group: string,
  agents: ReadonlyArray<string>,
  ask: (agent: string) => Effect.Effect<A, CallFailed | string>
) {
  const failures: Array<string> = []
  for (const agent of agents) {
    const result = yield* Effect.result(ask(agent))
    if (Result.isSuccess(result)) return result.success
    const { failure } = result
    failures.push(`${agent}: ${typeof failure === "string" ? failure : failure.message}`)
  }
  const causes = failures.length === 0 ? "no live agent has it" : failures.slice(0, 3).join("; ")
  return yield* Effect.fail(`${groupPhrase(group)} cannot be read (${causes})`)
})
