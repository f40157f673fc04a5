/**
 * Combines the nodes' reports with the engine's reading, to find which member is on which node and which move is still
 * wanted.
 */
import type { GroupMember, MembersReading } from "@coterie/election"
import { nodeOfReplica } from "@coterie/election/rules"

import type { GroupFacts, HostedReplica, HostState, Replica, ReplicaIntent } from "./GroupFacts.ts"

/** A member with its node. Without a node it is not ours, and is never changed. */
export interface PlacedMember extends GroupMember {
  readonly node: HostState | undefined
  /** Why its data cannot be trusted. */
  readonly damage: string | undefined
}

/** It follows the leader, has caught up, and shows no damage. */
export const isSound = ({ damage, isCaughtUp }: PlacedMember): boolean => isCaughtUp && damage === undefined

/** An intent, with what exists of its new replica. */
export interface Move extends ReplicaIntent {
  readonly replica: HostedReplica | undefined
  readonly member: PlacedMember | undefined
  /** The voter that it replaces, while that is listed. */
  readonly old: PlacedMember | undefined
}

/** A group as the reports and the reading together show it. */
export interface AssessedGroup {
  readonly facts: GroupFacts
  readonly reading: MembersReading
  readonly members: ReadonlyArray<PlacedMember>
  readonly voters: ReadonlyArray<PlacedMember>
  /** The voters that may be replaced, and still do not respond. */
  readonly dead: ReadonlyArray<PlacedMember>
  /** The one move that goes on. */
  readonly move: Move | undefined
  /** All other intents, each with the reason to cancel it. */
  readonly cancelled: ReadonlyArray<Pick<Move, "name" | "node"> & { readonly why: string }>
  /** These replicas are not members, and have no intent. */
  readonly strays: ReadonlyArray<HostedReplica>
  readonly hostOf: (node: string) => HostState
}

export const assessGroup = (facts: GroupFacts, reading: MembersReading): AssessedGroup => {
  const nodes = new Map(facts.nodes.map((node) => [node.id, node]))
  const hostOf = (id: string): HostState => nodes.get(id) ?? { id, state: "dead", isDrained: false, hasTurn: false }
  const known = [...facts.replicas, ...facts.admitted]
  const recorded = new Set([...[...known, ...facts.intents].map(({ name }) => name), ...facts.dead])
  const members = reading.members.map((member): PlacedMember => {
    const name = nameOf(member, reading, known)
    const node = nodeOfReplica(name, nodes)
    // Any name that ends in eight digits looks like one of ours.
    const isOurs = node !== undefined && (nodes.has(node) || recorded.has(name))
    return {
      ...member,
      ...(facts.distrusted?.includes(name) === true && notResponding),
      name,
      node: isOurs ? hostOf(node) : undefined,
      damage:
        member.isAhead === true
          ? "its log is ahead of the leader's"
          : facts.damaged?.find((one) => one.name === name)?.why
    }
  })
  const voters = members.filter(({ isVoter }) => isVoter)
  const dead = voters.filter(
    ({ answers, name, node }) => !answers && node?.hasTurn === false && facts.dead.includes(name)
  )
  const strays = facts.replicas.filter(
    ({ name }) => ![...members, ...facts.intents].some((other) => other.name === name)
  )
  const group = { facts, reading, members, voters, dead, strays, hostOf }
  const moveOf = (intent: ReplicaIntent): Move => ({
    ...intent,
    replica: facts.replicas.find(({ name }) => name === intent.name),
    member: members.find(({ name }) => name === intent.name),
    old: voters.find(({ name }) => name === intent.replaces)
  })
  const moves = facts.intents
    .map(moveOf)
    .toSorted((one, other) => progressOf(other) - progressOf(one) || (one.name < other.name ? -1 : 1))
  const move = moves.find((one) => whyCancelled(one, group) === undefined)
  const cancelled = moves
    .filter((one) => one !== move)
    .map((one) => ({
      name: one.name,
      node: one.node,
      why: whyCancelled(one, group) ?? "another move of the group is further along"
    }))
  return { ...group, move, cancelled }
}

const notResponding = { answers: false, isCaughtUp: false, silentMillis: Infinity }

/** A learner that was admitted and has never started goes by its id, so only its address identifies it. */
const nameOf = (
  { id, isVoter, name, peerAddress }: GroupMember,
  { joinsAs }: MembersReading,
  known: ReadonlyArray<Pick<Replica, "name" | "peerAddress">>
): string =>
  joinsAs === "learner" && !isVoter && name === id
    ? (known.find((replica) => replica.peerAddress === peerAddress)?.name ?? name)
    : name

const progressOf = ({ member }: Move): number => (member === undefined ? 0 : member.isVoter ? 2 : 1)

type Group = Omit<AssessedGroup, "cancelled" | "move">

const whyCancelled = (move: Move, group: Group): string | undefined => {
  const { member, name, node, replica, stage } = move
  const target = group.hostOf(node)
  if (group.facts.givenUp.includes(name)) return "it makes no progress"
  if (target.state === "dead") return `${node} is dead`
  if (target.isDrained) return `${node} is drained`
  if (lacksRoom(move, group)) return `the disk of ${node} is nearly full`
  if (stage !== "prepared" && replica === undefined && target.state === "up") return `${node} has lost it`
  // Its data belongs to a member id that never comes back.
  if (stage !== "prepared" && member === undefined && group.reading.joinsAs === "learner")
    return "its learner was removed"
  // A late request may have begun this move after another has filled its node.
  const twin = group.voters.find((voter) => voter.node?.id === node && !group.dead.includes(voter))
  if (twin !== undefined && member?.isVoter !== true) return `${node} already has the voter ${twin.name}`
  return isNeeded(move, group) ? undefined : "it is no longer needed"
}

/** A group that lacks a voter is better off with one on a nearly full disk. */
const lacksRoom = ({ member, node }: Move, { dead, facts, hostOf, voters }: Group): boolean =>
  hostOf(node).isFull === true && member?.isVoter !== true && voters.length - dead.length >= facts.wanted

/** A drain may have been taken back, or a dead voter may have returned. */
const isNeeded = ({ cause, member, old }: Move, { dead, facts, voters }: Group): boolean => {
  const surplus = voters.length - dead.length - facts.wanted
  const mustLeave = old !== undefined && (cause === "balance" || cause === "zone" || old.node?.isDrained === true)
  return member?.isVoter === true || surplus < 0 || (surplus === 0 && mustLeave)
}
