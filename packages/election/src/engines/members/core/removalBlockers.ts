/**
 * Why a member must not be removed or replaced now. The same rules hold before an operation begins and before each of
 * its changes.
 *
 * The engines' own checks are not enough: rqlite and NATS have none, and etcd overlooks a member that hangs.
 */
import { quorumSize } from "../../../core/quorumSize.ts"
import {
  isHealthyVoter,
  keepsSeat,
  lossByMoves,
  lossWith,
  type MemberRemoval,
  moveOf,
  type Roles,
  rolesIn,
  rolesInAddition,
  someNames,
  uncheckedFor
} from "./MemberRemoval.ts"
import type { MembersReading, Newcomer, ReplicaSet } from "./MembersReading.ts"

/** Something that forbids the next change, and what the operator can do about it. */
export interface Blocker {
  readonly problem: string
  readonly remedy: string
}

/** Fewer voters survive no failure. */
const votersMin = 3

/** Every blocker that the reading shows; none when the operation may go on. */
export const removalBlockers = (removal: MemberRemoval, reading: MembersReading): ReadonlyArray<Blocker> => {
  const roles = rolesIn(reading, removal)
  const isPending = removal.replacement !== undefined && roles.newcomer?.isVoter !== true
  const hasReturned = keepsSeat(removal, reading) && removal.isDead === true && roles.old?.answers === true
  if (hasReturned) return []
  return (roles.old === undefined && !isPending ? [dataIsLeft] : rules)
    .flatMap((rule) => rule({ ...roles, removal, reading }))
    .filter((found) => typeof found === "object")
}

/** Every blocker of adding a member while none leaves. */
export const additionBlockers = (newcomer: Newcomer, reading: MembersReading): ReadonlyArray<Blocker> => {
  const facts = { ...rolesInAddition(reading, newcomer), removal: { replacement: newcomer }, reading }
  return [permissionIsMissing, votersAreDown, foreignLearner, nameIsTaken, addressIsTaken]
    .flatMap((rule) => rule(facts))
    .filter((found) => typeof found === "object")
}

/** How many voters the group has in the end. */
export const votersAfter = ({ replacement }: MemberRemoval, { others }: Roles): number =>
  others.filter(({ isVoter }) => isVoter).length + (replacement === undefined ? 0 : 1)

type Facts = Roles & { readonly removal: MemberRemoval; readonly reading: MembersReading }
type Rule<Given = Facts> = (facts: Given) => Blocker | ReadonlyArray<Blocker> | false | undefined

/** The rules that take only these facts also apply to an addition. */
type JoinFacts = Omit<Facts, "removal"> & {
  readonly removal: Pick<MemberRemoval, "isDead"> & { readonly replacement?: Newcomer | undefined }
}

const isGone = ({ old, removal }: JoinFacts): boolean => old?.answers === false && removal.isDead === true

const permissionIsMissing: Rule<JoinFacts> = ({ reading: { missingPermission } }) =>
  missingPermission !== undefined && {
    problem: "the agents' user may not change the members",
    remedy: `grant it ${missingPermission}`
  }

const oldIsUnreachable: Rule = ({ old, removal }) =>
  old?.answers === false &&
  removal.isDead !== true && {
    problem: `${old.name} does not answer`,
    remedy: "start it, or add --dead if it is gone for good"
  }

const votersAreDown: Rule<JoinFacts> = (facts) => {
  const down = facts.others.filter(({ answers, isVoter }) => isVoter && !answers).map(({ name }) => name)
  // Removing a dead member only helps the others.
  if (down.length === 0 || (isGone(facts) && facts.removal.replacement === undefined)) return undefined
  return {
    problem: `${down.length === 1 ? "voter" : "voters"} ${someNames(down)} ${down.length === 1 ? "does" : "do"} not answer`,
    remedy: "start every other voter, or first take out one that is gone for good with --dead"
  }
}

const quorumIsLost: Rule = ({ newcomer, old, others, removal }) => {
  // A living member with a replacement leaves only after the replacement votes.
  const isNext = removal.replacement === undefined || old?.answers === false || newcomer?.isVoter === true
  const voters = [...others, ...(newcomer === undefined ? [] : [newcomer])].filter(({ isVoter }) => isVoter)
  const healthy = voters.filter(isHealthyVoter).length
  if (old === undefined || !isNext || voters.length === 0 || healthy >= quorumSize(voters.length)) return undefined
  const unfit = voters.filter((voter) => !isHealthyVoter(voter)).map(({ name }) => name)
  return {
    problem: `without ${old.name} there would be no quorum: ${healthy} of ${voters.length} voters answer and are caught up`,
    remedy: `start ${someNames(unfit)}, or wait until caught up`
  }
}

