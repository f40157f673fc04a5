/** Leases and their notes as Lease objects of Kubernetes, `coordination.k8s.io/v1`. */
import { createHash } from "node:crypto"

import { DateTime, Record, Schema } from "effect"

import type { Lease, LeaseNote, TakeOver } from "../LeaseStore.ts"

const Time = Schema.String.check(Schema.isPattern(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{6})?Z$/))

const Metadata = Schema.Struct({
  uid: Schema.String,
  resourceVersion: Schema.String,
  creationTimestamp: Time,
  annotations: Schema.optionalKey(Schema.Record(Schema.String, Schema.String))
})

const Spec = Schema.Struct({
  holderIdentity: Schema.optionalKey(Schema.String),
  leaseDurationSeconds: Schema.optionalKey(Schema.Int),
  leaseTransitions: Schema.optionalKey(Schema.Int),
  acquireTime: Schema.optionalKey(Time),
  renewTime: Schema.optionalKey(Time)
})

const LeaseObject = Schema.Struct({ metadata: Metadata, spec: Spec })
/** A Lease as the API server has it. It also has fields that we don't read, such as labels, and every change keeps them. */
export type LeaseObject = typeof LeaseObject.Type

/** Whether the API server's answer is a Lease. */
export const isLeaseObject = Schema.is(LeaseObject)

/**
 * A Lease to write. With `uid` and `resourceVersion` it replaces only that state of that object; `resourceVersion`
 * alone would create a deleted Lease again. Without them it creates the Lease.
 */
export interface LeaseDraft {
  readonly metadata: Partial<LeaseObject["metadata"]>
  readonly spec: LeaseObject["spec"]
}

/** The name as it is where Kubernetes allows it. Otherwise what is left of it, and a hash. */
export const objectName = (name: string, lengthMax = 253): string => {
  const isValid = name.split(".").every((label) => /^[a-z\d]([a-z\d-]*[a-z\d])?$/.test(label))
  if (isValid && name.length <= lengthMax) return name
  const words =
    name
      .toLowerCase()
      .slice(0, 40)
      .match(/[a-z\d]+/g) ?? []
  return [...words, createHash("sha256").update(name).digest("hex").slice(0, 16)].join("-")
}

/**
 * The epoch is the time of creation in ms plus the number of transitions: `leaseTransitions` alone starts again when
 * the Lease is deleted. An annotation adds the steps that follow the clock. `seq` is 1 after a takeover, and then
 * counts the microseconds up to the last renewal.
 */
export const leaseOf = ({ metadata, spec }: LeaseObject): Lease => ({
  holder: spec.holderIdentity === "" ? undefined : spec.holderIdentity,
  epoch: microsOf(metadata.creationTimestamp) / 1000 + (spec.leaseTransitions ?? 0) + offsetOf(metadata),
  seq: microsOf(spec.renewTime) - microsOf(spec.acquireTime) + 1,
  ttlMillis: 1000 * (spec.leaseDurationSeconds ?? 15)
})

const offsetKey = "coterie/epoch-offset"

const offsetOf = ({ annotations }: LeaseObject["metadata"]): number =>
  Number(/^\d{1,15}$/.exec(annotations?.[offsetKey] ?? "")?.[0] ?? 0)

/** `leaseTransitions` has 32 bits. This leaves room for other clients to count on. */
const transitionsMax = 2e9

const nextTransitions = ({ spec }: LeaseObject): number => ((spec.leaseTransitions ?? 0) + 1) % transitionsMax

/** The Lease after a takeover. `leaseTransitions` counts it, and the offset takes the rest of the step to `epochMin`. */
export const takenOver = (before: LeaseObject, claim: TakeOver, nowMillis: number): LeaseDraft => {
  const leaseTransitions = nextTransitions(before)
  const step = Math.max(1, claim.epochMin - leaseOf(before).epoch)
  const offset = offsetOf(before.metadata) + step + (before.spec.leaseTransitions ?? 0) - leaseTransitions
  const annotations = { ...before.metadata.annotations, [offsetKey]: String(offset) }
  const spec = { ...before.spec, ...claimed(claim, nowMillis), leaseTransitions }
  return { ...before, spec, metadata: { ...before.metadata, annotations } }
}

/** A new Lease. It continues the transitions and the notes of a deleted one. */
export const created = (deleted: LeaseObject | undefined, claim: TakeOver, nowMillis: number): LeaseDraft => ({
  metadata: { annotations: notesOf(deleted) },
  spec: {
    ...claimed(claim, nowMillis),
    leaseTransitions: deleted === undefined ? 0 : nextTransitions(deleted)
  }
})

/** Seconds are rounded up, which only makes the others wait longer. */
const claimed = ({ holder, ttlMillis }: TakeOver, nowMillis: number) => ({
  holderIdentity: holder,
  leaseDurationSeconds: Math.ceil(ttlMillis / 1000),
  acquireTime: timeOf(1000 * nowMillis),
  renewTime: timeOf(1000 * nowMillis)
})

/** The Lease after a renewal. Its time rises even if the clock was set back. */
export const renewed = (before: LeaseObject, nowMillis: number): LeaseDraft => {
  const micros = Math.max(1000 * nowMillis, microsOf(before.spec.renewTime) + 1)
  return { ...before, spec: { ...before.spec, renewTime: timeOf(micros) } }
}

export const released = (before: LeaseObject, nowMillis: number): LeaseDraft => {
  const next = renewed(before, nowMillis)
  return { ...next, spec: { ...next.spec, holderIdentity: "" } }
}

const notePrefix = "note.coterie/"

const noteKey = (note: string): string => `${notePrefix}${objectName(note, 63)}`

/** The annotations that are notes. Each is its version, a space, and its text. */
export const notesOf = (lease: LeaseObject | undefined): Readonly<Record<string, string>> =>
  Record.filter(lease?.metadata.annotations ?? {}, (_, key) => key.startsWith(notePrefix))

/** One note; undefined when the Lease has none of this name. */
export const noteOf = (lease: LeaseObject | undefined, note: string): LeaseNote | undefined => {
  const [, version, text] = /^(\d{1,15}) (.*)$/s.exec(notesOf(lease)[noteKey(note)] ?? "") ?? []
  return text === undefined ? undefined : { version: Number(version), text }
}

export const withNote = (before: LeaseObject, note: string, { text, version }: LeaseNote): LeaseDraft => {
  const annotations = { ...before.metadata.annotations, [noteKey(note)]: `${version} ${text}` }
  return { ...before, metadata: { ...before.metadata, annotations } }
}

const microsOf = (time: string | undefined): number =>
  time === undefined
    ? 0
    : 1000 * DateTime.toEpochMillis(DateTime.makeUnsafe(`${time.slice(0, 19)}Z`)) + Number(time.slice(20, 26))

/** The API server accepts only times with six decimals. */
const timeOf = (micros: number): string => {
  const seconds = DateTime.formatIso(DateTime.makeUnsafe(Math.floor(micros / 1000))).slice(0, 19)
  return `${seconds}.${String(Math.floor(micros % 1_000_000)).padStart(6, "0")}Z`
}
