/** What only etcd can know to be wrong. Read in etcd 3.7, measured on 3.4.23 and 3.7.4. */
import type { EngineReading, Finding, Unchecked } from "../../../EngineReading.ts"
import { canSpare, type ClusterView, clusterView, type RunningMember } from "../../raft/core/clusterView.ts"
import { judgeSurvey } from "../../raft/core/judgeSurvey.ts"
import { type EngineVerdict, listed, namesOf, reconciling, replacing } from "../../raft/core/raftReading.ts"
import type { ListedMember } from "../../raft/RaftSurvey.ts"
import type { EtcdState, EtcdSurvey } from "../EtcdSurvey.ts"
import { compareHashes } from "./compareHashes.ts"
import { electionHint } from "./electionHint.ts"
import { flagFindings } from "./flagFindings.ts"
import { progressFindings } from "./progressOf.ts"
import { resourceFindings } from "./resourceFindings.ts"
import { type Advise, quotaOf, spaceFindings } from "./spaceFindings.ts"

type View = ClusterView<EtcdState>
type Member = RunningMember<EtcdState>

/** How to go on without a majority. */
export const recovery =
  "back up every data folder, and restore a snapshot, or start the most recent member with --force-new-cluster"

/** The reading of one cluster. */
export const judgeEtcdSurvey = (group: string, survey: EtcdSurvey): EngineReading => {
  const [view, { data }] = [clusterView(survey), survey]
  const verdict = judgeEtcd(view, survey.hasLogin === true || survey.local.startsWith("https:"))
  if (data === undefined) return judgeSurvey(group, { survey, view }, verdict)
  const hashes = view.running.flatMap((member) => {
    const hash = data.hashes.get(member.id)
    return hash === undefined ? [] : [{ member, value: hash.value, compacted: hash.compacted }]
  })
  const { findings, unchecked } = compareHashes(view, hashes)
  const more = [
    ...flagFindings(view, data.flags, data.ports),
    ...gatewayFindings(view, new Set(data.brokenGateways))
  ]
  return judgeSurvey(group, { survey, view }, verdict, { findings: [...findings, ...more], unchecked })
}

/** Judges a cluster. Where `etcdctl` would need a login or certificates, a remedy names the call, and there is no command. */
export const judgeEtcd = (view: View, needsCredentials: boolean): EngineVerdict => {
  const advise: Advise = (remedy, ...calls) => {
    const lines = calls.map(
      ([to, call]) => `etcdctl --endpoints=${to.map(({ origin }) => origin).join(",")} ${call}`
    )
    const command = lines.join(" && ")
    // A member chooses its own URL, and the command goes to a shell.
    const isPlain = lines.every((line) => /^[\w ,./:=-]+$/.test(line))
    return needsCredentials || !isPlain
      ? { remedy: `${remedy} (${command}, with your credentials)` }
      : { remedy, command }
  }
  return {
    engine: "etcd",
    series: /^\d+\.\d+/,
    recovery,
    findings: [
      ...isolated(view),
      ...foreign(view),
      ...peerPortClosed(view),
      ...peerPortBlocked(view),
      ...peerSchemes(view),
      ...spaceFindings(view, advise),
      ...stalls(view),
      ...stuckInOldTerm(view),
      ...divergence(view),
      ...unstarted(view),
      ...notServing(view),
      ...progressFindings(view),
      ...learners(view, advise),
      ...missingVotes(view),
      ...downgrade(view),
      ...electionHint(view),
      ...resourceFindings(view)
    ],
    unchecked: unchecked(view)
  }
}

/** Whether a read has failed that may succeed after an election, or revisions differ that may only have been read at different times. */
export const isUnsureOfEtcd = ({ leader, running }: View): boolean =>
  leader !== undefined &&
  (running.some(({ last }) => last.isConfirmed === false) ||
    (running.every(({ first, last }) => first === last) &&
      new Set(running.flatMap(({ last }) => last.revision ?? [])).size > 1))

/** For one look only: once gRPC has worked, the gateway is not tried again. */
const gatewayFindings = ({ running }: View, broken: ReadonlySet<string>): ReadonlyArray<Finding> =>
  running
    .filter(({ origin }) => broken.has(origin))
    .map(({ name }) => ({
      code: "etcd.gatewayFails",
      level: "problem",
      members: [name],
      summary: `${name} serves gRPC, but its JSON gateway cannot connect to it, so HTTP clients fail`,
      remedy:
        "the gateway uses --cert-file as its client certificate, so check that it has the usage clientAuth and a CA in --trusted-ca-file"
    }))