const tooFewVoters: Rule = (facts) => {
  const { old, removal } = facts
  const left = votersAfter(removal, facts)
  if (old?.isVoter !== true || left >= votersMin || removal.replacement?.wasListed === false) return undefined
  if (left === 0) return { problem: `${old.name} is the only voter`, remedy: "replace it instead" }
  const listed = removal.replacement === undefined ? "" : ` (${removal.replacement.name} is a member already)`
  return (
    removal.allowsFewer !== true && {
      problem: `only ${left === 1 ? "1 voter" : `${left} voters`} would be left, and any failure would then stop the group`,
      remedy: `replace ${old.name} with a new node${listed}, or add --allow-fewer`
    }
  )
}

const replacedHasNoVote: Rule = ({ old, removal }) =>
  removal.replacement !== undefined &&
  old?.isVoter === false && {
    problem: `${old.name} has no vote, and its replacement would get one`,
    remedy:
      removal.replacement.name === old.name
        ? `start ${old.name} as before, with an empty data directory`
        : `start ${removal.replacement.name} as ${old.name} was started, then decommission ${old.name}`
  }

const foreignLearner: Rule<JoinFacts> = ({ newcomer, others, reading, removal }) => {
  const learner = others.find(({ isVoter }) => !isVoter)
  if (reading.joinsAs !== "learner" || removal.replacement === undefined || newcomer !== undefined) return undefined
  return (
    learner && {
      problem: `${learner.name} is a learner already, and the engine admits one at a time`,
      remedy: `promote ${learner.name}, or decommission it`
    }
  )
}

const nameIsTaken: Rule<JoinFacts> = (facts) => {
  const { newcomer, old, others, removal } = facts
  const name = removal.replacement?.name
  if (name === undefined || newcomer !== undefined) return undefined
  const remedy = "give the new node another name"
  if (others.some((member) => member.name === name)) return { problem: `${name} is a member already`, remedy }
  return (
    name === old?.name &&
    old.answers && { problem: `${name} is still in use`, remedy: `${remedy}, or stop ${name} and add --dead` }
  )
}

const addressIsTaken: Rule<JoinFacts> = (facts) => {
  const { newcomer, old, others, removal } = facts
  if (newcomer !== undefined || removal.replacement === undefined) return undefined
  const staying = old === undefined || isGone(facts) ? others : [old, ...others]
  for (const [kind, flag] of [
    ["peerAddress", "--peer-port"],
    ["clientAddress", "--client-port"]
  ] as const) {
    const address = removal.replacement[kind]
    const owner = staying.find((member) => member[kind] === address && address !== "")
    if (owner !== undefined)
      return {
        problem: `${address} is the address of ${owner.name}`,
        remedy: `give the new node another --host or ${flag}`
      }
  }
  return undefined
}

const replicasHaveNoRoom: Rule = (facts) => {
  const { held, newcomer, old, removal } = facts
  if (old === undefined || keepsSeat(removal, facts.reading)) return undefined
  const awaitsNewcomer = removal.replacement !== undefined && newcomer?.answers !== true
  const isWaived = awaitsNewcomer || (isGone(facts) && removal.allowsFewer === true)
  const stuck = held.filter((set) => {
    const { isMisplaced, targets } = moveOf(set, old.id)
    return !set.isMoving && targets.length === 0 && (!isWaived || (isGone(facts) && isMisplaced))
  })
  const [first] = stuck
  if (first === undefined) return undefined
  const { isMisplaced, refusals } = moveOf(first, old.id)
  const why = refusals.length === 0 ? "" : `${stuck.length > 1 ? `; for ${first.name}` : ""}: ${refusals.join("; ")}`
  const remedies = [
    ...(refusals.length === 0 ? [] : ["fix that"]),
    "add a member that fits the placement",
    "lower the number of replicas",
    ...(isGone(facts) ? ["add --allow-fewer"] : [])
  ]
  return {
    problem: `no other member can take the replica of ${namesOf(stuck)}${why}`,
    remedy: isMisplaced
      ? "NATS chooses the new server by itself, so give each server that must not take it the tag !jetstream, and reload it"
      : remedies.join(", or ")
  }
}

