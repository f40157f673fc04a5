/** Finds out, once, what a name stands for in each engine. From then on an operation goes by the engines' own ids. */
import { fewOf, listed } from "@coterie/election/rules"
import { type Member, Membership } from "@coterie/membership"
import { Effect, Result } from "effect"

import { NotThere } from "../../api/problems.ts"
import { noServer, serverLabel } from "../../runtime/cluster/core/labels.ts"
import { versionLabel } from "../../runtime/cluster/memberLabels.ts"
import type { Blocker } from "../../runtime/engines/MemberRemover.ts"
import { Overrides } from "../drain/Overrides.ts"
import type { GroupView } from "../groups/core/groupView.ts"
import { Groups } from "../groups/Groups.ts"
import { listedVoters } from "./agentsFacts.ts"
import { hostIn, replacementAddress } from "./core/replacementAddress.ts"
import { agentsWith, type MemberList, type Survey, unreadableRemedy } from "./groupDelegates.ts"
import { MemberDrivers } from "./MemberDrivers.ts"
import { type EngineIntent, type GroupIntent, type Operation, storedIntents } from "./Operation.ts"
import { backendRemedy, removerOf } from "./parts/enginePart.ts"
import type { DecommissionRequest, Replacement } from "./responses.ts"

/** A request, with the finished operation of the same node if there is one. */
export interface Wanted extends DecommissionRequest {
  readonly node: string
  readonly earlier: Operation | undefined
}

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
  if (hasNothing && agent === undefined && earlier === undefined) {
    const known = fewOf(members.map(({ id }) => id).toSorted())
    return yield* new NotThere({
      detail: `${node} is neither an agent (${known}) nor a member of an engine (coterie store lists them)`
    })
  }
  const answers = survey.has(node) || isOtherProcess(agent)
  const drain = earlier?.drain ?? (yield* drainOf(node, agent ?? engines.valkey))
  const blockers = [...unresolved, ...misfits(wanted, { groups, intents, hasNothing, answers, unresolved })]
  return {
    parts: { groups, ...engines, ...(drain && { drain }) },
    blockers,
    /** No engine has anything of the node, and nothing is in doubt. */
    isEmpty: hasNothing && blockers.length === 0
  }
})

/** A name that only an engine's group knows cannot be drained. */
const drainOf = Effect.fnUntraced(function* (node: string, drainable: object | undefined) {
  return drainable && { wasDrained: (yield* (yield* Overrides).latest()).drained.includes(node) }
})

/** A live member that is no agent, such as a process that only runs shards, takes no part in a survey. */
const isOtherProcess = (member: Member | undefined): boolean =>
  member?.state === "alive" && member.metadata[versionLabel] === undefined

interface Found {
  readonly groups: ReadonlyArray<GroupIntent>
  readonly intents: ReadonlyArray<EngineIntent>
  readonly hasNothing: boolean
  readonly unresolved: ReadonlyArray<Blocker>
  /** Whether its agent answers. */
  readonly answers: boolean
}

/** What the request asks for that the node doesn't have. */
const misfits = ({ earlier, isDead, node, replacement, wholeShard }: Wanted, found: Found) => {
  const { answers, hasNothing, intents, unresolved } = found
  const isUnknown = hasNothing && !answers && earlier === undefined
  return [
    replacement !== undefined && replacementMisfit(node, replacement, found),
    wholeShard === true &&
      unresolved.length === 0 &&
      intents.length === 0 && { problem: `${node} has no server of a shard`, remedy: "leave --shard out" },
    isUnknown &&
      isDead !== true && {
        problem: `the agent of ${node} does not answer, and no member of an engine has that name`,
        remedy: "name the member as coterie store shows it, or add --dead to take out only the agent"
      }
  ].filter((blocker) => blocker !== false)
}

