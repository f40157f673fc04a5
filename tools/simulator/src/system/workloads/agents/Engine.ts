/** An engine with one group, whose leader begins on a far node and may return there. */
import { InMemoryGroups } from "@coterie/election"
import { Effect } from "effect"

import type { Surroundings } from "../../entries/agent.ts"
import type { Host } from "../../world/Host.ts"
import type { Process } from "../../world/Process.ts"
import type { Server } from "../../world/Server.ts"
import type { World } from "../../world/World.ts"

/** `InMemoryGroups` on a server, with one node beside each machine. */
export class Engine {
  /** The true times of the transfers that reached it. */
  readonly transfers: Array<number> = []
  /** How often it has elected a leader by itself. */
  elections = 0
  readonly #groups: InMemoryGroups["Service"]
  readonly #server: Server

  constructor(world: World, hosts: ReadonlyArray<Host>) {
    const voters = hosts.map(({ name }) => name)
    const far = world.random.pick(voters)
    const layer = InMemoryGroups.layer({
      groups: { db: { leader: far, voters } },
      rtt: (from, to) => (from === far || to === far ? 200 : 10)
    })
    this.#groups = Effect.runSync(Effect.provide(InMemoryGroups, layer))
    this.#server = world.addServer("engine")
    world.timeline.after(world.random.between(0, 60_000), () => {
      if (!world.isStormy) return
      this.elections++
      Effect.runSync(this.#groups.elect("db", far))
    })
  }

  /** The node that leads the group. */
  get leader(): string | undefined {
    return Effect.runSync(this.#groups.leadership("db")).leader
  }

  /** The way from an agent to its node. */
  beside(agent: Process): Pick<Surroundings, "engine" | "request"> {
    const node = this.#groups.at(agent.host.name)
    return {
      engine: node,
      request: (operation) =>
        this.#server.request(agent, () => {
          const result = Effect.runSync(Effect.result(operation(node)))
          if (Effect.runSync(this.#groups.transfers).length > this.transfers.length)
            this.transfers.push(agent.world.timeline.now)
          return result
        })
    }
  }
}