/** Members without a leader, beside a majority that may well run: we may be on their side of a partition. */
const isolated = ({ leader, members, running }: View): ReadonlyArray<Finding> => {
  const voters = members.filter(({ isVoter }) => isVoter)
  const unseen = voters.filter(
    ({ origin, peerPort, silence }) =>
      origin !== undefined &&
      peerPort === undefined &&
      (silence?.cause === "timedOut" || silence?.cause === "unknown")
  )
  if (leader !== undefined || running.length === 0 || 2 * unseen.length <= voters.length) return []
  return [
    {
      code: "etcd.isolated",
      level: "outage",
      members: namesOf(unseen),
      cause: "timedOut",
      impairs: "view",
      summary: `${listed(namesOf(running))} ${running.length === 1 ? "finds" : "find"} no quorum, and ${listed(namesOf(unseen))} do not answer from here: they hang, are down, or are cut off from this side`,
      remedy: `run check on their hosts; if they have a leader, mend the network; if not, bring them back with their data; only if they are gone for good, ${recovery}`
    }
  ]
}

/** A member whose disk or outgoing connections hang still shows a leader in its status. */
const stalls = ({ leader, running }: View): ReadonlyArray<Finding> => {
  const failing = running.filter(({ last }) => last.isConfirmed === false && last.leader === leader?.id)
  if (leader === undefined || failing.length === 0) return []
  if (!running.some(({ last }) => last.isConfirmed === true))
    return [
      {
        code: "etcd.noCommit",
        level: "outage",
        members: [leader.name],
        summary: `${leader.name} leads, but no member completes a linearizable read, so writes fail too`,
        remedy: `check the disk of ${leader.name}, and the network to it from the other members`
      }
    ]
  return failing
    .filter(({ first, last }) => first !== last)
    .map(({ id, name }) => ({
      code: "etcd.stalled",
      level: "problem",
      members: [name],
      summary: `${name} knows the leader, but completes no linearizable read, so its clients wait`,
      remedy: running.some(({ last }) => (last.links.get(id) ?? "up") !== "up")
        ? "other members have no connection to it, so check the firewall at its peer port, and the network in both directions"
        : "unless it is catching up, check its disk, and the network in both directions"
    }))
}

/** Any message of a later term ends a member's own, unless its Raft loop waits for the disk. A member that is cut off names no leader. */
const stuckInOldTerm = ({ leader, running }: View): ReadonlyArray<Finding> => {
  const lead = leader?.answers?.first
  if (leader === undefined || lead?.log === undefined) return []
  const { term } = lead.log
  return running
    .filter(
      ({ first, last }) => first !== last && last.leader !== undefined && (last.log?.term ?? term) < term
    )
    .filter(({ id, last }) => last.links.get(leader.id) === "up" && lead.links.get(id) === "up")
    .map(({ name }) => ({
      code: "etcd.stalled",
      level: "problem",
      members: [name],
      summary: `${name} is connected to the leader ${leader.name}, but is stuck in an earlier term, as when its disk hangs, so its clients wait`,
      remedy: "check its disk; if that works, check the network in both directions"
    }))
}

/** A linearizable read never returns a lower revision than one that ended before it began. */
const divergence = (view: View): ReadonlyArray<Finding> => {
  const read = view.running.filter(({ first, last }) => first !== last && last.revision !== undefined)
  const earlier = Math.max(0, ...read.map(({ first }) => first.revision ?? 0))
  const low = read.filter(({ last }) => (last.revision ?? 0) < earlier)
  if (low.length === 0) return []
  const high = read.filter((member) => !low.includes(member))
  const [few, many] = low.length > high.length ? [high, low] : [low, high]
  return [
    {
      code: "etcd.diverged",
      impairs: "copy",
      level: "problem",
      members: namesOf(few),
      summary: `the data of ${listed(namesOf(few))} differs from that of ${listed(namesOf(many))}: the same log has led to different revisions`,
      remedy: `compare them with etcdctl endpoint hashkv --cluster; ${reconciling(view, namesOf(few))}`
    }
  ]
}

/** Time for an operator to start a learner that she has added, and to promote it. */
const learnerMillisMax = 3_600_000

