/** Members that do not respond properly: one finding for each, with the remedy that fits its cause. */
import type { EngineMember, Finding, MemberSilence, ReplicaGroup, SilenceCause } from "@coterie/election"
import { rule } from "@coterie/election/rules"

import { tlsRemedy } from "../../../core/explainTls.ts"
import { namesOf } from "../agentsBeside.ts"
import { hostedStart } from "../hostedRemedies.ts"
import type { SharedFacts } from "../sharedFacts.ts"
import { groupNames, survives, takesPart, votersOf } from "../survival.ts"

type Explanation = Pick<Finding, "remedy" | "summary">
type UnreachableMember = EngineMember & { readonly at: string; readonly detail: string; readonly hasQuorum: boolean }

const explanations: Readonly<Record<SilenceCause, (member: UnreachableMember) => Explanation>> = {
  refused: ({ at, isReachedByPeers, name, silence }) =>
    isReachedByPeers === true
      ? {
          summary: `${name} refuses connections${at}, though the other members still count it as up`,
          remedy: "unless it has just stopped, check that it listens at the address that it announces to clients"
        }
      : {
          summary: `${name} does not answer: it refuses connections${at}`,
          remedy:
            silence?.isOfPeerPort === true
              ? `if it runs, check that the address that it announces to the other members leads to it; otherwise start ${name} (if it exits, read its log)`
              : `start ${name} (if it exits, read its log)`
        },
  timedOut: ({ at, isReachedByPeers, name }) => ({
    summary: `${name} does not answer in time${at}${peersSay(isReachedByPeers)}`,
    remedy: `check its host, its process${isReachedByPeers === true ? ", its disk, its limits of open files and connections," : ""} and the network to it`
  }),
  nameNotFound: ({ at, name }) => ({
    summary: `${name} does not answer${at}: that host name is not found`,
    remedy: "check DNS, and the address that it announces"
  }),
  certificate: ({ at, detail, name, silence }) =>
    silence?.isOfPeerPort === true
      ? {
          summary: `${name} runs${at}, but TLS from another member to it fails over a certificate (${detail})`,
          remedy: "correct the members' peer certificates, or the CA that they trust"
        }
      : {
          summary: `${name} runs${at}, but TLS to it fails over a certificate (${detail})`,
          remedy: tlsRemedy(detail) ?? "correct its certificate, or the CA and client certificate that Coterie uses"
        },
  login: ({ at, detail, name }) => ({
    summary: `${name} runs${at}, but rejects the credentials (${detail})`,
    remedy: "give Coterie's user the same password and permissions on every member"
  }),
  loading: ({ name }) => ({ summary: `${name} is still loading its data` }),
  staleAddress: ({ at, detail, hasQuorum, name }) => ({
    summary: `${name} is no longer${at === "" ? " at its address" : at} (${detail})`,
    remedy: hasQuorum
      ? "have it announce the address that it has now, or remove it"
      : "give it that address back, and keep its data"
  }),
  otherCluster: ({ at, detail, hasQuorum, name }) => ({
    summary: `the node${at} that should be ${name} belongs to another cluster (${detail})`,
    remedy: hasQuorum
      ? "keep clients away from it, and keep a copy of its data; if this cluster has the right data, remove the node and add it again"
      : "keep its data until this cluster has a quorum again, and find out which of the two has the data that you need"
  }),
  unknown: ({ at, isReachedByPeers, name }) => ({
    summary: `${name} does not answer${at}${peersSay(isReachedByPeers)}`,
    remedy: "check that it runs, and the network to it"
  })
}

const peersSay = (isReached: boolean | undefined): string => {
  if (isReached === undefined) return ""
  return isReached ? ", though the other members still count it as up" : ", and the other members cannot reach it"
}

