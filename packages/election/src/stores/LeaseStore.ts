/**
 * The port for one lease per election. Every contender can reach the lease, and it changes only by compare-and-set.
 *
 * A store keeps no time, and never expires a lease. Contenders watch (epoch, seq) change, and measure expiry by their
 * own clocks. So a store needs nothing more than a linearizable compare-and-set.
 */
import { Context, Effect, Layer, Schema } from "effect"

import { ProtocolViolation, TimedOut, Unauthorized, Unavailable } from "../ConsensusGroups.ts"
import { describeReason } from "./describeReason.ts"

/** A store keeps a lease in this form. */
export interface Lease {
  /** Who holds it, or undefined after a release. */
  readonly holder: string | undefined
  /** Rises with every holder: the fencing token. */
  readonly epoch: number
  /** Changes whenever the holder renews. */
  readonly seq: number
  /** For how long a renewal makes the holder lead, as the holder says. */
  readonly ttlMillis: number
}

/** A call to a lease store failed. A failed change may still have been applied: read the lease to find out. */
export class LeaseStoreError extends Schema.TaggedError<LeaseStoreError>()("LeaseStoreError", {
  store: Schema.String,
  operation: Schema.Literals(["open", "read", "takeOver", "renew", "release", "readNote", "writeNote"]),
  reason: Schema.Union([Unavailable, TimedOut, Unauthorized, ProtocolViolation])
}) {
  override get message(): string {
    const { operation, reason, store } = this
    const call = operation.endsWith("Note") ? operation.replace("Note", " of a record") : `${operation} of a lease`
    return `${call} in ${store}: ${describeReason(reason)}`
  }
}

/** A claim on a lease that is free or has expired. */
export interface TakeOver {
  /** The lease as last read: it is taken only if (epoch, seq) are still the same. Undefined when there was none. */
  readonly from: Lease | undefined
  /** The new holder: 1 to 512 characters, without control characters. */
  readonly holder: string
  /** How long each renewal lets the holder lead, and so how long the others wait: 1 ms to 1 day. */
  readonly ttlMillis: number
  /** The new epoch is at least this, in stores that choose epochs freely; must be above `from.epoch`. */
  readonly epochMin: number
  /** Where a store numbers epochs itself, the lease is taken again until its epoch is above this. Default 0. */
  readonly epochsAbove?: number | undefined
  /**
   * For stores that wait for a forgotten holder's lease to expire. If the store noticed the loss before `untilMillis`
   * (by `monotonicMillis`), that holder leads for at most this `ttlMillis`, whatever its lease says.
   */
  readonly cover?: { readonly untilMillis: number; readonly ttlMillis: number } | undefined
}

/** The holder of a lease, by the name that it used when it took the lease. */
export interface Holder {
  readonly holder: string
  readonly epoch: number
}

/** A small text beside a lease, which only the holder of the lease changes. */
export interface LeaseNote {
  /** 1 for the first text; one more with every change. */
  readonly version: number
  readonly text: string
}

/** A change of a note. */
export interface NoteChange {
  /** The holder of the lease. Only the holder may change its notes. */
  readonly by: Holder
  /** The note's version as last read, or 0 if there was none. The note is changed only if it still has that version. */
  readonly from: number
  /** 1 to 32768 bytes in UTF-8. */
  readonly text: string
}

/**
 * Notes, addressed by the name of their lease and their own name (1 to 64 lower-case letters). They are as linearizable
 * and as durable as the leases.
 */
export interface LeaseNotes {
  /** The current note, or undefined if there is none. */
  read(name: string, note: string): Effect.Effect<LeaseNote | undefined, LeaseStoreError>
  /** Changes or creates the note. Returns false if the note or the lease is not in the expected state. */
  write(name: string, note: string, change: NoteChange): Effect.Effect<boolean, LeaseStoreError>
}

