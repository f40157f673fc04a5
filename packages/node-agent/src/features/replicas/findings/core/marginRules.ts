/**
 * These rules report a platform that works now, but may not survive the next failure. They apply only where the agents
 * keep the registry.
 */
import { listed, plural, type Rule, rule } from "@coterie/election/rules"

import { crowdedZone } from "../../../../core/crowdedZone.ts"
import type { Round } from "../../scheduler/core/Round.ts"
import { isGivenUp, type NodeStatus, replicasIn, responds } from "../../state/core/ClusterState.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"
import { excessOf } from "../../state/core/hostFaults.ts"
import { groupsThat } from "./groupsThat.ts"

const machinesIn = ({ cluster: { entries, nodes } }: Round) =>
  entries === undefined ? [] : [...nodes.values()].filter(responds)

/** The zone that voters on these nodes cannot do without. */
const vitalZone = (voters: ReadonlyArray<string>, round: Round): string | undefined =>
  crowdedZone(
    voters.map((id) => round.cluster.nodes.get(id)?.zone),
    machinesIn(round).map(({ zone }) => zone)
  )

/** The three groups that take the most space on the node, largest first. */
const largestOn = ({ groupReports }: NodeStatus): ReadonlyArray<string> =>
  [...groupReports]
    .map(([group, { replicas }]) => ({
      group,
      bytes: replicas.reduce((sum, { sizeBytes = 0 }) => sum + sizeBytes, 0)
    }))
    .filter(({ bytes }) => bytes > 0)
    .toSorted((one, other) => other.bytes - one.bytes || (one.group < other.group ? -1 : 1))
    .slice(0, 3)
    .map(({ group }) => group)

const waitingOn = (node: NodeStatus) => replicasIn(node).filter(({ awaitsRoom }) => awaitsRoom === true)

export const diskFull = rule({
  code: "replicas.diskFull",
  level: "problem",
  atStop: "tolerated",
  detect: (round: Round) =>
    machinesIn(round)
      .filter((node) => excessOf(node) > 0 || waitingOn(node).length > 0)
      .map((node) => ({ members: [], subject: node.id, node })),
  summary: ({ node, subject }) => {
    const [first] = waitingOn(node).toSorted((one, other) => (one.sizeBytes ?? 0) - (other.sizeBytes ?? 0))
    const state = excessOf(node) > 0 ? "is more than 95 % full" : "has been full"
    return `the replicas' disk on ${subject} ${state}${first === undefined ? "" : `, and ${plural(waitingOn(node).length, "replica")} cannot start yet (${first.group}: ${first.problem})`}`
  },
  remedy: ({ node }) => {
    if (excessOf(node) <= 0)
      return "the replicas start again by themselves, one at a time; if they keep waiting, free more space, or enlarge the disk"
    const largest = largestOn(node)
    const free = node.disk?.freeBytes === 0 ? "free some space (or inodes, if df -i shows none)" : "free some space"
    // A new machine cannot take the replica of a group that has lost its quorum.
    const room =
      waitingOn(node).length > 0
        ? "or enlarge the disk"
        : "enlarge the disk, or add a machine that can take its replicas"
    return largest.length === 0
      ? `${free}, ${room}`
      : `${free}, ${room}; of its groups, ${listed(largest)} ${largest.length === 1 ? "takes" : "take"} the most space, and coterie group delete NAME --purge gives a group up`
  },
  page: {
    meaning:
      "The replicas on a node may soon be unable to write, or have been stopped because the disk was full. The agents move them away, if another node has room and their groups have a quorum. Stopped replicas start again by themselves once there is room.",
    seen: "The node's host measures the disk of `replicas.host.directory`. A disk without free inodes counts as full.",
    remedy:
      "Free some space, enlarge the disk, or add a machine. `coterie group delete NAME --purge` frees a group's space at once, and `coterie group discard GROUP --old` gives up the old replicas of a restore."
  }
})

/** The replicas that wait for room, by node. */
export const waitingForRoom = (round: Round) => new Map(machinesIn(round).map((node) => [node.id, waitingOn(node)]))

const awaitingVotes = (round: Round): ReadonlyArray<string> =>
  machinesIn(round).flatMap(({ awaitsVote, id }) => (awaitsVote === true && !isGivenUp(id, round.cluster) ? id : []))

const awaitsVote = rule({
  code: "replicas.awaitsVote",
  level: "note",
  detect: (round: Round) => awaitingVotes(round).map((subject) => ({ members: [], subject })),
  summary: ({ subject }) => `agent ${subject} is waiting for its vote in the agents' own election`,
  remedy: ({ subject }) =>
    `stop no other agent until it votes; if that takes more than a minute, run coterie status on ${subject}`,
  page: {
    meaning: "A new or reinstalled agent cannot vote yet, so the agents may not survive the loss of another voter.",
    seen: "The agent tells the coordinator that it should have a vote, and has none.",
    remedy: "Wait. The agents add the vote by themselves, if all of them have `decommission.enabled`."
  }
})

const weakVoters = rule({
  code: "replicas.weakAgentVoters",
  level: "note",
  detect: (round: Round) => {
    if (awaitingVotes(round).length > 0) return []
    const zone = vitalZone(round.agentVoters, round)
    const areTooFew = round.agentVoters.length < 3 && machinesIn(round).length >= 3
    return areTooFew || zone !== undefined ? [{ members: [], zone: areTooFew ? undefined : zone }] : []
  },
  summary: ({ zone }, { agentVoters }) =>
    `the agents' voters (${agentVoters.toSorted().join(", ")}) would not survive the loss of ${zone === undefined ? "one machine" : `zone ${zone}`}`,
  remedy: ({ zone }) => (zone === undefined ? "give three machines a vote" : "move a vote to another zone"),
  page: {
    meaning:
      "One failure can leave the agents without a coordinator. The groups would keep running, but none would be repaired.",
    seen: "The agents have fewer than three voters. Or the machines are in at least three zones, and one zone has half of the votes or more.",
    remedy:
      "Change `election.voters` on every agent, by one voter at a time. A vote that the agents have moved returns to its zone by itself, after `replicas.replaceAfter`."
  }
})

/** A group that has too few or too many voters is reported as such, or is moving. */
const vitalZoneOf = ({ voters, wanted }: CoordinatedGroup, round: Round): string | undefined =>
  voters.length === wanted
    ? vitalZone(
        voters.map(({ node = "" }) => node),
        round
      )
    : undefined

const crowdedGroups = rule({
  code: "replicas.crowdedZone",
  level: "note",
  detect: groupsThat((group, round) => vitalZoneOf(group, round) !== undefined),
  summary: ({ first, named }, round) =>
    `${named} would not survive the loss of one zone (${first.group}: zone ${vitalZoneOf(first, round)})`,
  remedy: ({ first: { group, voters } }) =>
    voters.length === 4
      ? `give ${group} three or five replicas`
      : `coterie why replicas ${group} says what happens next`,
  page: {
    meaning: "One zone's outage would stop a group's writes.",
    seen: "The machines are in at least three zones, and one zone has half of a group's voters or more.",
    remedy:
      "The agents spread the voters by themselves, unless balancing is paused or no machine in another zone can take one. Four voters need four zones."
  }
})

export const marginRules: ReadonlyArray<Rule<Round>> = [diskFull, awaitsVote, weakVoters, crowdedGroups]
