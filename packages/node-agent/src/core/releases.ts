/** Compares the versions of an engine's programs, such as 3.5.21. The patch number never matters. */

/** From the release series `from`, up to but not including `before`. */
export interface VersionRange {
  readonly from?: string | undefined
  readonly before?: string | undefined
}

/** The release series, such as 3.5, or the one that is `steps` minor versions later. */
export const seriesOf = (version: string, steps = 0): string => {
  const [major = 0, minor = 0] = version.split(".").map(Number)
  return `${major}.${Math.max(0, minor + steps)}`
}

const rankOf = (version: string): number => {
  const [major = 0, minor = 0] = version.split(".").map(Number)
  return major * 1e6 + minor
}

export const isWithin = (version: string, { before, from = "0" }: VersionRange): boolean =>
  rankOf(version) >= rankOf(from) && (before === undefined || rankOf(version) < rankOf(before))

export const oldestOf = (versions: ReadonlyArray<string | undefined>): string | undefined =>
  versions.filter((one) => one !== undefined).toSorted((one, other) => rankOf(one) - rankOf(other))[0]