/** Stores leases under names of 1 to 256 characters. Every call is linearizable and atomic, and has a deadline. */
export class LeaseStore extends Context.Service<
  LeaseStore,
  {
    /** Which store, such as "rqlite". */
    readonly system: string
    /** The current lease. If it is not held, the result is undefined or has no holder. */
    read(name: string): Effect.Effect<Lease | undefined, LeaseStoreError>
    /**
     * Takes the lease with an epoch above all earlier ones. Returns the epoch, or undefined if the lease is not in the
     * expected state.
     */
    takeOver(name: string, claim: TakeOver): Effect.Effect<number | undefined, LeaseStoreError>
    /**
     * How much longer `takeOver` refuses such a claim because a forgotten holder may lead, in ms. Makes no call.
     * Default 0.
     */
    waitMillis?(name: string, claim: Pick<TakeOver, "cover" | "ttlMillis">): Effect.Effect<number>
    /** Changes `seq`. Returns false unless this holder still holds the lease in this epoch. */
    renew(name: string, by: Holder): Effect.Effect<boolean, LeaseStoreError>
    /** Frees the lease for the next contender. Returns false in the same cases as `renew`. */
    release(name: string, by: Holder): Effect.Effect<boolean, LeaseStoreError>
    /** Notes stored with the leases. */
    readonly notes: LeaseNotes
    /** Whether leases and notes are still there after all contenders were stopped. Default false. */
    readonly survivesRestarts?: boolean
    /**
     * Whether `read` still finds a lease after its release, so that a missing lease was never taken or was lost.
     * Default false.
     */
    readonly keepsReleased?: boolean
    /**
     * Whether a failover may lose a confirmed change, so that a lease that looks unchanged may have had another holder.
     * Default false.
     */
    readonly mayLoseWrites?: boolean
  }
>()("@coterie/election/LeaseStore") {
  /** Leases in this process, for tests and demos: contenders share the one layer. */
  static readonly layerMemory: Layer.Layer<LeaseStore> = Layer.effect(
    LeaseStore,
    Effect.sync(() => {
      const all = new Map<string, Kept>()
      return storeOver("memory", {
        read: (name) => Effect.sync(() => all.get(name) ?? nothingKept),
        change: (name, next) =>
          Effect.sync(() => {
            const changed = next(all.get(name) ?? nothingKept)
            if (changed !== undefined) all.set(name, changed)
            return changed !== undefined
          })
      })
    })
  )
}

/** A lease and its notes as one value. */
export interface Kept {
  readonly lease?: Lease | undefined
  readonly notes: Readonly<Record<string, LeaseNote>>
}

export const nothingKept: Kept = { notes: {} }

type Operation = LeaseStoreError["operation"]

/** One linearizable value for each name. */
interface Registers {
  read(name: string, operation: Operation): Effect.Effect<Kept, LeaseStoreError>
  /** Returns false if `next` refuses the current value. */
  change(
    name: string,
    next: (now: Kept) => Kept | undefined,
    operation: Operation
  ): Effect.Effect<boolean, LeaseStoreError>
}

export const storeOver = (system: string, registers: Registers): LeaseStore["Service"] => {
  const changeOwn = (name: string, by: Holder, operation: "release" | "renew") =>
    registers.change(
      name,
      ({ lease, notes }) =>
        isHeld(lease, by)
          ? { notes, lease: { ...lease, seq: lease.seq + 1, holder: operation === "renew" ? by.holder : undefined } }
          : undefined,
      operation
    )
  return {
    system,
    read: (name) => Effect.map(registers.read(name, "read"), ({ lease }) => lease),
    takeOver: (name, { epochMin, from, holder, ttlMillis }) =>
      Effect.map(
        registers.change(
          name,
          ({ lease, notes }) =>
            lease?.epoch === from?.epoch && lease?.seq === from?.seq
              ? { notes, lease: { holder, epoch: epochMin, seq: 1, ttlMillis } }
              : undefined,
          "takeOver"
        ),
        (isTaken) => (isTaken ? epochMin : undefined)
      ),
    renew: (name, by) => changeOwn(name, by, "renew"),
    release: (name, by) => changeOwn(name, by, "release"),
    notes: {
      read: (name, note) => Effect.map(registers.read(name, "readNote"), (kept) => noteOf(kept, note)),
      write: (name, note, { by, from, text }) =>
        registers.change(
          name,
          (kept) =>
            isHeld(kept.lease, by) && (noteOf(kept, note)?.version ?? 0) === from
              ? { ...kept, notes: { ...kept.notes, [note]: { version: from + 1, text } } }
              : undefined,
          "writeNote"
        )
    }
  }
}

const isHeld = (lease: Lease | undefined, by: Holder): lease is Lease =>
  lease?.holder === by.holder && lease.epoch === by.epoch

const noteOf = ({ notes }: Kept, note: string): LeaseNote | undefined =>
  Object.hasOwn(notes, note) ? notes[note] : undefined
