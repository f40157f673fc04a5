/** The configuration file of a node: the test's keys, with the cluster's own addresses, keys and directories. */
import { join } from "node:path"

import type { NodeId } from "@coterie/membership"
import { seedsMax } from "@coterie/membership/internal/core/clusterLimits"
import { Predicate } from "effect"

interface Layout {
  readonly nodes: ReadonlyArray<NodeId>
  readonly voters?: ReadonlyArray<NodeId> | undefined
  readonly membership: "swim" | "heartbeats"
  readonly folder: string
}

type Keys = Readonly<Record<string, unknown>>

/** An address in the network in memory, of the form that the configuration demands. */
export const addressIn = ({ membership, nodes }: Layout, node: NodeId): string =>
  `${membership === "swim" ? "" : "http://"}127.0.0.1:${nodes.indexOf(node) + 1}`

/** Without keys, agents accept no drain from each other. */
const key = Buffer.alloc(32, "test cluster").toString("base64")

export const testConfig = (layout: Layout, self: NodeId, given: Keys): Keys => {
  const { folder, nodes } = layout
  const section = (name: string): Keys => (Predicate.isObject(given[name]) ? given[name] : {})
  const isSwim = layout.membership === "swim"
  const voters = layout.voters ?? nodes.slice(0, 3)
  const peersOf = (ids: ReadonlyArray<NodeId>) => ids.map((id) => ({ id, address: addressIn(layout, id) }))
  const others = nodes.filter((id) => !voters.includes(id))
  const election = section("election")
  return {
    cluster: "test",
    ...given,
    node: { ...section("node"), id: self, stateFolder: folder, advertise: addressIn(layout, self) },
    api: undefined,
    peer: undefined,
    membership: {
      ...section("membership"),
      mode: isSwim ? "swim" : "heartbeat",
      peers: peersOf(isSwim ? voters : nodes),
      seeds: isSwim ? others.slice(0, seedsMax - voters.length).map((id) => addressIn(layout, id)) : undefined,
      keys: [key],
      keys_file: undefined,
      plaintext: undefined
    },
    election:
      election["strategy"] === "store"
        ? { ...election, store: `sqlite:${join(folder, "store.db")}`, store_file: undefined }
        : { ...(!isSwim && others.length > 0 && { voters }), ...election }
  }
}
