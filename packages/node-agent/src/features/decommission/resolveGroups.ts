/** Finds the member that a node's name stands for in each of the engines' groups. */
import { listed } from "@coterie/election/rules"
import type { Member } from "@coterie/membership"
import { Effect, Result } from "effect"

import { hostIn } from "../../core/agentAddress.ts"
import { groupPhrase } from "../../core/groupPhrase.ts"
import { EngineHealth } from "../../engines/EngineHealth.ts"
import type { PolledGroup } from "../../engines/groups/core/polledGroups.ts"
import type { Blocker } from "../../engines/MemberRemover.ts"
import { versionLabel } from "../../peers/memberLabels.ts"
import type { GroupIntent, Operation, Replacement } from "../drain/intents/Operation.ts"
import { listedVoters } from "./changeList.ts"
import { replacementAddress } from "./core/replacementAddress.ts"
import { agentsWith, type MemberList, type Survey, unreadableRemedy } from "./groupDelegates.ts"
import { MemberDrivers } from "./MemberDrivers.ts"
import type { DecommissionRequest } from "./responses.ts"

/** A request, with the finished operation of the same node if there is one. */
export interface Wanted extends DecommissionRequest {
  readonly node: string
  readonly earlier: Operation | undefined
  /** The replacement is a running agent that takes over the node's vote. */
  readonly passesVote: boolean
}

/** For each group that has the node: what is to be done there, or what blocks it. */
export const resolveGroups = Effect.fnUntraced(function* (
  wanted: Wanted,
  members: ReadonlyArray<Member>,
  survey: Survey
) {
  const delegates = (yield* MemberDrivers).groups
  const { groups: views } = yield* (yield* EngineHealth).poll({ isThorough: true })
  const voters = yield* listedVoters
  // Any voter may have to go on with the operation. `agentBlockers` counts an unreachable voter as dead.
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
      const view = views.find((one) => one.name === group)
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
  readonly view: PolledGroup | undefined
  readonly members: ReadonlyArray<Member>
}

/** The member of the node's name, or else the one beside its agent. Any doubt blocks: a removal cannot be undone. */
const findMember = (node: string, { group, list, view }: Seen): MemberList["members"][number] | Blocker | undefined => {
  const called = (word: string | undefined) => list.members.filter(({ id, name }) => name === word || id === word)
  const beside = view?.copies.find(({ agents }) => agents.includes(node))
  const candidates = [...new Set([...called(node), ...called(beside?.member)])]
  const sharing = called(node).length > 0 ? [] : (beside?.agents ?? []).filter((agent) => agent !== node)
  const remedy = "correct backend.url, or name the member by its id"
  if (sharing.length > 0)
    return { problem: `${node} shares its member of ${groupPhrase(group)} with ${listed(sharing)}`, remedy }
  const names = candidates.map(({ id, name }) => `${name} (id ${id})`)
  return candidates.length > 1
    ? { problem: `${node} may mean ${listed(names, "or")} in ${groupPhrase(group)}`, remedy }
    : candidates[0]
}

/**
 * An agent that cannot read its engine node may stand for any member that has no other agent. Taking out the agent
 * alone would leave it there.
 */
const unknownMember = (node: string, { group, list, members, view }: Seen): Blocker | undefined => {
  const hasAgent = (name: string) =>
    members.some(({ id }) => id === name) ||
    view?.copies.some(({ agents, member }) => member === name && agents.length > 0) === true
  const unclaimed = list.members.map(({ name }) => name).filter((name) => !hasAgent(name))
  return unclaimed.length === 0
    ? undefined
    : {
        problem: `the agent ${node} reaches no member of ${groupPhrase(group)}, and may belong to ${listed(unclaimed, "or")}`,
        remedy: "name the member, or correct backend.url; to take out only the agent, stop it and add --dead"
      }
}

const resolveMember = ({ earlier, node, replacement }: Wanted, seen: Seen): GroupIntent | Blocker | undefined => {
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
    view?.copies.find((replica) => replica.member === member)?.agents.filter((agent) => agent !== node) ?? []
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
    list.joinsAs === "learner" ? others.find(({ peerAddress }) => peerAddress === addresses.peerAddress) : undefined
  // A learner that has not started goes by its id; any other member at this address is not the new one.
  return owner !== undefined && owner.name !== owner.id
    ? {
        problem: `${owner.peerAddress} is the address of ${owner.name}`,
        remedy: "give the new node another --host or --peer-port"
      }
    : { name, ...addresses, wasListed: owner !== undefined }
}
