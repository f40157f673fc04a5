/** Groups whose leader operators keep in a place: pins among what they decided. */

/** A pin as the decisions have it. */
export interface Pin {
  readonly space: string
  readonly shard: number
  readonly node: string
}

const prefix = "leader:"
const spaceLengthMax = 64

/** Longest name of a group that can be kept. */
export const keptNameMax: number = spaceLengthMax - prefix.length

/** Where the pin of a group is kept; such a space has one shard. */
export const pinOf = (group: string): Omit<Pin, "node"> => ({ space: `${prefix}${group}`, shard: 0 })

/** The group that the pin keeps, or undefined when it is one of a shard. */
export const groupOfPin = ({ space }: Pick<Pin, "space">): string | undefined =>
  space.startsWith(prefix) ? space.slice(prefix.length) : undefined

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
  return group === undefined ? `shard ${pin.shard} of ${pin.space}` : `group ${group}`
}

/** The replica that should lead, by group. */
export const keptLeaders = (pins: ReadonlyArray<Pin>): ReadonlyMap<string, string> =>
  new Map(
    pins.flatMap((pin) => {
      const group = groupOfPin(pin)
      return group === undefined ? [] : [[group, pin.node]]
    })
  )
