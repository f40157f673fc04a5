/**
 * What `--ignore CODE` does to a stop. It never waives the loss of a majority or of data: the rules mark what it may
 * waive.
 */
import type { EngineReading, Finding } from "@coterie/election"

/** Whether the finding can hold up a stop or a handover. */
const bearsOnStops = ({ atStop, blocksRejoin, impairs, level }: Finding): boolean =>
  impairs !== undefined ||
  blocksRejoin === true ||
  (atStop === undefined ? level === "outage" : atStop.startsWith("unsafe"))

/** Whether `--ignore` may set the finding aside. */
export const mayBeIgnored = (finding: Finding): boolean => finding.isWaivable === true || !bearsOnStops(finding)

/** Whether the operator has accepted the finding, and may do so. */
export const isWaived = (finding: Finding, ignored: ReadonlyArray<string>): boolean =>
  ignored.includes(finding.code) && mayBeIgnored(finding)

/** The reading without the findings that the operator has accepted. */
export const waiveIgnored = (reading: EngineReading, ignored: ReadonlyArray<string> = []): EngineReading =>
  ignored.length === 0
    ? reading
    : { ...reading, findings: reading.findings.filter((finding) => !isWaived(finding, ignored)) }

/** The finding as a reason against a stop, with the flag that waives it, if there is one. */
export const asReason = ({ code, isWaivable, summary }: Finding, text = summary): string =>
  isWaivable === true ? `${text}; --ignore ${code} skips this check` : text

/** Says which of the ignored codes still count. */
export const unwaived = (
  findings: ReadonlyArray<Finding>,
  ignored: ReadonlyArray<string> = []
): ReadonlyArray<string> =>
  ignored
    .filter((code) => findings.some((finding) => finding.code === code && !mayBeIgnored(finding)))
    .map((code) => `--ignore does not waive ${code}, because a stop could then cost a majority or data`)
