/** What the members keep refusing or failing to do for each other, by their own counts. */
import { type Detection, fewOf, rule } from "@coterie/election/rules"

import type { Refusal } from "../../ClusterSurvey.ts"
import { isOngoing } from "../aclLog.ts"
import { type Answer, countOf, moment, type Server, type ServerFacts } from "../facts/serverFacts.ts"
import { parseAddress } from "../replies.ts"

interface Member {
  readonly address: string
  readonly answer?: { readonly refusals?: ReadonlyArray<Refusal> | undefined } | undefined
}

type PeerFacts = ServerFacts & { readonly sentinels?: ReadonlyArray<Member> }

interface Failure extends Detection {
  /** Completes the sentence after the members' names. */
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
  return [...Map.groupBy(found, ({ refusal }) => `${refusal.user} ${refusal.permission}`)].flatMap(([subject, same]) =>
    same.slice(0, 1).map(({ refusal: { command, user } }) => ({
      members: [...new Set(same.map(({ name }) => name))],
      subject,
      lasts: moment,
      fault: `${new Set(same.map(({ name }) => name)).size === 1 ? "keeps" : "keep"} refusing ${spelled(command)} to other members, which log in as the user ${user}`,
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

/** Whether the server has counted such failures, so that a second survey must tell whether they go on. */
export const hasCountedFailures = ({ answer }: Server): boolean => mostlyFailed(answer).length > 0

const failed = (server: Server): ReadonlyArray<Failure> => {
  const { answer, earlier, name } = server
  if (earlier === undefined) return []
  return mostlyFailed(answer)
    .filter((command) => callsOf(answer, command, "failed_calls") > callsOf(earlier, command, "failed_calls"))
    .map((command) => ({
      members: [name],
      subject: command,
      fault: `keeps failing ${spelled(command)}`,
      remedy: "its log, or that of the member which sends the command, says why"
    }))
}

/** One failure is enough: the write is missing until the next full sync, of which the counter knows nothing. */
const lostWrites = ({ answer, name, primaryId }: Server): ReadonlyArray<Failure> =>
  primaryId === undefined || countOf(answer, "unexpected_error_replies") === 0
    ? []
    : [
        {
          members: [name],
          subject: "replication",
          impairs: "copy",
          fault: "has failed commands from its primary, so it lacks writes",
          remedy:
            "its log names the command; give it the primary's version, modules and settings, have it do a full sync, and then run CONFIG RESETSTAT there"
        }
      ]

export const failsPeers = rule({
  code: "valkey.failsPeers",
  level: "problem",
  detect: (facts: PeerFacts) => [
    ...refused(facts),
    ...facts.servers.flatMap(failed),
    ...facts.servers.flatMap(lostWrites)
  ],
  summary: ({ fault, members }) => `${fewOf(members)} ${fault}`,
  remedy: ({ remedy }) => remedy,
  page: {
    meaning:
      "A server or a Sentinel keeps refusing or failing a command that another member sends. Replication or the next failover may depend on that command.",
    seen: "`coterie check` reads `ACL LOG`, which needs `+acl|log`. Only refusals of the last seconds count, and only those of replicas and Sentinels. Failures count if `failed_calls` of a replica's or Sentinel's command rises between two readings of `INFO`. A replica whose `unexpected_error_replies` is above 0 has failed a command from its primary.",
    remedy:
      "Grant the permission that the finding names, with `ACL SETUSER` and in the configuration. For a command that fails, read the member's log. A replica that has failed a command needs a full sync, and then `CONFIG RESETSTAT`."
  }
})