/** The operation would otherwise stall once the new member has joined. */
const newcomerCannotHelp: Rule = ({ held, newcomer, old, reading, removal }) => {
  const { replacement } = removal
  if (old === undefined || replacement === undefined || newcomer?.answers === true) return undefined
  const stuck = (keepsSeat(removal, reading) ? [] : held).flatMap((set) => {
    const { newcomerRefusal, targets } = moveOf(set, old.id)
    return set.isMoving || targets.length > 0 || newcomerRefusal === undefined ? [] : [{ set, newcomerRefusal }]
  })
  return [...Map.groupBy(stuck, ({ newcomerRefusal }) => newcomerRefusal)].map(([refusal, same]) => ({
    problem: `${replacement.name} could not take the replica of ${namesOf(same.map(({ set }) => set))}: a server like ${old.name} ${refusal}`,
    remedy: `fix that before you start ${replacement.name}`
  }))
}

const movesMayLoseWrites: Rule = (facts) => {
  const loss = facts.removal.acceptsLoss === true ? undefined : lossByMoves(facts)
  return (
    loss !== undefined && {
      problem: loss,
      remedy: "upgrade NATS, or give them three replicas, or stop their publishers and add --accept-loss"
    }
  )
}

/** Sets of one or two replicas have no quorum without the dead member; `dataIsLost` covers them. */
const setsHaveNoQuorum: Rule = (facts) => {
  const weak = facts.held.filter(
    ({ copiesWanted, goodHolders }) => copiesWanted > 2 && goodHolders.length < quorumSize(copiesWanted)
  )
  return (
    isGone(facts) &&
    weak.length > 0 && {
      problem: `fewer than a majority of the replicas of ${namesOf(weak)} answer and are caught up`,
      remedy: "start the members that hold the other replicas, or wait until they are caught up"
    }
  )
}

const dataIsLost: Rule = (facts) => {
  const { reading, removal } = facts
  const loss = isGone(facts) && removal.acceptsLoss !== true ? lossWith(reading, facts) : undefined
  return (
    loss !== undefined && {
      problem: loss,
      remedy: `start ${removal.old.name} so that its data can move, or add --accept-loss`
    }
  )
}

/** A set that is not loaded cannot move, so it would be lost with the member. */
const dataIsNotLoaded: Rule = ({ old }) => {
  const sets = old?.answers === true ? (old.unloadedSets ?? []) : []
  return (
    sets.length > 0 && {
      problem: `${old?.name} has not loaded ${someNames(sets)}, and may hold the only copy`,
      remedy: "fix the cause that its log names, or stop it and add --dead --accept-loss"
    }
  )
}

/** Unknown means no. */
const factsAreUnread: Rule = (facts) =>
  facts.removal.acceptsUnchecked !== true &&
  uncheckedFor(facts.removal, facts).map(({ needs, what }) => ({
    problem: `could not check ${what}`,
    remedy: `that needs ${needs}; --accept-unchecked skips this check`
  }))

/** An engine may drop a member from its list, and leave it in its replica sets. */
const dataIsLeft: Rule = ({ held, reading, removal }) => {
  const { name } = removal.old
  const served = reading.leftovers?.find((node) => node.name === name)?.sets ?? []
  const sets = [...new Set([...held.map((set) => set.name), ...served])]
  return (
    sets.length > 0 && {
      problem: `${name} is no longer a member, but still holds ${sets.join(", ")}`,
      remedy: `if that lasts, copy what only ${name} has, then stop it and remove it from these streams`
    }
  )
}

/** Sets come in the order of their sizes, and a sentence must stay the same while they grow. */
const namesOf = (sets: ReadonlyArray<ReplicaSet>): string => someNames(sets.map(({ name }) => name).toSorted())

const rules: ReadonlyArray<Rule> = [
  permissionIsMissing,
  oldIsUnreachable,
  votersAreDown,
  quorumIsLost,
  tooFewVoters,
  replacedHasNoVote,
  foreignLearner,
  nameIsTaken,
  addressIsTaken,
  replicasHaveNoRoom,
  newcomerCannotHelp,
  movesMayLoseWrites,
  setsHaveNoQuorum,
  dataIsLost,
  dataIsNotLoaded,
  factsAreUnread
]
