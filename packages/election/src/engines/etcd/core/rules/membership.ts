/** Membership changes that were started but not finished. */
import { listed } from "../../../diagnosis/core/names.ts"
import { type Detection, rule } from "../../../diagnosis/core/rule.ts"
import { canSpare } from "../../../raft/core/view/ClusterView.ts"
import { replacing } from "../../../raft/core/wording.ts"
import { advise, credentialsNote, currentVoters, recovery } from "../advice.ts"
import { type EtcdFacts, type EtcdView, hasNotJoined } from "../EtcdFacts.ts"

type Member = EtcdView["members"][number]

/** Time for an operator to start a learner that she has added, and to promote it. */
const learnerMillisMax = 3_600_000

const portOf = (address = ""): string | undefined => /:(\d+)$/.exec(address)?.[1]

/** Whether a peer address has the port at which every member that has joined takes clients. */
const hasClientPort = ({ members }: EtcdView, peerAddress: string): boolean =>
  members.every((member) => hasNotJoined(member) || portOf(member.origin) === portOf(peerAddress))

/** Only a quorum can change the list of members. */
const undoAddition = ({ leader, members, running }: EtcdView, id: string): string => {
  if (leader !== undefined) return `run etcdctl member remove ${id}`
  const joined = members.filter((member) => !hasNotJoined(member))
  if (joined[0] !== undefined && joined.length === 1)
    return `no quorum is left to correct it, so back up the data directory of ${joined[0].name}, and restart it once with --force-new-cluster`
  return running.length < joined.length
    ? `bring the other members back, and then run etcdctl member remove ${id}`
    : `no quorum is left to correct it, so ${recovery}`
}

/** A peer port does not say which member it is, and etcd accepts a second name for a member's address. */
const finishAddition = (view: EtcdView, { peerAddress, peerPort }: Member): string => {
  if (peerPort !== undefined && peerPort.state !== "refused")
    return "check whether that address leads to another member; if not, check its log, its --initial-cluster, its peer certificates and the network"
  const hint = hasClientPort(view, peerAddress) ? "the other members use that port for clients; " : ""
  const reach = peerPort === undefined ? "check that URL's scheme and port, and the firewall; " : ""
  return `${hint}if that URL is right, ${reach}start it with --initial-cluster-state=existing, and move the data directory of an earlier membership aside first; if it exits, read its log`
}

const seenAt = ({ peerPort }: Member): string => {
  if (peerPort === undefined) return "no etcd peer answers from here"
  return peerPort.state === "refused" ? "nothing listens" : "a node answers"
}

const notStarted = rule({
  code: "etcd.notStarted",
  level: "problem",
  detect: ({ members }: EtcdView) =>
    members
      .filter((member) => hasNotJoined(member) && member.silence?.cause !== "otherCluster")
      .map((member) => ({
        members: [member.name],
        cause: "unknown" as const,
        lasts: member.isVoter ? 0 : learnerMillisMax,
        member
      })),
  summary: ({ member }) =>
    `${member.isVoter ? "voter" : "learner"} ${member.name} was added at ${member.peerOrigin ?? member.peerAddress}, where ${seenAt(member)}, and has not joined`,
  remedy: ({ member }, view) =>
    `${member.isVoter ? "the quorum counts it; " : ""}${finishAddition(view, member)}; if the addition was a mistake, ${undoAddition(view, member.id)}`,
  page: {
    meaning:
      "A member was added, and has never joined. A voter counts towards the quorum all the same. Agents give a learner an hour.",
    seen: "The list of members has neither a name nor a client URL for it. Coterie asks its peer port whether anything runs there.",
    remedy:
      "Start the member with `--initial-cluster-state=existing` and an empty data directory, and read its log if it exits. If the addition was a mistake, run `etcdctl member remove`."
  }
})

const clusterIdMismatch = rule({
  code: "etcd.clusterIdMismatch",
  level: "problem",
  detect: ({ members }: EtcdView) =>
    members
      .filter((member) => hasNotJoined(member) && member.silence?.cause === "otherCluster")
      .map(({ name, peerAddress }) => ({ members: [name], cause: "otherCluster" as const, peerAddress })),
  summary: ({ members, peerAddress }) =>
    `the node at ${peerAddress}, which was added as ${listed(members)}, runs with another cluster id`,
  remedy: ({ members }, view) =>
    `stop it, move its data directory aside${canSpare(view, members) ? "" : " and keep that"}, and start it with --initial-cluster-state=existing and the --initial-cluster that member add printed`,
  page: {
    meaning:
      "A new member has founded a cluster of its own, because it started with the state `new` or with an old data directory. The other members ignore it.",
    seen: "Its peer port gives another cluster id.",
    remedy:
      "Stop it, and move its data directory aside. Start it with `--initial-cluster-state=existing` and the `--initial-cluster` that `etcdctl member add` printed."
  }
})

const promote = (id: string, facts: EtcdFacts) =>
  advise(facts, "promote it", [currentVoters(facts), `member promote ${id}`])

const learner = rule({
  code: "etcd.learner",
  level: "problem",
  lasts: learnerMillisMax,
  detect: ({ leader, running }: EtcdFacts) =>
    running
      .filter(
        ({ isVoter, last, state }) => leader !== undefined && !isVoter && state === "current" && last.lacksVote !== true
      )
      .map(({ id, name }) => ({ members: [name], id })),
  summary: ({ members }) =>
    `${listed(members)} has caught up, but is still a learner: it has no vote, and refuses writes`,
  remedy: ({ id }, facts) => promote(id, facts).remedy,
  command: ({ id }, facts) => promote(id, facts).command,
  page: {
    meaning:
      "A learner has caught up. Until it is promoted, it has no vote, and refuses clients' writes and linearizable reads. It is a note, which agents turn into a problem after an hour.",
    seen: "The list of members marks it as a learner, and its status shows that it has applied the log.",
    remedy: `Run \`etcdctl member promote\`. ${credentialsNote} If it is meant to stay a learner, mute this code.`
  }
})

const noVote = rule({
  code: "etcd.noVote",
  level: "problem",
  detect: ({ running }: EtcdView) =>
    running.filter(({ last }) => last.lacksVote === true).map(({ name }): Detection => ({ members: [name] })),
  summary: ({ members }) =>
    `${listed(members)} is listed as a voter, but by its metrics it is still a learner without a vote`,
  remedy: ({ members }, view) => `etcd refuses to promote it; ${replacing(view, members)}`,
  page: {
    meaning:
      "A member is listed as a voter, but has no vote. In older versions, `etcdctl member update` on a learner causes that.",
    seen: "Its status calls it a voter, and its `/metrics` call it a learner.",
    remedy: "etcd refuses to promote the member, so replace it."
  }
})

const downgrading = rule({
  code: "etcd.downgrading",
  level: "problem",
  lasts: 24 * 3_600_000,
  detect: ({ running }: EtcdView) =>
    running
      .flatMap(({ last }) => last.status?.downgradeTo ?? [])
      .slice(0, 1)
      .map((version) => ({ members: [], version })),
  summary: ({ version }) => `a downgrade to ${version} is enabled`,
  remedy: (_, { leader }) => (leader === undefined ? undefined : "finish it, or run etcdctl downgrade cancel"),
  page: {
    meaning: "A downgrade is enabled. It is a note, and becomes a problem after 24 hours.",
    seen: "The members' status has the target version.",
    remedy: "Finish the downgrade, or run `etcdctl downgrade cancel`."
  }
})

export const memberRules = [notStarted, clusterIdMismatch, learner, noVote, downgrading]
