/** When a node was last heard from: the liveness rules that the election strategies share. */

/** Contact with one node, in monotonic ms. */
export interface Contact {
  readonly lastSeenMillis: number
  /** Start of the current streak of contact. */
  readonly liveSinceMillis: number
}

/** Contact after a gap of more than `deadAfterMillis` starts a new streak. A gap of exactly that length does not. */
export const contact = (known: Contact | undefined, nowMillis: number, deadAfterMillis: number): Contact => {
  const unbroken = known !== undefined && nowMillis - known.lastSeenMillis <= deadAfterMillis
  return { lastSeenMillis: nowMillis, liveSinceMillis: unbroken ? known.liveSinceMillis : nowMillis }
}

/** Whether the last contact is recent. After exactly `deadAfterMillis` without contact, the member is dead. */
export const isLive = (known: Contact | undefined, nowMillis: number, deadAfterMillis: number): boolean =>
  known !== undefined && known.lastSeenMillis > nowMillis - deadAfterMillis