/** An engine's own finding with a `cause` takes its place. */
export const unreachable = rule({
  code: "member.silent",
  // While a member loads, its clients fail, so even a short wait is no "ok".
  level: "problem",
  detect: (facts: SharedFacts) =>
    facts.reading.members.flatMap((member) =>
      member.silence !== undefined && facts.unreachable.has(member.name)
        ? [
            {
              members: [member.name],
              cause: member.silence.cause,
              member: unreachableMember(facts, member, member.silence)
            }
          ]
        : []
    ),
  summary: ({ cause, member }, facts) => explanations[cause](member).summary + riskOf(facts, member.name),
  remedy: ({ cause, member }, facts) => {
    const node = facts.retired?.find((name) => namesOf(member).includes(name))
    if (node !== undefined)
      return `it is being decommissioned, so leave it down; coterie decommission ${node} --dead takes it out`
    if (facts.isHosted === true && cause === "refused" && member.isReachedByPeers !== true)
      return hostedStart(member.name, facts.reading, facts.living)
    const { remedy } = explanations[cause](member)
    const wayOut = wayOutOf(facts, member, cause)
    return (
      member.remedy ??
      (remedy === undefined || wayOut === undefined ? remedy : `${remedy}, or if it is gone for good: ${wayOut}`)
    )
  },
  page: {
    meaning:
      "A member gives no usable response. The finding says if another failure would stop a group, and its `cause` in JSON says why the member is not responding.",
    seen: `By its cause:

- \`refused\`: nothing listens at its address.
- \`timedOut\`: it does not answer in time, or there is no route to it.
- \`nameNotFound\`: DNS does not have its name.
- \`certificate\`: the TLS handshake fails.
- \`login\`: it rejects the credentials, or denies a permission.
- \`loading\`: it says that it is still loading its data.
- \`staleAddress\`: another node answers at its address.
- \`otherCluster\`: the node at its address belongs to another cluster.
- \`unknown\`: only the other members say that it is gone.`,
    remedy:
      "Start the member, or wait while it loads. If it runs, check the network, the address that it announces, its certificate, and that Coterie's user has the same password and permissions on every member. Keep clients away from a node of another cluster. Remove a member only if it is gone for good, and the rest have a quorum."
  }
})

const unreachableMember = (
  { reading }: SharedFacts,
  member: EngineMember,
  { detail }: MemberSilence
): UnreachableMember => ({
  ...member,
  at: member.address === undefined || member.address === member.name ? "" : ` at ${member.address}`,
  detail,
  // Members can be added and removed only by a quorum.
  hasQuorum: reading.groups.every((group) => group.recovery === undefined || isWorking(group))
})

/** The command that removes a member which may be gone for good. */
const wayOutOf = (facts: SharedFacts, member: UnreachableMember, cause: SilenceCause): string | undefined => {
  const { hasQuorum, isReachedByPeers, name, removeCommand } = member
  const isGone =
    (isReachedByPeers !== true && ["refused", "staleAddress", "timedOut"].includes(cause)) ||
    (isReachedByPeers === false && ["nameNotFound", "unknown"].includes(cause))
  if (!isGone) return undefined
  const mayRemove = hasQuorum && cause !== "staleAddress" && !isAwaited(facts, name)
  return removeCommand ?? (mayRemove ? facts.ifGone?.(name) : undefined)
}

/** Whether it may hold the only copy of something, which its removal would give up. */
const isAwaited = ({ failing, reading }: SharedFacts, name: string): boolean =>
  failing?.has(name) === true ||
  reading.groups.some(
    ({ copies }) => copies.some(({ member }) => member === name) && copies.every(({ state }) => state === "down")
  )

const isWorking = (group: ReplicaGroup): boolean =>
  (group.leader !== undefined || group.rule === "vote") && survives(group, new Set())

/** Names the groups that work without the member, and have no voter to spare. */
const riskOf = ({ failing, reading: { groups } }: SharedFacts, name: string): string => {
  // The replicas do not show an outage that only the engine reports, so they may have stopped already.
  if (failing !== undefined) return ""
  const exposed = groups.filter((group) => {
    const voters = votersOf(group)
    const isMissing = voters.some((replica) => replica.member === name && !takesPart(group, replica))
    return isMissing && isWorking(group) && voters.some(({ member }) => !survives(group, new Set([member])))
  })
  return exposed.length === 0 ? "" : `; if another member fails, ${groupNames(exposed)} will stop`
}
