/** What a reading of a cluster has not checked. */
import type { Unchecked } from "@coterie/election"

import { isSuspected } from "./facts/bus.ts"
import type { ClusterFacts, ClusterServer } from "./facts/ClusterFacts.ts"
import { fieldOf } from "./facts/serverFacts.ts"
import { rightFor } from "./refusals.ts"

const neverChecked: ReadonlyArray<Unchecked> = [
  {
    what: "whether the files on disk are undamaged, and the replicas' keys equal their primaries'",
    needs: "reading all of the data",
    isLimit: true
  },
  {
    what: "whether your own commands succeed: their logins, rights, scripts, buffers and maps of the slots",
    needs: "their own errors",
    isLimit: true
  },
  {
    what: "free disk space, the memory limits of containers, slow commands and repeated fail-overs",
    needs: "monitoring over time",
    isLimit: true
  }
]

/** Once the others have marked it, it has stopped. */
const isUnexplained = (server: ClusterServer): boolean =>
  server.failure?.cause === "refused" && !isSuspected(server)

/** What a server was not asked, or is too old to tell, is a limit. A right that it denied is not. */
export const uncheckedIn = ({ answering, servers }: ClusterFacts): ReadonlyArray<Unchecked> => {
  const loaded = answering.filter(({ answer }) => fieldOf(answer, "loading") !== "1")
  const isGranted = (command: string) =>
    !answering.some(({ answer }) => answer.denied?.includes(command) === true)
  const lacking = (command: string, otherwise: string) =>
    isGranted(command) ? { needs: otherwise, isLimit: true } : { needs: `the right ${rightFor(command)}` }
  const gaps = [
    {
      isMissing: answering.length > 0 && servers.some(({ isOutOfReach }) => isOutOfReach),
      what: "whether clients can reach the addresses that the servers announce",
      needs: "a check from the clients' network"
    },
    {
      isMissing: loaded.some(({ answer }) => answer.settings === undefined),
      what: "the servers' settings, such as those for snapshots and replication",
      needs: "the right +config|get"
    },
    {
      isMissing: loaded.some(({ answer }) => fieldOf(answer, "cluster_state") === undefined),
      what: "whether the servers say CLUSTERDOWN",
      needs: "the right +cluster|info"
    },
    {
      isMissing: !isGranted("CLUSTER LINKS") && servers.some(isUnexplained),
      what: "whether a server that refuses connections runs at another address",
      needs: "the right +cluster|links"
    },
    {
      isMissing: answering.some(({ answer }) => fieldOf(answer, "paused_actions") === undefined),
      what: "CLIENT PAUSE, while no client is waiting for its end",
      needs: "Valkey 8.1 or later",
      isLimit: true
    },
    {
      isMissing: answering.some(
        ({ answer, node }) =>
          node.slots.length > 0 && answer.summary.keys > 0 && answer.hiddenKeys === undefined
      ),
      what: "keys in slots that their server does not own",
      ...lacking("CLUSTER SLOT-STATS", "coterie check with +cluster|slot-stats, on Valkey 8 or Redis 8.2")
    },
    {
      isMissing: answering.some(({ answer }) => answer.users === undefined),
      what: "whether all servers have the same users",
      ...lacking("ACL USERS", "coterie check with +acl|users")
    }
  ]
  return [...gaps.flatMap(({ isMissing, ...gap }) => (isMissing ? [gap] : [])), ...neverChecked]
}