/** A member publishes its client URLs when it first joins. */
export const hasNotJoined = ({ id, name, origin }: Pick<ListedMember, "id" | "name" | "origin">): boolean =>
  origin === undefined && id === name

const portOf = (address = ""): string | undefined => /:(\d+)$/.exec(address)?.[1]

/** Whether a peer address has the port at which every member that has joined takes clients. */
const hasClientPort = (members: View["members"], peerAddress: string): boolean =>
  members.every((member) => hasNotJoined(member) || portOf(member.origin) === portOf(peerAddress))

/** Only a quorum can change the list of members. */
const undoAddition = ({ leader, members, running }: View, id: string): string => {
  if (leader !== undefined) return `run etcdctl member remove ${id}`
  const [only, second] = members.filter((member) => !hasNotJoined(member))
  if (only !== undefined && second === undefined)
    return `no quorum is left to correct it, so back up the data folder of ${only.name}, and restart it once with --force-new-cluster`
  return running.length < members.filter((member) => !hasNotJoined(member)).length
    ? `bring the other members back, and then run etcdctl member remove ${id}`
    : `no quorum is left to correct it, so ${recovery}`
}

const unstarted = (view: View): ReadonlyArray<Finding> =>
  view.members
    .filter((member) => hasNotJoined(member) && member.silence?.cause !== "otherCluster")
    .map(({ id, isVoter, name, peerAddress, peerOrigin, peerPort }) => {
      // A peer port does not say which member it is, and etcd accepts a second name for a member's address.
      const answers = peerPort !== undefined && peerPort.state !== "refused"
      const start = `${peerPort === undefined ? "check that URL's scheme and port, and the firewall; " : ""}start it with --initial-cluster-state=existing, and move the data folder of an earlier membership aside first; if it exits, read its log`
      const hint = hasClientPort(view.members, peerAddress)
        ? "the other members use that port for clients; "
        : ""
      const mend = answers
        ? "check whether that address leads to another member; if not, check its log, its --initial-cluster, its peer certificates and the network"
        : `${hint}if that URL is right, ${start}`
      const seen = answers
        ? "a node answers"
        : peerPort === undefined
          ? "no etcd peer answers from here"
          : "nothing listens"
      return {
        code: "etcd.notStarted",
        level: isVoter ? "problem" : "note",
        problemAfterMillis: learnerMillisMax,
        members: [name],
        cause: "unknown",
        summary: `${isVoter ? "voter" : "learner"} ${name} was added at ${peerOrigin ?? peerAddress}, where ${seen}, and has not joined${isVoter ? "; the quorum counts it" : ""}`,
        remedy: `${mend}; if the addition was a mistake, ${undoAddition(view, id)}`
      }
    })

/** A new member that starts with the state `new`, or with an old data folder, founds a cluster of its own. */
const foreign = (view: View): ReadonlyArray<Finding> =>
  view.members
    .filter((member) => hasNotJoined(member) && member.silence?.cause === "otherCluster")
    .map(({ name, peerAddress }) => ({
      code: "etcd.clusterIdMismatch",
      level: "problem",
      members: [name],
      cause: "otherCluster",
      summary: `the node at ${peerAddress}, which was added as ${name}, runs with another cluster id, so the members ignore it`,
      remedy: `stop it, move its data folder aside${canSpare(view, [name]) ? "" : " and keep that"}, and start it with --initial-cluster-state=existing and the --initial-cluster that member add printed`
    }))

/** After a start, etcd answers clients only once a quorum has taken its announcement. With a working connection to the leader, a firewall is likelier. */
const notServing = ({ leader, members }: View): ReadonlyArray<Finding> =>
  members
    .filter(
      ({ isReachedByPeers, peerPort, silence }) =>
        peerPort?.state === "answers" &&
        ((silence?.cause === "timedOut" && (leader === undefined || isReachedByPeers === false)) ||
          (silence?.cause === "refused" && isReachedByPeers === false))
    )
    .map(({ name }) => ({
      code: "etcd.notServing",
      level: "problem",
      members: [name],
      cause: "timedOut",
      summary: `${name} runs, but serves no clients and takes part in no quorum`,
      remedy: `${leader === undefined ? "restore the quorum; if enough members run, " : ""}check its log, its peer URLs and peer certificates, and the network to the other members`
    }))