const replacementMisfit = (
  node: string,
  { clientPort, name, peerPort }: Replacement,
  { groups, hasNothing, intents: [own] }: Found
) => {
  const then = `then run coterie decommission ${node}`
  if (own !== undefined)
    return {
      problem: `replace adds no member to ${own.engine}`,
      remedy: `start ${name} as a replica in the same shard, ${then}`
    }
  if (hasNothing)
    return { problem: `${node} is not a member of any group of an engine`, remedy: `start ${name}, ${then}` }
  return (
    (peerPort ?? clientPort) !== undefined &&
    groups.length > 1 && {
      problem: `${node} is a member of ${groups.length} groups, which cannot share a port`,
      remedy: "leave the ports out: the new members then get those of the old ones"
    }
  )
}

const resolveGroups = Effect.fnUntraced(function* (
  wanted: Wanted,
  members: ReadonlyArray<Member>,
  survey: Survey
) {
  const delegates = (yield* MemberDrivers).groups
  const { groups: views } = yield* (yield* Groups).observer.fresh
  const voters = yield* listedVoters
  // Any voter may have to go on with the operation. A silent one is like a dead one: `agentBlockers` counts those.
  const unable = [...survey].flatMap(([agent, groups]): ReadonlyArray<Blocker> =>
    Result.isFailure(groups) && (voters.length === 0 || voters.includes(agent) || agent === wanted.node)
      ? [
          {
            problem: `the agent ${agent} cannot take part: ${groups.failure}`,
            remedy: "fix that, or stop the agent"
          }
        ]
      : []
  )
  const names = new Set([...survey.values()].flatMap((groups) => Result.getOrElse(groups, () => [])))
  const found = yield* Effect.forEach(
    [...names].toSorted(),
    (group) => {
      const view = views.find((one) => one.group === group)
      const agents = agentsWith(group, survey).filter(
        (agent) => view?.strangers.some((one) => one.agent === agent) !== true
      )
      return Effect.match(delegates.members(group, agents), {
        onSuccess: (list) => {
          const seen = { group, list, view, members }
          const isBeside = wanted.earlier === undefined && agentsWith(group, survey).includes(wanted.node)
          return resolveMember(wanted, seen) ?? (isBeside ? unknownMember(wanted.node, seen) : undefined)
        },
        onFailure: (problem): Blocker => ({ problem, remedy: unreadableRemedy })
      })
    },
    { concurrency: 8 }
  )
  return [...unable, ...found.filter((one) => one !== undefined)]
})

interface Seen {
  readonly group: string
  readonly list: MemberList
  readonly view: GroupView | undefined
  readonly members: ReadonlyArray<Member>
}

/** The member of the node's name, or else the one beside its agent. Any doubt blocks: a removal cannot be undone. */
const findMember = (
  node: string,
  { group, list, view }: Seen
): MemberList["members"][number] | Blocker | undefined => {
  const called = (word: string | undefined) =>
    list.members.filter(({ id, name }) => name === word || id === word)
  const beside = view?.replicas.find(({ agents }) => agents.includes(node))
  const candidates = [...new Set([...called(node), ...called(beside?.id)])]
  const sharing = called(node).length > 0 ? [] : (beside?.agents ?? []).filter((agent) => agent !== node)
  const remedy = "correct backend.url, or name the member by its id"
  if (sharing.length > 0)
    return { problem: `${node} shares its member of group ${group} with ${listed(sharing)}`, remedy }
  const names = candidates.map(({ id, name }) => `${name} (id ${id})`)
  return candidates.length > 1
    ? { problem: `${node} may mean ${listed(names, "or")} in group ${group}`, remedy }
    : candidates[0]
}

/** An agent that cannot read its engine node may stand for any member that has no other agent. Taking out the agent alone would leave it there. */
const unknownMember = (node: string, { group, list, members, view }: Seen): Blocker | undefined => {
  const hasAgent = (name: string) =>
    members.some(({ id }) => id === name) ||
    view?.replicas.some(({ agents, id }) => id === name && agents.length > 0) === true
  const unclaimed = list.members.map(({ name }) => name).filter((name) => !hasAgent(name))
  return unclaimed.length === 0
    ? undefined
    : {
        problem: `the agent ${node} reaches no member of group ${group}, and may belong to ${listed(unclaimed, "or")}`,
        remedy: "name the member, or correct backend.url; to take out only the agent, stop it and add --dead"
      }
}

