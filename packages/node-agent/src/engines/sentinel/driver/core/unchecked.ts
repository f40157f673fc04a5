/** What a reading outside a Cluster has not checked, and which steps depend on it. */
import type { Unchecked } from "@coterie/election"
import { listed } from "@coterie/election/rules"

import { namesOf } from "../../../valkey/driver/core/facts/serverFacts.ts"
import { uncheckedAtServers } from "../../../valkey/driver/core/unchecked.ts"
import { type Group, membersOf, renamedAt, type SentinelFacts } from "./facts.ts"

const serversIn = (groups: ReadonlyArray<Group>): ReadonlyArray<string> => namesOf(groups.flatMap(membersOf))

const blocksIn = (groups: ReadonlyArray<Group>) => ({
  failover: serversIn(groups.filter(({ replicas }) => replicas.length > 0))
})

/** Without the Sentinels' answers, a primary looks as if no replica could take over from it. */
const unreadSentinels = ({ shards, unheard }: SentinelFacts): ReadonlyArray<Unchecked> => {
  if (unheard !== undefined) {
    const right = unheard === "denied" ? ", or the permissions +subscribe &__sentinel__:hello" : ""
    const needs = `the address of a Sentinel${right}`
    return [{ what: "the Sentinels, if there are any", needs, blocks: blocksIn(shards) }]
  }
  const unread = shards.filter(({ sentinels, views }) => sentinels.length > 0 && views.length === 0)
  const failures = unread.flatMap(({ sentinels }) => sentinels.flatMap(({ failure }) => failure ?? []))
  if (failures.length === 0) return []
  const needs = failures.some(({ cause }) => cause === "login")
    ? "their credentials, in --system-username and --system-password-file or backend.system"
    : "a Sentinel that answers"
  return [{ what: "whether the Sentinels could promote a replica", needs, blocks: blocksIn(unread) }]
}

/** No command shows what a Sentinel was told with `rename-command`. */
const unreadNames = (watched: ReadonlyArray<Group>): ReadonlyArray<Unchecked> => {
  const groups = watched.filter((group) => renamedAt(membersOf(group)).length > 0)
  if (groups.length === 0) return []
  const commands = listed(renamedAt(groups.flatMap(membersOf)))
  const servers = serversIn(groups)
  return [
    {
      what: `whether the Sentinels can send ${commands}, without which every failover fails`,
      needs: `servers that don't rename ${commands}`,
      blocks: { failover: servers, handover: servers }
    }
  ]
}

/** A user that only reads may lack these permissions, so they hold back only a handover. */
const unreadPermissions = (watched: ReadonlyArray<Group>): ReadonlyArray<Unchecked> => {
  const groups = watched.filter((group) =>
    membersOf(group).some(({ answer }) =>
      [...(answer?.denied ?? []), ...(answer?.renamed ?? [])].some((command) =>
        ["CLIENT LIST", "ACL DRYRUN", "ACL"].includes(command)
      )
    )
  )
  return groups.length === 0
    ? []
    : [
        {
          what: "whether the Sentinels' user may promote a replica",
          needs: "+client|list and +acl|dryrun",
          isOfFailOver: true,
          blocks: { handover: serversIn(groups) }
        }
      ]
}

/** An agent's regular reading does not ask, and a Sentinel without `+client|setname` cannot be told from a client. */
const unreadVotes = (watched: ReadonlyArray<Group>): ReadonlyArray<Unchecked> => {
  const unread = watched
    .flatMap(({ sentinels }) => (sentinels.length > 1 ? sentinels : []))
    .flatMap(({ answer }) => (answer === undefined || answer.peerUsers !== undefined ? [] : [answer]))
  if (unread.length === 0) return []
  const isDenied = unread.some(({ denied = [] }) => denied.some((command) => command !== "ACL LOG"))
  return [
    {
      what: "whether the Sentinels may ask each other for votes",
      isOfFailOver: true,
      ...(isDenied
        ? { needs: "+client|list and +acl|dryrun on the Sentinels" }
        : { needs: "coterie check, and Sentinels that may name their connections", isLimit: true })
    }
  ]
}

/** All that is unchecked at the servers and their Sentinels. */
export const uncheckedIn = (facts: SentinelFacts): ReadonlyArray<Unchecked> => {
  const watched = facts.shards.filter(({ replicas, views }) => views.length > 0 && replicas.length > 0)
  return [
    ...unreadSentinels(facts),
    ...unreadNames(watched),
    ...unreadPermissions(watched),
    ...unreadVotes(watched),
    ...uncheckedAtServers(facts, { settings: watched, users: watched })
  ]
}