/** etcd takes a member's peer URL from the list, and ignores a change of its flags. Such a member may still work, over the connections that it opens. */
const peerPortClosed = ({ leader, running }: View): ReadonlyArray<Finding> =>
  running
    .filter(({ peerPort }) => peerPort?.state === "refused")
    .map(({ id, name, peerAddress }) => ({
      code: "etcd.peerPortClosed",
      level: "problem",
      members: [name],
      summary: `${name} runs, but its peer address ${peerAddress} refuses connections`,
      remedy: `check its --listen-peer-urls and its firewall; if that address is out of date, ${leader === undefined ? "bring it back or restore the quorum first; then " : ""}run etcdctl member update ${id} with the right --peer-urls`
    }))

/** The host of a process that hangs still accepts connections at both ports. */
const peerPortBlocked = ({ members }: View): ReadonlyArray<Finding> =>
  members
    .filter(({ isReachedByPeers, peerPort }) => peerPort?.state === "blocked" && isReachedByPeers === false)
    .map(({ name, peerAddress }) => ({
      code: "etcd.peerPortClosed",
      level: "problem",
      members: [name],
      cause: "timedOut",
      summary: `${name} accepts connections at its client port, but serves no clients: neither the other members nor Coterie can connect to its peer address ${peerAddress}`,
      remedy: "check the firewall at that port, in both directions, and that the address is still its own"
    }))

/** As when a member gets TLS between peers, and nobody updates its entry in the list. */
const peerSchemes = ({ leader, members }: View): ReadonlyArray<Finding> =>
  members
    .filter(({ peerPort }) => peerPort?.state === "otherScheme")
    .map(({ id, name, peerOrigin = "", silence }) => ({
      code: "etcd.peerScheme",
      level: "problem",
      members: [name],
      cause: silence?.cause,
      summary: `the cluster knows ${name} at ${peerOrigin}, but that port ${peerOrigin.startsWith("https:") ? "has no" : "demands"} TLS`,
      remedy: `give its --listen-peer-urls that scheme${leader === undefined ? "" : `, or run etcdctl member update ${id} with its new --peer-urls`}`
    }))

const learners = ({ leader, running }: View, advise: Advise): ReadonlyArray<Finding> => {
  const voters = running.filter(({ isVoter, state }) => isVoter && state === "current")
  const promotion = ({ id, name }: Member): Finding => ({
    code: "etcd.learner",
    level: "note",
    problemAfterMillis: learnerMillisMax,
    members: [name],
    // Like a silent member, it is of no use to clients.
    cause: "unknown",
    summary: `${name} has caught up, but is still a learner: it has no vote, and refuses clients' writes and linearizable reads`,
    ...advise("promote it", [voters, `member promote ${id}`])
  })
  return running
    .filter(({ isVoter, state }) => leader !== undefined && !isVoter && state === "current")
    .filter(({ last }) => last.lacksVote !== true)
    .map(promotion)
}

const missingVotes = (view: View): ReadonlyArray<Finding> =>
  view.running
    .filter(({ last }) => last.lacksVote === true)
    .map(({ name }) => ({
      code: "etcd.noVote",
      level: "problem",
      members: [name],
      summary: `${name} is listed as a voter, but by its metrics it is still a learner without a vote, as after member update on a learner`,
      remedy: `etcd refuses to promote it; ${replacing(view, [name])}`
    }))

const downgrade = ({ leader, running }: View): ReadonlyArray<Finding> =>
  running
    .flatMap(({ last }) => last.status?.downgradeTo ?? [])
    .slice(0, 1)
    .map((version) => ({
      code: "etcd.downgrading",
      level: "note",
      problemAfterMillis: 24 * 3_600_000,
      members: [],
      summary: `a downgrade to ${version} is enabled`,
      remedy: leader === undefined ? undefined : "finish it, or run etcdctl downgrade cancel"
    }))

const unchecked = ({ running }: View): ReadonlyArray<Unchecked> => {
  const blind = running.filter(({ last }) => last.metrics === undefined)
  const quota = blind.some((member) => quotaOf(member) === undefined) ? "quota, " : ""
  const metrics = {
    what: `the ${quota}file descriptors and peer connections of ${listed(namesOf(blind))}`,
    needs: "/metrics at the client URL"
  }
  return [
    ...(blind.length === 0 ? [] : [metrics]),
    {
      what: "whether your own requests succeed: their logins, rights, sizes, watches and leases",
      needs: "their own errors"
    }
  ]
}
