import { fewOf, type Rule, rule } from "@coterie/election/rules"

import { isWithdrawn } from "../../model/core/lifecycle/ReplicaState.ts"
import { powerCutRemedy } from "../../model/core/powerCutRemedy.ts"
import { nextRebuild } from "../../operations/core/nextRebuild.ts"
import type { Round } from "../../scheduler/core/Round.ts"
import type { CoordinatedGroup } from "../../state/core/groupStatus.ts"
import { groupsThat } from "./groupsThat.ts"

/** These rules report replicas whose health needs an operator. */

/** Why the group's damaged voter is still in place. */
export const whyNotRebuilt = (group: CoordinatedGroup, round: Round): string | undefined => {
  const next = nextRebuild(group, round)
  const why = next && (next.hold ?? round.refusedRebuilds?.get(group.group))
  return why === undefined ? undefined : `${next?.name} is not rebuilt, because ${why}`
}

const notRebuilt = rule({
  code: "replicas.notRebuilt",
  level: "problem",
  detect: groupsThat((group, round) => whyNotRebuilt(group, round) !== undefined),
  summary: ({ first, named }, round) =>
    `a damaged voter stays in ${named} (${first.group}: ${whyNotRebuilt(first, round)})`,
  page: {
    meaning: "The agents do not replace a damaged voter, so its group survives fewer failures than it should.",
    seen: "The other voters are not a sound majority, no node has room for a successor, the replica was rebuilt less than a day ago, or the agents may not act now.",
    remedy:
      "Fix the cause that the finding names. `coterie group discard` rebuilds the voter, and `coterie group restore` the whole group."
  }
})

const unstableIn = ({ voters }: CoordinatedGroup) => voters.find(({ health }) => health?.state === "unstable")

const unstable = rule({
  code: "replicas.unstable",
  level: "note",
  detect: groupsThat((group) => unstableIn(group) !== undefined),
  summary: ({ first, named }) =>
    `a voter of ${named} is unstable (${first.group}, ${unstableIn(first)?.name}: ${unstableIn(first)?.health?.reason})`,
  remedy: ({ first }) => `read the logs of the replica and of the kernel on ${unstableIn(first)?.node}`,
  page: {
    meaning:
      "A replica keeps exiting, and serves in between. The agents make it the leader only if no other voter fits.",
    seen: "Its host has seen it exit three times within an hour, without being told to. A restart of the agent resets the count.",
    remedy: "Read the replica's log. After SIGKILL, look for a lack of memory in the kernel's log."
  }
})

const powerCutRisk = rule({
  code: "replicas.powerCutRisk",
  level: "problem",
  detect: ({ cluster }: Round) => {
    const atRisk = [...cluster.groups.values()]
      .flatMap(({ replicas }) => replicas)
      .filter((replica) => replica.powerCutRisk !== undefined && !isWithdrawn(replica.localState))
    return [...Map.groupBy(atRisk, (replica) => replica.powerCutRisk ?? "")].map(([why, replicas]) => ({
      members: [],
      subject: why,
      profile: replicas[0]?.spec?.profile ?? "default",
      nodes: [...new Set(replicas.map(({ node }) => node))].toSorted()
    }))
  },
  summary: ({ nodes, subject }) => `a power cut can lose acknowledged writes on ${fewOf(nodes)}, because ${subject}`,
  remedy: ({ profile }) => powerCutRemedy(profile),
  page: {
    meaning:
      "rqlite before 9.3.20 does not sync its snapshots. After a power cut within about 30 s of a snapshot, a replica may lack the writes since its previous snapshot, or fail to start. `coterie group create` is refused, while repairs, restores and recoveries go on.",
    seen: "The built-in host could not make the snapshots synchronous with `chattr +S`, the file system is neither ext4 nor XFS, or that is not enough for this version of rqlite.",
    remedy:
      "Upgrade rqlite to 9.3.20 or later. With a version before 9.2, you can instead keep `replicas.host.directory` on ext4 or XFS and install `chattr`, which is in the package e2fsprogs. The host tries again every minute. To accept the risk, set `acceptPowerCutLoss: true` in the profile."
  }
})

export const healthRules: ReadonlyArray<Rule<Round>> = [notRebuilt, unstable, powerCutRisk]
