/** Whether a cluster that uses a store encrypts its traffic (`sealed`). Once it does, that cannot be turned off. */

/** How a cluster talks: `sealed` with the secret in its store, or `unsealed`, open to any process that reaches a port. */
export type Sealing = "sealed" | "unsealed"

/** What a process knows when it decides. */
export interface SealingFacts {
  /** What the store says; undefined when it has no record, or has lost it. */
  readonly stored: string | undefined
  /** How this process has talked so far. */
  readonly remembered: Sealing | undefined
  /** The option `sealed`. */
  readonly wanted: boolean | undefined
  /** Whether the store was last written by a release that could not encrypt. */
  readonly isOfEarlierRelease: boolean
}

/** What the store is to say. A record that this release does not know counts as sealed. */
export const decideSealing = ({ isOfEarlierRelease, remembered, stored, wanted }: SealingFacts): Sealing => {
  if (remembered === "sealed" || wanted === true) return "sealed"
  if (stored !== undefined) return stored === "unsealed" ? "unsealed" : "sealed"
  return remembered === "unsealed" || wanted === false || isOfEarlierRelease ? "unsealed" : "sealed"
}
