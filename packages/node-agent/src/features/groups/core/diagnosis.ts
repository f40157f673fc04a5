/** What is wrong with the agents beside the engine: one sentence for each problem, with what to do. */
import type { Finding } from "@coterie/election"
import { listed } from "@coterie/election/rules"

import { colocatedMember } from "../../../core/colocatedMember.ts"
import { leaderless, type NoLeader } from "../../../runtime/election/core/leaderless.ts"
import { fault, type Problem, type Diagnosis } from "../../../runtime/status/core/problemChanges.ts"
import type { AgentObservation } from "../observe/Observation.ts"
import { type Doubled, doubledIn } from "./colocation.ts"
import type { GroupView, ReplicaView } from "./groupView.ts"
import { hasProblem } from "./replicaHealth.ts"

/** An agent that takes part no longer. */
export interface GoneAgent {
  readonly id: string
  readonly state: "dead" | "left"
  readonly address: string | undefined
  /** Replicas that it sat beside, as far as this node has heard. */
  readonly replicas: ReadonlyArray<string>
  /** What answers at its address, if it is not the agent, such as "N1 lives there, not n1". */
  readonly instead?: string | undefined
  /** The agent is running but rejects this node's messages. */
  readonly refuses?: boolean | undefined
  /** Why it refuses, unless the two have no key in common. */
  readonly refusal?: string | undefined
}

/** What a diagnosis rests on. */
export interface ClusterView {
  /** What each live agent sees. */
  readonly sights: ReadonlyArray<AgentObservation>
  readonly groups: ReadonlyArray<GroupView>
  readonly gone: ReadonlyArray<GoneAgent>
}

/** The problems, and the faults behind them. What the engine's `findings` explain already is left out. */
export const judge = (
  view: ClusterView,
  findings: ReadonlyArray<Finding>,
  noLeader?: NoLeader
): Diagnosis => {
  const { gone, groups, sights } = view
  const engine = {
    silent: new Set(
      findings.filter(({ code }) => code === "member.silent").flatMap(({ members }) => members)
    ),
    isUnwell: findings.some(({ code, level }) => level !== "note" && !code.endsWith(".badLayout"))
  }
  const agents = [...gone, ...sights.map(({ address, agent }) => ({ id: agent, address }))]
  const beside = colocatedMember(agents)
  const replicas = [
    ...new Map(groups.flatMap((group) => group.replicas).map((replica) => [replica.id, replica])).values()
  ]
  const placeOf = (agent: string, known: ReadonlyArray<string> = []) =>
    replicas.filter((replica) => known.includes(replica.id) || beside(replica)?.id === agent)
  // Several agents may report the same peer with different text. Every agent picks the same report.
  const outsiders = new Map(
    sights
      .flatMap((observation) => observation.outsiders ?? [])
      .toSorted((a, b) => (a.detail < b.detail ? 1 : -1))
      .map(({ detail, id = detail }) => [id, detail])
  )
  // The others refuse an agent that has a wrong name, and that name is the one thing to correct.
  const isMisnamed = sights[0]?.outsiders?.some(({ instead }) => instead === sights[0]?.agent) === true
  const unexplained = gone.filter(
    ({ id, refuses }) => !outsiders.has(id) && !(isMisnamed && refuses === true)
  )
  const problems = [
    ...[...outsiders].flatMap(([id, detail]) => about([detail], fault("goneAgent", id))),
    ...about(
      noLeader === undefined ? [] : leaderless(noLeader, gone.filter(isRunning)),
      fault("noAgentLeader")
    ),
    ...sights.flatMap((observation) =>
      about(
        unreadable(observation, placeOf(observation.agent, ownIds(observation)), engine),
        fault("unreadEngine", observation.agent)
      )
    ),
    ...about([...strangers(groups), ...doubledIn(sights).map(doubled)]),
    ...unexplained.flatMap((agent) =>
      about(abandoned(agent, placeOf(agent.id, agent.replicas)), fault("goneAgent", agent.id))
    )
  ]
  const faults = [
    ...agentFaults(view, [...outsiders.keys()]),
    ...(noLeader === undefined ? [] : [fault("noAgentLeader")])
  ]
  return { problems, faults: new Set(faults), hasOtherProblems: engine.isUnwell }
}

const about = (sentences: ReadonlyArray<string>, ...faults: ReadonlyArray<string>): ReadonlyArray<Problem> =>
  sentences.map((sentence) => ({ sentence, faults }))

