/** The groups whose leaders operators have pinned. */
import { hashText } from "@coterie/membership/internal/core/hashText"

import { groupPhrase } from "../../../core/groupPhrase.ts"

/** A pin as the decisions have it. */
export interface Pin {
  readonly space: string
  readonly shard: number
  readonly node: string
}

const prefix = "leader:"
/** A pin's space has at most 64 characters. */
const labelLengthMax = 64 - prefix.length

/**
 * How a pin names its group. A name that is too long keeps both ends, around a hash of the whole. Stored pins have
 * these labels, so the rule must not change.
 */
const labelOf = (group: string): string => {
  if (group.length <= labelLengthMax) return group
  const first = hashText(group)
  const hash = [first, hashText(group, first)].map((part) => part.toString(16).padStart(8, "0")).join("")
  return `${group.slice(0, 20)}~${hash}~${group.slice(-19)}`.toWellFormed()
}

/** Where the pin of a group is kept; such a space has one shard. */
export const pinOf = (group: string): Omit<Pin, "node"> => ({ space: `${prefix}${labelOf(group)}`, shard: 0 })

/** The group that the pin keeps, shortened if its name is long; undefined when it is one of a shard. */
export const groupOfPin = ({ space }: Pick<Pin, "space">): string | undefined =>
  space.startsWith(prefix) ? space.slice(prefix.length) : undefined

/** Pins of slots are stored under this name, so it must not change. */
const slotSpace = "valkey:slots"

/** Where the pin of a slot of a Valkey Cluster is kept. */
export const pinOfSlot = (slot: number): Omit<Pin, "node"> => ({ space: slotSpace, shard: slot })

/** The slot that the pin keeps, or undefined when it keeps something else. */
export const slotOfPin = ({ shard, space }: Omit<Pin, "node">): number | undefined =>
  space === slotSpace ? shard : undefined

/** What the pin keeps where it is, such as "group orders", "slot 5" or "shard 17 of rooms". */
export const nameOfPin = (pin: Omit<Pin, "node">): string => {
  if (slotOfPin(pin) !== undefined) return `slot ${pin.shard}`
  const group = groupOfPin(pin)
  return group === undefined ? `shard ${pin.shard} of ${pin.space}` : groupPhrase(group, "the engine's leader")
}

/** The replica to which the group is pinned, if any. */
export const pinnedReplica = (pins: ReadonlyArray<Pin>, group: string): string | undefined => {
  if (pins.length === 0) return undefined
  const { space } = pinOf(group)
  return pins.find((pin) => pin.space === space)?.node
}

/** The replica that should lead, by group. A group with a long name is found only if it is among `known`. */
export const pinnedLeaders = (pins: ReadonlyArray<Pin>, known: Iterable<string>): ReadonlyMap<string, string> => {
  const names = new Map([...known].map((group) => [labelOf(group), group]))
  return new Map(
    pins.flatMap((pin) => {
      const label = groupOfPin(pin)
      return label === undefined ? [] : [[names.get(label) ?? label, pin.node]]
    })
  )
}
