/** Slots that operators keep on a shard, as pins among their decisions. */
import { type PlacedServer, type Server, serversIn, type Shard } from "../../../engines/valkey/health/core/topology.ts"
import { type Pin, slotOfPin } from "../../drain/core/pins.ts"

const idLength = 8
/** With the id, this fills the 128 characters of a node's name. */
const addressLengthMax = 119

/**
 * How a pin names a server, such as `10.0.0.1:6379#3f2a9c1b`: the address is for people, and the start of the node id
 * finds the server after it has got another address. Redis has no id of a shard that lasts.
 */
export const pinTarget = ({ address, id }: Server): string =>
  `${address.slice(0, addressLengthMax)}#${id.slice(0, idLength)}`

/** The server that a pin names, or else the one that has taken its address; undefined when the cluster has neither. */
const findPinTarget = (shards: ReadonlyArray<Shard>, target: string): PlacedServer | undefined => {
  const [address, id] = target.split("#")
  const all = serversIn(shards)
  return (
    all.find(({ server }) => server.id.slice(0, idLength) === id) ??
    all.find(({ server }) => server.address === address)
  )
}

/** The id of the shard that each pinned slot is to be on. A pin stays with the shard over failovers. */
export const pinnedSlots = (shards: ReadonlyArray<Shard>, pins: ReadonlyArray<Pin>): ReadonlyMap<number, string> =>
  new Map(
    slotPins(pins).flatMap(({ node, shard: slot }) => {
      const found = findPinTarget(shards, node)
      return found === undefined ? [] : [[slot, found.shard.id]]
    })
  )

/** The pins that have no effect, because their server has left the cluster. */
export const lostPins = (shards: ReadonlyArray<Shard>, pins: ReadonlyArray<Pin>): ReadonlyArray<Pin> =>
  slotPins(pins).filter(({ node }) => findPinTarget(shards, node) === undefined)

const slotPins = (pins: ReadonlyArray<Pin>): ReadonlyArray<Pin> => pins.filter((pin) => slotOfPin(pin) !== undefined)
