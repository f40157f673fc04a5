/** Compares members that should be alike. */

/** The members that share one value of a setting in which the cluster differs. */
export interface Side {
  readonly value: string
  readonly members: ReadonlyArray<string>
}

/** A setting that the members don't share. */
export interface Difference {
  readonly setting: string
  /** At least two, the largest first. The order of the members changes nothing. */
  readonly sides: ReadonlyArray<Side>
  /** The members outside the first side. */
  readonly odd: ReadonlyArray<string>
}

/** A member's settings by name. A value that could not be read is undefined, and is not compared. */
export interface MemberSettings {
  readonly name: string
  readonly settings: Readonly<Record<string, string | undefined>>
}

/** The settings in which the members differ, by name. */
export const differences = (members: ReadonlyArray<MemberSettings>): ReadonlyArray<Difference> =>
  [...new Set(members.flatMap(({ settings }) => Object.keys(settings)))].toSorted().flatMap((setting) => {
    const sides = [...Map.groupBy(members, ({ settings }) => settings[setting])]
      .flatMap(([value, same]) =>
        value === undefined ? [] : [{ value, members: same.map(({ name }) => name).toSorted() }]
      )
      .toSorted((a, b) => b.members.length - a.members.length || (a.value < b.value ? -1 : 1))
    const odd = sides.slice(1).flatMap((side) => side.members)
    return sides.length < 2 ? [] : [{ setting, sides, odd: odd.toSorted() }]
  })

/** Whether a member has a value that none of the `others` has, although one of them was compared. */
export const standsApart = ({ sides }: Difference, name: string, others: ReadonlyArray<string>): boolean => {
  const own = sides.find(({ members }) => members.includes(name))
  const theirs = sides.filter(({ members }) => members.some((member) => others.includes(member)))
  return own !== undefined && theirs.length > 0 && !theirs.includes(own)
}
