import type { ConsensusGroups } from "../ConsensusGroups.ts"

type Groups = ConsensusGroups["Service"]

/**
 * Adds `statuses` so that a spread does not copy it. A wrapper such as `{ ...driver, list }` would otherwise be
 * bypassed.
 */
export const withStatuses = (groups: Groups, statuses: NonNullable<Groups["statuses"]>): Groups =>
  Object.defineProperty(groups, "statuses", { value: statuses })
