/** What a handover has left behind, and how to repair it. */
import { fewOf, listed } from "@coterie/election/rules"

import { parseAddress } from "../../../valkey/driver/core/replies.ts"
import { isAt } from "./facts.ts"
import type { Plan } from "./planHandOver.ts"

/** What the servers and Sentinels say after a handover. */
export interface Aftermath {
  /** The role of each server that answers, by name. */
  readonly roles: ReadonlyMap<string, "primary" | "replica">
  /** The primary that each Sentinel gives its clients; undefined where a Sentinel does not answer. */
  readonly named: ReadonlyArray<string | undefined>
  /** Whether the old primary may still hold back writes. */
  readonly isPaused: boolean
}

type Servers = Pick<Plan, "name" | "primary" | "replicas">

/** The servers that say they are primaries. */
export const primariesIn = ({ roles }: Aftermath): ReadonlyArray<string> =>
  [...roles].flatMap(([server, role]) => (role === "primary" ? [server] : []))

/**
 * One sentence for each fault, with its repair. Empty if there is one primary, a Sentinel names it, and no pause is
 * left.
 */
export const faultsIn = (plan: Servers, left: Aftermath): ReadonlyArray<string> => [
  ...roleFaults(plan, left),
  ...(left.isPaused ? [`${plan.primary.name} may still hold back writes; run CLIENT UNPAUSE there`] : [])
]

const roleFaults = ({ name, primary, replicas }: Servers, left: Aftermath): ReadonlyArray<string> => {
  const primaries = primariesIn(left)
  // Sentinels that lag still name the old primary, so it comes last.
  const chosen = [...replicas, primary].find((server) => left.named.some((address) => isAt(server, address)))
  if (chosen === undefined)
    return [`no Sentinel names a known primary of ${name}; start the Sentinels, and run coterie check`]
  const { host, port } = parseAddress(chosen.address)
  const follow = `REPLICAOF ${host} ${port}`
  const others = primaries.filter((server) => server !== chosen.name)
  if (!left.roles.has(chosen.name))
    return [`the Sentinels name ${chosen.name} as the primary of ${name}, but it does not answer; run coterie check`]
  if (!primaries.includes(chosen.name))
    return [
      `the Sentinels send clients to ${chosen.name}, which is a replica, and ${others.length === 0 ? "no server" : listed(others)} is the primary of ${name}; unless they correct that, run SENTINEL FAILOVER ${name}`
    ]
  if (others.length > 0)
    return [
      `the Sentinels name ${chosen.name} as the primary of ${name}, but ${fewOf(others)} is a primary too; run ${follow} there, or writes to it will be lost`
    ]
  return left.roles.has(primary.name)
    ? []
    : [`${primary.name} does not answer; if it is still a primary, run ${follow} there, or writes to it will be lost`]
}
