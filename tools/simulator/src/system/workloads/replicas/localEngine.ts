/** What the engine's drivers would read through the replicas on one machine. */
import type { ChangeOutcome, EngineReading, MemberChange } from "@coterie/election"

import type { LocalEngine, LocalGroup, SeenMember } from "../../entries/modelEngine.ts"
import type { Process } from "../../world/Process.ts"
import { type Cluster, isUp, type Member, nameOf, type Replica } from "./Cluster.ts"
import type { Platform } from "./Platform.ts"

/** The engine that this process finds. */
export const localEngine = (platform: Platform, process: Process): LocalEngine => {
  const { random, world } = process
  const travel = () => process.sleep(random.between(1, world.isStormy && random.chance(0.05) ? 3000 : 10))
  const local = ({ name, url }: LocalGroup): Replica => {
    const self = platform.groups.get(name)?.replicas.find((replica) => replica.url === url)
    if (self === undefined || !isUp(self, world.timeline.now)) throw new Error("the connection was refused")
    return self
  }
  const send = async (change: MemberChange, cluster: Cluster, leader: Replica): Promise<ChangeOutcome> => {
    await travel()
    const detail = platform.step(process, cluster.group.name, JSON.stringify(change), () => {
      if (cluster.leader === leader) platform.rules.checkChange(change, cluster)
      return cluster.change(change, leader)
    })
    await travel()
    if (world.isStormy && random.chance(0.1)) return { _tag: "Unknown", detail: "the response was lost" }
    return detail === undefined ? { _tag: "Accepted" } : { _tag: "NotYet", detail }
  }
  return {
    status: (group) => {
      platform.count("status")
      const { heard, name: self, position } = local(group)
      platform.rules.noteRead(process, group.name, heard)
      return { ...heard, group: group.name, self, electing: heard.leader === undefined, applied: position }
    },
    read: async (group) => {
      platform.count("reading")
      await travel()
      const self = local(group)
      const { cluster, leader } = leaderFor(self)
      const members = cluster.members.map((member) => see(member, cluster, leader, self))
      const { isRival, position: end } = cluster
      const idOf = (replica: Replica) => cluster.memberOf(replica)?.id ?? replica.name
      const reading = { self: idOf(self), leader: idOf(leader), joinsAs: cluster.group.joinsAs }
      const onStep = (what: string) => {
        if (isRival) world.violate("rivalStep", `${group.name}: ${what} in the rival cluster of ${leader.name}`)
      }
      await travel()
      return {
        reading,
        members,
        end,
        isOpen: (address) => {
          const listener = platform.site.addresses.listenerAt(address)
          return listener !== undefined && cluster.reaches(self, listener)
        },
        onStart: (name) => onStep(`the start of ${name}`),
        send: (change) => {
          onStep(JSON.stringify(change))
          return send(change, cluster, leader)
        }
      }
    },
    inspect: (group, readsData) => {
      platform.count("inspection")
      return diagnose(local(group), readsData)
    }
  }
}

const leaderFor = (self: Replica) => {
  const { cluster } = self
  const leader = cluster?.leader
  if (cluster === undefined || leader === undefined || !cluster.reaches(leader, self))
    throw new Error("no leader has a majority")
  return { cluster, leader }
}

const see = (member: Member, cluster: Cluster, leader: Replica, self: Replica): SeenMember => {
  const { id, isVoter, peerAddress, replica } = member
  const isThere = replica?.peerAddress === peerAddress && [leader, self].every((one) => cluster.reaches(one, replica))
  // etcd's members refuse another cluster's requests.
  const answers = isThere && (replica.cluster === cluster || cluster.group.joinsAs === "voter")
  const seen = { id, name: nameOf(member), peerAddress, isVoter, answers }
  return answers
    ? {
        ...seen,
        clientAddress: new URL(replica.url).host,
        agrees: replica.cluster === cluster && !replica.listsOnlyItself,
        applied: replica.copyMillis === 0 ? Math.max(replica.position, positionFor(replica, cluster)) : 0,
        command: replica.command
      }
    : { ...seen, clientAddress: "", agrees: false, applied: 0, command: [] }
}

/** A reading waits a moment for a follower that is a few entries behind. */
const positionFor = (replica: Replica, cluster: Cluster) => (replica.cluster === cluster ? cluster.position : 0)

/**
 * Only a reading of the data shows a flaw, and only in a replica that has copied all of it. Data cannot be compared
 * beyond the leader's log.
 */
const diagnose = (self: Replica, readsData: boolean): EngineReading => {
  const { cluster } = self
  if (cluster === undefined) throw new Error("it has not joined")
  const { leader } = cluster
  const members = cluster.members.map((member) => {
    const { replica } = member
    const answers = replica !== undefined && cluster.isSeated(replica) && cluster.reaches(self, replica)
    const isCurrent = answers && replica.copyMillis === 0
    const isFlawed = isCurrent && replica.flaw !== undefined && replica.position <= cluster.position
    return { name: nameOf(member), canLead: member.isVoter, answers, isCurrent, isFlawed }
  })
  return {
    members: members.map(({ answers, name }) =>
      answers ? { name } : { name, silence: { cause: "refused", detail: "the connection was refused" } }
    ),
    groups: [
      {
        kind: "group",
        name: self.group,
        rule: "quorum",
        leader: leader?.name,
        copies: members.map(({ answers, canLead, isCurrent, name }) => ({
          member: name,
          canLead,
          state: isCurrent ? "current" : answers ? "behind" : "down"
        }))
      }
    ],
    findings: members
      .filter(({ isFlawed }) => readsData && isFlawed)
      .map(({ name }) => ({
        code: "simulated.dataDiffers",
        level: "problem",
        members: [name],
        summary: `the data of ${name} differs from the leader's`,
        impairs: "copy"
      })),
    unchecked: []
  }
}
