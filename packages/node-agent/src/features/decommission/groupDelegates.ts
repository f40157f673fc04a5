/**
 * The groups of all agents' engines. The agent that leads may have no engine, or a dead one, so it hands a group's work
 * to any agent that can read the group.
 */
import { type CallFailed, Membership, PeerCall } from "@coterie/membership"
import { Effect, Result, Schema } from "effect"

import { groupPhrase } from "../../core/groupPhrase.ts"
import { EngineHealth } from "../../runtime/engines/EngineHealth.ts"
import { Consent, Mode, PartReport } from "../../runtime/engines/MemberRemover.ts"
import { delegate } from "../../runtime/peers/delegate.ts"
import { gather, livingAgents } from "../../runtime/peers/gather.ts"
import { GroupIntent } from "../drain/intents/Operation.ts"
import { Groups } from "../groups/Groups.ts"
import { localGroups } from "./localGroups.ts"
import type { Fence } from "./makeFence.ts"
import { type GroupOrder, stepInGroup } from "./parts/groupPart.ts"

/** The request says whether the caller only checks, as it is switched off itself. Earlier releases send null. */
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
 * The agents that answer now, this one first, each with its groups or why it names none. Membership lists a killed
 * agent as alive for seconds.
 */
export type Survey = ReadonlyMap<string, Result.Result<ReadonlyArray<string>, string>>

/** Failures are sentences. */
export interface GroupDelegates {
  readonly survey: Effect.Effect<Survey>
  /** Asks the first of these agents that can read the group. */
  members(group: string, agents: ReadonlyArray<string>): Effect.Effect<MemberList, string>
  step(order: GroupOrder): Effect.Effect<PartReport, string>
}

/** Serves this agent's groups to the others until the scope closes. */
export const makeGroupDelegates = Effect.fnUntraced(function* (isEnabled: () => boolean, fence: Fence) {
  const membership = yield* Membership
  const local = yield* localGroups
  const here = { fence, readEngines: (yield* EngineHealth).thorough, observer: (yield* Groups).observer }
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
  /** A delegate is kept while it can read, as it counts how long a member has been silent. */
  const delegates = new Map<string, string>()
  const step = Effect.fnUntraced(function* (order: GroupOrder) {
    const { group } = order.intent
    const known = delegates.get(group)
    delegates.delete(group)
    const at = (agent: string) => Effect.tap(stepAt(agent, order), () => Effect.sync(() => delegates.set(group, agent)))
    const isThere = known !== undefined && (yield* living).includes(known)
    const first = isThere ? yield* Effect.result(at(known)) : undefined
    if (first?._tag === "Success") return first.success
    return yield* anyOf(group, agentsWith(group, yield* survey), at)
  })
  return {
    survey,
    step,
    members: (group, agents) => anyOf(group, agents, (agent) => membersAt(agent, group))
  } satisfies GroupDelegates
})

const notEnabled = "decommission.enabled is not set there, or it is of an older release"

/** An agent's groups, or why it names none. Fails only if the agent is silent. */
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

const anyOf = Effect.fnUntraced(function* <A>(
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
