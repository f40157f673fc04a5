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

/** A group's `recovery` ends with the engine's steps for a forced recovery, and the engine's other findings quote the same steps. */
export const withGroupRecovery = (
  findings: ReadonlyArray<Finding>,
  { groups }: EngineReading
): ReadonlyArray<Finding> => {
  const steps = /gone for good, (.+)$/.exec(groups[0]?.recovery ?? "")?.[1]
  if (steps === undefined) return findings
  return findings.map((finding) =>
    finding.remedy?.includes(steps) === true
      ? { ...finding, remedy: finding.remedy.replace(steps, "run coterie group recover GROUP") }
      : finding
  )
}
