/** Decides whether a leader whose disk hangs should make way. */
import { markOf, type Marks } from "../../model/core/marks.ts"
import type { Named } from "../../model/core/Named.ts"

/** What a replica on another node, whose disk is in time, has just said about its group. */
export interface Follower extends Named {
  readonly leader?: string | undefined
  readonly voters: ReadonlyArray<string>
  readonly applied?: number | undefined
}

/** Whether this replica leads, and sound voters could elect another leader without it. */
export const isReplaceable = ({ name }: Named, followers: ReadonlyArray<Follower>, marks: Marks): boolean => {
  const sound = followers.filter(
    (one) => one.leader === name && one.voters.includes(one.name) && markOf(marks, one) === undefined
  )
  return sound.length > 0 && sound.every(({ voters }) => 2 * sound.length > voters.length)
}

/** It rises while the leader commits. */
export const progressOf = (followers: ReadonlyArray<Follower>): number =>
  Math.max(0, ...followers.map(({ applied = 0 }) => applied))
