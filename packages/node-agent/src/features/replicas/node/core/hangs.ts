/** Decides when a replica that is running counts as hung. Times are in ms of a monotonic clock. */

/** What a node has seen of one replica's process. */
export interface Liveness {
  readonly processId: string
  readonly hasResponded: boolean
  readonly unresponsiveSince: number | undefined
  /** It was restarted because it hung, and has not responded since. */
  readonly wasRestarted: boolean
}

interface Process {
  readonly id: string
  readonly isBusy: boolean
  readonly isSuspended: boolean
}

export const afterPoll = (before: Liveness | undefined, { id }: Process, responds: boolean, now: number): Liveness => {
  const isSameProcess = before?.processId === id
  // A response that comes together with a new process may still be from the one before.
  if (responds && (isSameProcess || before === undefined))
    return { processId: id, hasResponded: true, unresponsiveSince: undefined, wasRestarted: false }
  return isSameProcess
    ? { ...before, unresponsiveSince: before.unresponsiveSince ?? now }
    : { processId: id, hasResponded: false, unresponsiveSince: now, wasRestarted: before?.wasRestarted === true }
}

/** A process that has never responded may be opening its data, and a restart would only begin that again. */
export const isHung = (
  { hasResponded, processId, unresponsiveSince }: Liveness,
  { id, isBusy, isSuspended }: Process,
  { giveUpMillis, now, replaceMillis }: Readonly<Record<"giveUpMillis" | "now" | "replaceMillis", number>>
): boolean => {
  const mayBeWorking = !isSuspended && (isBusy || !hasResponded)
  const limit = mayBeWorking ? Math.max(giveUpMillis, replaceMillis) : replaceMillis
  return id === processId && unresponsiveSince !== undefined && now - unresponsiveSince >= limit
}
