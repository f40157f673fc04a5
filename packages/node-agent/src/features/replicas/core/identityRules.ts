/** These rules report problems that only an operator can resolve, with `coterie group recover` or `discard`. */
import { type Rule, rule } from "@coterie/election/rules"

import { groupsThat, hasLasted } from "./findings.ts"
import type { Round } from "./overview.ts"
import type { GroupPicture } from "./picture.ts"
import { discardLine, leftAlone, movedVoter, stoppedVoter, wayOut } from "./waysOut.ts"

const inDoubt = (group: GroupPicture) => leftAlone(group).find(({ isHarmless }) => !isHarmless)

const doubtful = rule({
  code: "replicas.doubtful",
  level: "problem",
  detect: groupsThat((group) => inDoubt(group) !== undefined),
  summary: ({ first, named }) => `a replica of ${named} is in doubt (${first.group}: ${inDoubt(first)?.why})`,
  remedy: ({ first }) => wayOut(first, inDoubt(first)?.name ?? ""),
  page: {
    meaning:
      "Two clusters may exist under one name. Coterie sends no client to the doubtful replica, and keeps its data. If it is a member, it is replaced after `replicas.replaceAfter`.",
    seen: "A member or a running replica contradicts the group's last confirmed voters. It was emptied, restored or recovered by hand, or the group was created again.",
    remedy:
      "Decide which side has the right data. `coterie group recover` makes a replica the group, and `coterie group discard` gives one up."
  }
})

const kept = rule({
  code: "replicas.kept",
  level: "note",
  detect: groupsThat((group) => leftAlone(group).some(({ isHarmless }) => isHarmless)),
  summary: ({ first, named }) =>
    `a stopped replica of ${named} keeps its data (${first.group}: ${leftAlone(first).find(({ isHarmless }) => isHarmless)?.why})`,
  remedy: ({ first }) =>
    `if you no longer need it, run ${discardLine(first, leftAlone(first).find(({ isHarmless }) => isHarmless)?.name ?? "")}`,
  page: {
    meaning:
      "A replica is no member, and may hold writes that the group lacks. It takes up disk space until you discard it.",
    seen: "Nothing proves that this same group has removed the replica. A recovery leaves such replicas behind.",
    remedy: "Copy the data that you need, and run `coterie group discard`."
  }
})

const stopped = rule({
  code: "replicas.stopped",
  level: "problem",
  detect: groupsThat((group, round) => stoppedVoter(group, round) !== undefined && hasLasted(group, round)),
  summary: ({ first, named }, round) =>
    `a voter of ${named} is down on a healthy node (${first.group}: ${stoppedVoter(first, round)})`,
  remedy: ({ first }, round) =>
    `restart it, or rebuild it with ${discardLine(first, stoppedVoter(first, round) ?? "")}`,
  page: {
    meaning:
      "A group survives fewer failures than it should. Coterie does not replace the voter, because an operator may have stopped it.",
    seen: "A voter does not respond. Its node is up, and its host lists it without `isBroken`.",
    remedy:
      "Read the replica's log, and start it. If its data is damaged, `coterie group discard` rebuilds it from the other voters."
  }
})

const addressDiffers = rule({
  code: "replicas.addressDiffers",
  level: "problem",
  explains: [stopped.code],
  detect: groupsThat((group, round) => movedVoter(group) !== undefined && hasLasted(group, round)),
  summary: ({ first, named }) =>
    `a voter of ${named} has changed its address (${first.group}: ${movedVoter(first)?.why})`,
  remedy: ({ first }) =>
    `start it at the group's address, or rebuild it with ${discardLine(first, movedVoter(first)?.name ?? "")}`,
  page: {
    meaning: "The other members cannot reach a voter, because they use its old address.",
    seen: "A voter does not respond, and its host lists another `peerAddress` for it than the group does.",
    remedy: "Give the replica its old address again, or rebuild it with `coterie group discard`."
  }
})

export const identityRules: ReadonlyArray<Rule<Round>> = [doubtful, kept, addressDiffers, stopped]
