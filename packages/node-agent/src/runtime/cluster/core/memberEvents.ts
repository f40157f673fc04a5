/** Which events a change to a member produces. */

/** What an agent's labels say. */
export interface Said {
  /** It has published its labels. An agent on heartbeats does so a moment after its start. */
  readonly isIntroduced: boolean
  readonly drains: boolean
}

export const nothingSaid: Said = { isIntroduced: false, drains: false }

/**
 * Whether the change is an event of its own. First labels and the label of a drain are not: the start and the drain
 * have their own events. A new state or process always is, even if the labels changed with it.
 */
export const isMemberNews = (
  { kind, reason }: { readonly kind: string; readonly reason: string },
  before: Said,
  now: Said
): boolean => {
  // Heartbeats report a new process as an update, with this reason.
  if (kind !== "updated" || reason === "restarted") return true
  return before.drains === now.drains && (before.isIntroduced || !now.isIntroduced)
}
