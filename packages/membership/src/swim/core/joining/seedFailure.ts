/** What it means for a join when a seed does not let this node in. */

/** Why a seed did not let this node in. `refusal` is the seed's code, if it gave one. */
export interface SeedFailure {
  readonly isRefused: boolean
  /** Whether the seed may let this node in at another attempt. */
  readonly isCurable: boolean
  readonly detail: string
  readonly refusal?: string | undefined
}

/** The code of a seed that is leaving or has left. Only a seed with our key and cluster name can give it. */
export const seedIsLeaving = "not_a_member"

/** The code of a seed that is this node, under another address. */
const seedIsSelf = "own"

/** These codes describe the seed or the attempt, and do not mean that this node is unwelcome. */
const notRefusals: ReadonlySet<string> = new Set([seedIsLeaving, seedIsSelf, "busy", "duplicate", "stale"])

/** A failure counts as a refusal only if the same request would be refused again. */
export const seedFailure = (detail: string, refusal?: string, refused = refusal !== undefined): SeedFailure => {
  const isRefused = refused && !notRefusals.has(refusal ?? "")
  return { isRefused, isCurable: !isRefused && refusal !== seedIsSelf, detail, refusal }
}

/** What the shell reports of a failed exchange. `refused` is true if the other side said no. */
export interface SyncFailure {
  readonly refused: boolean
  /** The reason of that refusal, such as `unknown_key`. */
  readonly refusal?: string | undefined
  /** Set for a name with several addresses, of which one may be unreachable while another refuses. */
  readonly isCurable?: boolean
  readonly detail: string
}

export const failureOf = ({ detail, isCurable, refusal, refused }: SyncFailure): SeedFailure => {
  const failure = seedFailure(detail, refusal, refused)
  return { ...failure, isCurable: isCurable ?? failure.isCurable }
}

const weightOf = ({ isRefused, refusal }: SeedFailure): number => (refusal === seedIsLeaving ? 2 : Number(isRefused))

/**
 * The failure to report if two seeds have failed. A leaving seed shows that this node is configured correctly, so it
 * outweighs a refusal.
 */
export const decisiveFailure = (earlier: SeedFailure | undefined, later: SeedFailure): SeedFailure => ({
  ...(earlier !== undefined && weightOf(earlier) > weightOf(later) ? earlier : later),
  isCurable: earlier?.isCurable === true || later.isCurable
})