/** An agent that is gone reads no engine either. */
const agentFaults = (
  { gone, sights }: ClusterView,
  outsiders: ReadonlyArray<string>
): ReadonlyArray<string> => [
  ...[...gone.map(({ id }) => id), ...outsiders].flatMap((id) => [
    fault("goneAgent", id),
    fault("unreadEngine", id)
  ]),
  ...sights.filter(hasProblem).map(({ agent }) => fault("unreadEngine", agent))
]

const isRunning = ({ instead, refuses }: GoneAgent): boolean => refuses === true || instead !== undefined

const isSilent = ({ answers }: ReplicaView): boolean => answers === false

const ownIds = ({ groups }: AgentObservation): ReadonlyArray<string> => [
  ...new Set(groups.flatMap(({ self }) => self ?? []))
]

/** Why an agent knows nothing of the engine node beside it, unless that node is known to be silent anyway. */
const unreadable = (
  { agent, groups, trouble }: AgentObservation,
  place: ReadonlyArray<ReplicaView>,
  engine: { readonly silent: ReadonlySet<string>; readonly isUnwell: boolean }
): ReadonlyArray<string> => {
  const problems = [trouble, ...groups.map((group) => group.trouble)]
  if (problems.some((found) => found?.kind === "Unauthorized"))
    return [
      `the engine rejects the credentials of agent ${agent}: correct backend.username and backend.password there`
    ]
  // The node looks silent then, though it may be running.
  const distrust = problems.find(
    (problem) => problem?.kind === "Unavailable" && /certificate/i.test(problem.detail)
  )
  if (distrust !== undefined)
    return [
      `agent ${agent} and its engine do not accept each other's certificate: correct backend.tls there, and run coterie reload (${distrust.detail})`
    ]
  // A node may answer and yet show none of its groups, as NATS does without a quorum.
  const isBlind = !engine.isUnwell && groups.every((group) => group.trouble !== undefined)
  const found =
    trouble ??
    groups.find((group) => group.trouble !== undefined && (group.awake !== true || isBlind))?.trouble
  const isExplained =
    place.some(({ id }) => engine.silent.has(id)) ||
    (engine.isUnwell && groups.some(({ awake }) => awake === true))
  return found === undefined || isExplained
    ? []
    : [`agent ${agent} cannot read its engine: start it, or correct backend.url there (${found.detail})`]
}

const strangers = (groups: ReadonlyArray<GroupView>): ReadonlyArray<string> => [
  ...new Set(
    groups
      .flatMap((group) => group.strangers)
      .map(
        ({ agent, replica }) =>
          `agent ${agent} watches ${replica}, which belongs to a different engine cluster than the other agents' replicas: correct backend.url there, or name its groups differently`
      )
  )
]

const doubled = ({ decides, idle, replica }: Doubled): string => {
  const all = [decides, ...idle].toSorted()
  const remedy =
    idle.length === 1 ? "the engine node beside it" : "the engine nodes beside them, a different one for each"
  return `${listed(all)} ${all.length === 2 ? "both" : "all"} watch ${replica}, and only ${decides} decides: set backend.url of ${listed(idle)} to ${remedy}`
}

const abandoned = (
  { id, instead, refusal, refuses = false, state }: GoneAgent,
  place: ReadonlyArray<ReplicaView>
): ReadonlyArray<string> => {
  if (instead !== undefined)
    return [`agent ${id} is not at its address (${instead}): correct node.id there, or membership.peers here`]
  if (refusal !== undefined)
    return [
      `agent ${id} is running but rejects this agent (${refusal}): correct node.id or cluster here, or membership.peers there; if this node was replaced or decommissioned, stop its agent`
    ]
  if (refuses)
    return [
      `agent ${id} is running but rejects this agent's messages: give both agents a common key (membership.keys_file)`
    ]
  const alone = place.filter((replica) => replica.agents.length === 0 && !isSilent(replica))
  if (alone.length > 0) {
    const [has, its] = alone.length === 1 ? ["has", "its"] : ["have", "their"]
    return [
      `${listed(alone.map((replica) => replica.id))} ${has} no live agent, so ${its} leaders are not moved; start agent ${id}`
    ]
  }
  // If its replica is silent too, the dead agent is reported once the replica runs again.
  return state === "left" || place.some(isSilent) ? [] : [`agent ${id} is dead: start it`]
}