const resolveMember = (
  { earlier, node, replacement }: Wanted,
  seen: Seen
): GroupIntent | Blocker | undefined => {
  const { group, list } = seen
  // A node that has left may still get a replacement.
  const left = replacement && earlier?.groups.find((one) => one.group === group)?.old
  const old = findMember(node, seen) ?? (left && { ...left, peerAddress: "" })
  if (old === undefined || "problem" in old) return old
  const others = list.members.filter((member) => member.id !== old.id)
  const witnesses = [...others, old]
    .map(({ peerAddress }) => peerAddress)
    .filter((address) => address !== "")
    .slice(0, 3)
  const { clientAddress, id, name } = old
  const intent = {
    group,
    old: { id, name, clientAddress },
    witnesses,
    ...(list.domain !== undefined && { domain: list.domain }),
    ...otherAgents(node, name, seen)
  }
  if (replacement === undefined) return intent
  const newcomer = placeNewcomer(replacement, old, seen)
  return "problem" in newcomer
    ? newcomer
    : { ...intent, replacement: newcomer, witnesses: [...witnesses, newcomer.peerAddress] }
}

const otherAgents = (node: string, member: string, { view }: Seen): Pick<GroupIntent, "agents"> => {
  const agents =
    view?.replicas.find(({ id }) => id === member)?.agents.filter((agent) => agent !== node) ?? []
  return agents.length === 0 ? {} : { agents }
}

const placeNewcomer = (
  { host: given, name, ...ports }: Replacement,
  old: MemberList["members"][number],
  { list, members }: Seen
): NonNullable<GroupIntent["replacement"]> | Blocker => {
  const others = list.members.filter(({ id }) => id !== old.id)
  const started = others.find((member) => member.name === name)
  if (started !== undefined)
    return { name, peerAddress: started.peerAddress, clientAddress: started.clientAddress, wasListed: true }
  const agent = members.find(({ id, metadata }) => id === name && metadata[versionLabel] !== undefined)
  const host = given ?? (name === old.name ? hostIn(old.peerAddress) : undefined) ?? hostIn(agent?.address)
  if (host === undefined) return { problem: `the address of ${name} is not known`, remedy: "add --host HOST" }
  const addresses = replacementAddress({ host, ...ports }, old, others)
  if ("missing" in addresses)
    return { problem: `the ports of ${old.name} are not known`, remedy: `add ${listed(addresses.missing)}` }
  const owner =
    list.joinsAs === "learner"
      ? others.find(({ peerAddress }) => peerAddress === addresses.peerAddress)
      : undefined
  // A learner that has not started goes by its id; any other member at this address is not the new one.
  return owner !== undefined && owner.name !== owner.id
    ? {
        problem: `${owner.peerAddress} is the address of ${owner.name}`,
        remedy: "give the new node another --host or --peer-port"
      }
    : { name, ...addresses, wasListed: owner !== undefined }
}

/** What each engine that takes members out by itself has on the node. */
const resolveEngines = Effect.fnUntraced(function* (
  { node, wholeShard = false }: Wanted,
  agent: Member | undefined,
  members: ReadonlyArray<Member>
) {
  const { removing } = yield* MemberDrivers
  const hasServer = (agent?.metadata[serverLabel] ?? noServer) !== noServer
  if (hasServer && removing.length === 0)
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
        (remover) =>
          remover?.resolve({ name: node, labels: agent?.metadata, wholeShard, drains }) ?? Effect.undefined
      ),
      Effect.match({
        onFailure: (blocker) => blocker,
        onSuccess: (intent) =>
          intent === undefined ? undefined : { engine: engine.name, kind: engine.kind, intent }
      })
    )
  )
  return found.filter((one) => one !== undefined)
})
