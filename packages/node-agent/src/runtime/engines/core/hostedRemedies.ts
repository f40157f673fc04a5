/** On a platform, an operator neither starts a replica nor edits its data, so these remedies name the commands that do. */
import type { EngineReading, Finding } from "@coterie/election"
import { shellLine } from "@coterie/election/rules"

import { driverIdOf } from "./leadership.ts"

/** For a replica whose port is closed. `discard` is refused unless its group has a quorum. */
export const hostedStart = (name: string, { groups }: EngineReading): string => {
  const start = `start its machine and its agent; if they are running, read the log of ${name} there`
  const group = groups.find(({ copies }) =>
    copies.some(({ member, state }) => member === name && state === "down")
  )
  return group?.leader === undefined
    ? start
    : `${start}, or rebuild it with ${shellLine(["coterie", "group", "discard", driverIdOf(group), name])}`
}

/** The remedies of these findings end with the engine's steps for a forced recovery. */
const lostQuorum = /^group\.no(Quorum|Copy)$|\.isolated$/

/** One finding covers all groups that lack the same voters, so the command can name a group only if there is just one. */
export const withGroupRecovery = (finding: Finding, { groups }: EngineReading): Finding => {
  if (!lostQuorum.test(finding.code)) return finding
  const [group, ...others] = groups.filter(
    ({ copies, leader }) =>
      leader === undefined && copies.some(({ member }) => finding.members.includes(member))
  )
  const name = group === undefined || others.length > 0 ? "GROUP" : driverIdOf(group)
  return {
    ...finding,
    remedy: `start the machines and agents of the missing voters, and check the network to them; only if they are gone for good, run ${shellLine(["coterie", "group", "recover", name])}`
  }
}
