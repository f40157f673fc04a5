/** What an operator deploys, one process at a time. Both simulations of rollouts draw their deploys here. */
import type { Random } from "./Random.ts"

/** What a process is started with. */
export interface Release {
  readonly voters: ReadonlyArray<string>
  readonly leaseMillis: number
}

/** A few deploys in a row. */
export interface RolloutPlan {
  /** The machine that dies for good before the first deploy. */
  readonly dead: string | undefined
  /** Whether a replaced process finds the state file of its predecessor. */
  readonly hasVolumes: boolean
  readonly releases: ReadonlyArray<Release>
}

/** Changes the lease and may roll that back, or replaces a voter with `spare` in two deploys, as the manual says. */
export const drawRollouts = (
  random: Random,
  first: Release,
  { otherLeaseMillis, spare }: { readonly otherLeaseMillis: number; readonly spare: string | undefined }
): RolloutPlan => {
  const hasVolumes = random.chance(0.5)
  const victim = random.pick(first.voters)
  if (spare === undefined || random.chance(0.5)) {
    const releases = [{ ...first, leaseMillis: otherLeaseMillis }, first].slice(0, random.pick([1, 2]))
    return { dead: random.chance(0.3) ? victim : undefined, hasVolumes, releases }
  }
  const rest = first.voters.filter((id) => id !== victim)
  // Peers must be three or more.
  const lists = [rest.length >= 3 && random.chance(0.5) ? rest : [...first.voters, spare], [...rest, spare]]
  const releases = lists.map((voters) => ({ voters, leaseMillis: first.leaseMillis }))
  return { dead: random.chance(0.7) ? victim : undefined, hasVolumes, releases }
}

/**
 * The order of one deploy. An added voter starts first, and the rollout does not wait for it, because the others don't
 * list it yet. A removed voter stops last.
 */
export const stepsOf = (random: Random, from: Release, to: Release, dead: string | undefined) => ({
  added: to.voters.filter((id) => !from.voters.includes(id)),
  replaced: to.voters
    .filter((id) => from.voters.includes(id) && id !== dead)
    .map((id) => ({ id, rank: random.next() }))
    .toSorted((one, other) => one.rank - other.rank)
    .map(({ id }) => id),
  removed: from.voters.filter((id) => !to.voters.includes(id))
})
