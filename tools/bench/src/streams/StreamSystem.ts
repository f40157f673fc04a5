/**
 * What every system in the comparison of streams does: one process writes to rooms, and each other process reads all of
 * them.
 */

/** A small message. `sentAt` is in ms on the machine's monotonic clock. */
export interface Message {
  readonly room: string
  readonly number: number
  readonly sentAt: number
  readonly text: string
}

/** The rooms. */
export const rooms = Array.from({ length: 20 }, (_, index) => `room-${index}`)

/** Where the processes meet; each system uses what it needs. */
export interface Place {
  readonly port: number
  readonly folder: string
  /** URL of PostgreSQL. */
  readonly server: string
}

/** The two ends of a system. Both last until their process is killed. */
export interface StreamSystem {
  /** Gives the way to publish. */
  readonly write: (place: Place) => Promise<(message: Message) => void>
  readonly read: (place: Place, onMessage: (message: Message) => void) => Promise<unknown>
}
