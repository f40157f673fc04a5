/**
 * Judges what each voter of a group holds, and how it runs. A read through the leader would hide a follower that is
 * wrong.
 */

/** What every voter must have. */
export interface Expected {
  readonly group: string
  /** The acknowledged writes, apart from those that a recovery gave up. */
  readonly values: ReadonlyArray<string>
  /** How many writes had been sent. Later ones are not compared, because the client goes on. */
  readonly sent: number
  readonly flags: ReadonlyArray<string>
}

/** What a voter says of itself, without asking the others. */
export interface Copy {
  readonly name: string
  readonly values: ReadonlyArray<string>
  readonly command: ReadonlyArray<string>
}

/** A write names its group, so that it is recognized in another group's replica. */
export const valueOf = (group: string, serial: number): string => `${group}/${serial}`

/** The values that are not among those held. */
export const lacking = (values: Iterable<string>, held: Iterable<string>): ReadonlyArray<string> => {
  const known = new Set(held)
  return [...values].filter((value) => !known.has(value))
}

/** One sentence for each difference. */
export const compareVoters = (expected: Expected, copies: ReadonlyArray<Copy>): ReadonlyArray<string> => {
  const { flags, group, sent } = expected
  const isOwn = (value: string) => value.startsWith(`${group}/`)
  const isCompared = (value: string) => isOwn(value) && Number(value.slice(group.length + 1)) < sent
  const held = new Set(copies.flatMap(({ values }) => values.filter(isCompared)))
  const unacknowledged = lacking(held, expected.values)
  return copies.flatMap((copy) => {
    const lacked = lacking(expected.values, copy.values).length
    const behind = lacking(unacknowledged, copy.values).length
    const foreign = copy.values.filter((value) => !isOwn(value)).length
    const missing = lacking(flags, copy.command)
    return [
      ...(lacked > 0 ? [`lacks ${lacked} acknowledged writes`] : []),
      ...(behind > 0 ? [`lacks ${behind} unacknowledged writes that another voter has`] : []),
      ...(foreign > 0 ? [`holds ${foreign} writes of another group`] : []),
      ...(missing.length > 0 ? [`runs without ${missing.join(" ")}`] : [])
    ].map((difference) => `the voter ${copy.name} of ${group} ${difference}`)
  })
}
