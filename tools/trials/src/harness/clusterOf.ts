import { randomBytes } from "node:crypto"

import { freePorts } from "@coterie/tools-engines"
import type { WanNode } from "@coterie/tools-wan"
import { Effect } from "effect"

import { idOf } from "./placements.ts"

/** An agent, with its addresses as `host:port`. */
export interface AgentAddresses {
  readonly id: string
  readonly ops: string
  readonly peer: string
}

/** Gives each of these agents free ports on loopback. `host` is the address at which its peers reach it. */
export const onLoopback = <Place extends { readonly id: string; readonly host?: string }>(
  places: ReadonlyArray<Place>
): Effect.Effect<ReadonlyArray<Place & AgentAddresses>> =>
  Effect.promise(async () => {
    const ports = await freePorts(2 * places.length)
    return places.map((place, index) => ({
      ...place,
      ops: `127.0.0.1:${ports[2 * index]}`,
      peer: `${place.host ?? "127.0.0.1"}:${ports[2 * index + 1]}`
    }))
  })

/** The agent in a node's namespace. The trial reaches its API without the WAN's delay. */
export const onWan = ({ address, index, namespace, underlayAddress }: WanNode) => ({
  id: idOf(index),
  ops: `${underlayAddress}:7480`,
  peer: `${address}:7481`,
  namespace
})

/**
 * Makes a key for a cluster of these peers. Gives a function that completes an agent's own sections to its
 * configuration.
 */
export const clusterOf = (all: ReadonlyArray<AgentAddresses>, mode?: "swim") => {
  const keys = [randomBytes(32).toString("base64")]
  const peers = all.map(({ id, peer }) => ({ id, address: mode === "swim" ? peer : `http://${peer}` }))
  return ({ id, ops, peer }: AgentAddresses, { api, membership, node, ...others }: Record<string, object>) => ({
    cluster: "trial",
    node: { id, stateFolder: "state", ...node },
    api: { ops, ...api },
    peer: { listen: peer },
    membership: { mode, keys, peers, ...membership },
    ...others
  })
}
