/** What the members keep refusing or failing to do for each other, by their own counts. */
import { type Detection, fewOf, rule } from "@coterie/election/rules"

import type { Refusal } from "../../ClusterSurvey.ts"
import { isOngoing } from "../aclLog.ts"
import { type Answer, countOf, moment, riseOf, type Server, type ServerFacts } from "../facts/serverFacts.ts"
import { parseAddress } from "../replies.ts"

interface Member {
  readonly address: string
  readonly answer?: { readonly refusals?: ReadonlyArray<Refusal> | undefined } | undefined
}

type PeerFacts = ServerFacts & { readonly sentinels?: ReadonlyArray<Member> }

interface Failure extends Detection {
  /** Completes the sentence after "keeps". */
  readonly fault: string
  readonly remedy: string
}

const spelled = (command: string): string => command.replace("|", " ").toUpperCase()

const refused = ({ sentinels = [], servers }: PeerFacts): ReadonlyArray<Failure> => {
  const members = [...servers, ...sentinels.map((one) => ({ name: one.address, ...one }))]
  const hosts = new Set(members.map(({ address }) => parseAddress(address).host))
  const found = members.flatMap(({ answer, name }) =>
    (answer?.refusals ?? [])
      .filter((refusal) => isOngoing(refusal) && (refusal.host === undefined || hosts.has(refusal.host)))
      .map((refusal) => ({ name, refusal }))
  )
  return [...Map.groupBy(found, ({ refusal }) => `${refusal.user} ${refusal.permission}`)].flatMap(
    ([subject, same]) =>
      same.slice(0, 1).map(({ refusal: { command, user } }) => ({
        members: [...new Set(same.map(({ name }) => name))],
        subject,
        lasts: moment,
        fault: `refusing ${spelled(command)} to other members, which log in as the user ${user}`,
        remedy: `run ACL SETUSER ${subject} there, and add that permission to the configuration`
      }))
  )
}

/** The counters do not say who has called, so only the commands of replicas and Sentinels count. */
const memberCommands = ["psync", "replconf", "slaveof", "replicaof", "config|rewrite"]

const callsOf = (answer: Answer | undefined, command: string, kind: "calls" | "failed_calls"): number =>
  Number(new RegExp(`(?:^|,)${kind}=(\\d+)`).exec(answer?.fields[`cmdstat_${command}`] ?? "")?.[1] ?? 0)

/** A few calls fail during any failover. */
const mostlyFailed = (answer: Answer | undefined): ReadonlyArray<string> =>
  memberCommands.filter(
    (command) => callsOf(answer, command, "failed_calls") > Math.max(2, callsOf(answer, command, "calls") / 2)
  )

/** Whether the server has counted such failures, so that a second look must tell whether they go on. */
export const hasCountedFailures = ({ answer }: Server): boolean =>
  mostlyFailed(answer).length > 0 || countOf(answer, "unexpected_error_replies") > 0

const failed = (server: Server): ReadonlyArray<Failure> => {
  const { answer, earlier, name } = server
  if (earlier === undefined) return []
  const failures = mostlyFailed(answer)
    .filter((command) => callsOf(answer, command, "failed_calls") > callsOf(earlier, command, "failed_calls"))
    .map((command) => ({
      members: [name],
      subject: command,
      fault: `failing ${spelled(command)}`,
      remedy: "its log, or that of the member which sends the command, says why"
    }))
  const lostWrites: Failure = {
    members: [name],
    subject: "replication",
    impairs: "copy",
    fault: "failing commands from its primary, so it lacks writes",
    remedy:
      "its log names the command; give it the primary's version, modules and settings, and have it do a full sync"
  }
  const isLosing = server.primaryId !== undefined && riseOf(server, "unexpected_error_replies") > 0
  return isLosing ? [...failures, lostWrites] : failures
}

export const failsPeers = rule({
  code: "valkey.failsPeers",
  level: "problem",
  detect: (facts: PeerFacts) => [...refused(facts), ...facts.servers.flatMap(failed)],
  summary: ({ fault, members }) => `${fewOf(members)} ${members.length === 1 ? "keeps" : "keep"} ${fault}`,
  remedy: ({ remedy }) => remedy,
  page: {
    meaning:
      "A server or a Sentinel keeps refusing or failing a command that another member sends. Replication or the next failover may depend on that command.",
    seen: "`coterie check` reads `ACL LOG`, which needs `+acl|log`. Only refusals of the last seconds count, and only those of replicas and Sentinels. Failures count if `failed_calls` of a replica's or Sentinel's command rises between two readings of `INFO`, or if `unexpected_error_replies` of a replica does.",
    remedy:
      "Grant the permission that the finding names, with `ACL SETUSER` and in the configuration. For a command that fails, read the member's log."
  }
})
