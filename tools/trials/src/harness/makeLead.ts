import type { EngineNode, RaftClient } from "@coterie/tools-engines"
import { Effect } from "effect"

import { demand, retry } from "./waiting.ts"

/** Returns once the node leads. All nodes are asked to hand over, again and again, because an election may interfere. */
export const makeLead = (client: RaftClient, node: EngineNode, nodes: ReadonlyArray<EngineNode>): Effect.Effect<void> =>
  Effect.promise(() =>
    retry(async () => {
      if (await client.leads(node)) return
      const { id } = await client.status(node.url)
      await Promise.any(nodes.map(({ url }) => client.transfer(url, id)))
      demand(await client.leads(node), `${node.id} does not lead`)
    }, 120_000)
  )
