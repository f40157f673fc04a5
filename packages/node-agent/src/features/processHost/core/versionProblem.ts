/** Decides whether a program may start a replica. */
import { isWithin, oldestOf, seriesOf, type VersionRange } from "../../../core/releases.ts"

interface Versions {
  readonly program: string
  /** The versions that the program can work with. */
  readonly accepted: VersionRange
  /** Of the program that last ran the replica, and of its group's oldest member, where they are known. */
  readonly last: string | undefined
  readonly group: string | undefined
}

/** Undefined if the program fits. */
export const versionProblem = ({ accepted, group, last, program }: Versions): string | undefined => {
  const oldest = oldestOf([last, group])
  if (oldest === undefined || isWithin(oldest, accepted)) return undefined
  const isUpgrade = last !== undefined && isWithin(program, { from: oldest })
  const remedy = isUpgrade
    ? `upgrade all of its replicas to ${seriesOf(oldest, 1)} first`
    : `install ${seriesOf(oldest)}`
  return `version ${program} does not fit a group that runs ${seriesOf(oldest)}; ${remedy}`
}
