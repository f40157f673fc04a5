/** What it means for a join when a seed does not let this node in. */

/** Why a seed did not let this node in. `refusal` is the seed's code, if it gave one. */
export interface SeedFailure {
  readonly isRefused: boolean
  readonly detail: string
  readonly refusal?: string | undefined
}

/** The code of a seed that is leaving or has left. Only a seed with our key and cluster name can give it. */
export const seedIsLeaving = "not_a_member"

/** Codes that say nothing against this node. `own` means that the seed is this node, under another address. */
const passing: ReadonlySet<string> = new Set([seedIsLeaving, "busy", "own", "duplicate", "stale"])

/** A failure counts as a refusal only if the same request would be refused again. */
export const seedFailure = (detail: string, refusal: string | undefined): SeedFailure => ({
  isRefused: refusal !== undefined && !passing.has(refusal),
  detail,
  refusal
})

const weightOf = ({ isRefused, refusal }: SeedFailure): number =>
  refusal === seedIsLeaving ? 2 : Number(isRefused)

/** The failure that speaks for both. A leaving seed shows that this node is configured correctly, so it outweighs a refusal. */
export const decisiveFailure = (earlier: SeedFailure | undefined, later: SeedFailure): SeedFailure =>
  earlier !== undefined && weightOf(earlier) > weightOf(later) ? earlier : later
