/** What every scenario of the trial works with: the servers, the writers, and how busy each primary is. */
import type { EngineNode, ValkeyCluster } from "@coterie/tools-engines"
import { Effect } from "effect"

import { SlotClient } from "./SlotClient.ts"
import type { Writers } from "./Writers.ts"

/** The servers of a trial. */
export interface World {
  readonly servers: ValkeyCluster
  /** Addresses of all nodes. */
  readonly nodes: ReadonlyArray<string>
  readonly client: SlotClient
}

/** Wraps a running cluster. */
export const makeWorld = (servers: ValkeyCluster): World => {
  const nodes = [...servers.primaries, ...servers.replicas].map(addressOf)
  return { servers, nodes, client: new SlotClient(nodes) }
}

/** The node's address as the cluster names it. */
const addressOf = ({ ports }: EngineNode): string => `127.0.0.1:${ports["client"]}`

/** The node at an address. */
export const nodeAt = ({ servers }: World, address: string): EngineNode => {
  const found = [...servers.primaries, ...servers.replicas].find((node) => addressOf(node) === address)
  if (found === undefined) throw new Error(`no node at ${address}`)
  return found
}

/** The writes of the busiest primary over the mean of all, for this long. */
export const measureBusiest = Effect.fnUntraced(function* ({ client }: World, writers: Writers, millis: number) {
  writers.takeWrites()
  yield* Effect.sleep(millis)
  const writes = writers.takeWrites()
  const owners = yield* Effect.promise(() => client.owners())
  const load = new Map([...new Set(owners)].map((owner) => [owner, 0]))
  for (const [slot, count] of writes.entries()) {
    const owner = owners[slot] ?? ""
    load.set(owner, (load.get(owner) ?? 0) + count)
  }
  const loads = [...load.values()]
  return (Math.max(...loads) * loads.length) / loads.reduce((sum, value) => sum + value, 0)
})
