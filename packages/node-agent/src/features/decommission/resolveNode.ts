/** Finds out, once, what a name stands for in each engine. From then on an operation goes by the engines' own ids. */
import { fewOf } from "@coterie/election/rules"
import { type Member, Membership } from "@coterie/membership"
import { Effect } from "effect"

import { NotThere } from "../../api/problems.ts"
import { hasServer } from "../../core/labels.ts"
import type { Blocker } from "../../engines/MemberRemover.ts"
import { versionLabel } from "../../peers/memberLabels.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { OpenEngines } from "../../runtime/engines/OpenEngines.ts"
import {
  type EngineIntent,
  type GroupIntent,
  type Replacement,
  serversOf,
  storedIntents
} from "../drain/intents/Operation.ts"
import { Overrides } from "../drain/Overrides.ts"
import type { Survey } from "./groupDelegates.ts"
import { MemberDrivers } from "./MemberDrivers.ts"
import { backendRemedy, removerOf } from "./parts/enginePart.ts"
import { resolveGroups, type Wanted } from "./resolveGroups.ts"

/** Fails with `NotThere` when neither the agents nor any engine knows the name. */
export const resolveNode = Effect.fnUntraced(function* (wanted: Wanted, survey: Survey) {
  const { earlier, node } = wanted
  const members = yield* (yield* Membership).members
  const agent = members.find(({ id }) => id === node)
  const inGroups = yield* resolveGroups(wanted, members, survey)
  const inEngines = yield* resolveEngines(wanted, agent, members)
  const groups = inGroups.flatMap((found) => ("group" in found ? [found] : []))
  const intents = inEngines.flatMap((found) => ("intent" in found ? [found] : []))
  const engines = storedIntents(intents)
  const unresolved = [...inGroups, ...inEngines].filter((found) => "problem" in found)
  const hasNothing = groups.length === 0 && intents.length === 0 && unresolved.length === 0
  const agentIds = yield* knownAgents(members)
  const isAgent = agentIds.includes(node)
  if (hasNothing && !isAgent && earlier === undefined) {
    const known = fewOf(agentIds.toSorted())
    return yield* new NotThere({
      detail: `${node} is neither an agent (${known}) nor a member of an engine (coterie engine lists them)`
    })
  }
  const answers = survey.has(node) || isOtherProcess(agent)
  const drain = earlier?.drain ?? (yield* drainOf(node, isAgent || serversOf(engines) !== undefined))
  const isHosted = (yield* OpenEngines).all.some((engine) => engine.isHosted())
  const blockers = [...unresolved, ...misfits(wanted, { groups, intents, hasNothing, isHosted, answers, unresolved })]
  return {
    parts: { groups, ...engines, ...(drain && { drain }) },
    blockers,
    /** No engine has anything of the node, and nothing is in doubt. */
    isEmpty: hasNothing && blockers.length === 0
  }
})

/** Membership forgets a dead agent when all others restart. Their list still has it. */
const knownAgents = (members: ReadonlyArray<Member>) =>
  PeerNetwork.useSync(({ agents }) => {
    const { moved, peers, recovery, voters } = agents.current().list
    return [
      ...new Set([
        ...[...members, ...peers, ...voters].map(({ id }) => id),
        ...(recovery?.lost ?? []),
        ...(moved?.former ?? [])
      ])
    ]
  })

/** A name that only an engine's group knows cannot be drained. */
const drainOf = Effect.fnUntraced(function* (node: string, isDrainable: boolean) {
  return isDrainable ? { wasDrained: (yield* (yield* Overrides).latest()).drained.includes(node) } : undefined
})

/** A live member that is no agent, such as a process that only runs shards, takes no part in a survey. */
const isOtherProcess = (member: Member | undefined): boolean =>
  member?.state === "alive" && member.metadata[versionLabel] === undefined

interface Found {
  readonly groups: ReadonlyArray<GroupIntent>
  readonly intents: ReadonlyArray<EngineIntent>
  readonly hasNothing: boolean
  /** Another feature moves the replicas, so a replacement concerns only the agent. */
  readonly isHosted: boolean
  readonly unresolved: ReadonlyArray<Blocker>
  /** Whether its agent answers. */
  readonly answers: boolean
}

/** What the request asks for that the node doesn't have. */
const misfits = ({ earlier, isDead, node, passesVote, replacement, wholeShard }: Wanted, found: Found) => {
  const { answers, hasNothing, intents, unresolved } = found
  const isUnknown = hasNothing && !answers && earlier === undefined
  return [
    replacement !== undefined && !passesVote && nothingToReplace(node, replacement, found),
    replacement !== undefined && sharedPorts(node, replacement, found),
    wholeShard === true &&
      unresolved.length === 0 &&
      intents.length === 0 && { problem: `${node} has no server of a shard`, remedy: "leave --shard out" },
    isUnknown &&
      isDead !== true && {
        problem: `the agent of ${node} does not answer, and no member of an engine has that name`,
        remedy: "name the member as coterie engine shows it, or add --dead to take out only the agent"
      }
  ].filter((blocker) => blocker !== false)
}

const nothingToReplace = (node: string, { name }: Replacement, { hasNothing, intents: [own], isHosted }: Found) => {
  const then = `then run coterie decommission ${node}`
  if (own !== undefined)
    return {
      problem: `replace adds no member to ${own.engine}`,
      remedy: `start ${name} as a replica in the same shard, ${then}`
    }
  if (hasNothing && !isHosted)
    return { problem: `${node} is not a member of any group of an engine`, remedy: `start ${name}, ${then}` }
  return false
}

const sharedPorts = (node: string, { clientPort, peerPort }: Replacement, { groups }: Found) =>
  (peerPort ?? clientPort) !== undefined &&
  groups.length > 1 && {
    problem: `${node} is a member of ${groups.length} groups, which cannot share a port`,
    remedy: "leave the ports out: the new members then get those of the old ones"
  }

/** What each engine that takes members out by itself has on the node. */
const resolveEngines = Effect.fnUntraced(function* (
  { node, wholeShard = false }: Wanted,
  agent: Member | undefined,
  members: ReadonlyArray<Member>
) {
  const { removing } = yield* MemberDrivers
  if (agent !== undefined && hasServer(agent) && removing.length === 0)
    return [{ problem: `the agent that leads lacks the backend of ${node}`, remedy: backendRemedy }]
  const { drained, drainedServers } = yield* (yield* Overrides).latest()
  const drains = drained.map((name) => ({
    name,
    labels: members.find(({ id }) => id === name)?.metadata,
    servers: drainedServers?.find((drain) => drain.node === name)?.servers ?? []
  }))
  const found = yield* Effect.forEach(removing, (engine) =>
    removerOf(engine).pipe(
      Effect.flatMap(
        (remover) => remover?.resolve({ name: node, labels: agent?.metadata, wholeShard, drains }) ?? Effect.undefined
      ),
      Effect.match({
        onFailure: (blocker) => blocker,
        onSuccess: (intent) => (intent === undefined ? undefined : { engine: engine.name, kind: engine.kind, intent })
      })
    )
  )
  return found.filter((one) => one !== undefined)
})
