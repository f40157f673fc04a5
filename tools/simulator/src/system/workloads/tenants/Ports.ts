/** The groups' ports on each machine. A forwarder outlives its agent, but not a power cut. */
import type { GroupPort, PortForwarder } from "@coterie/rebalancer"

import type { Host } from "../../world/Host.ts"
import { isUp, type Replica } from "../replicas/Cluster.ts"
import type { Platform } from "../replicas/Platform.ts"

interface Port extends GroupPort {
  readonly opensAtMillis: number
  readonly powerCuts: number
}

/** Says which replicas get clients. */
export class Ports {
  readonly #platform: Platform
  readonly #ports = new Map<Replica, Port>()

  constructor(platform: Platform) {
    this.#platform = platform
  }

  serves(replica: Replica): boolean {
    return isUp(replica, this.#now) && this.#opensAtMillis(replica) <= this.#now
  }

  forwarderOn(machine: Host): PortForwarder {
    return {
      forward: async (ports) => {
        for (const replica of this.#platform.replicasOn(machine))
          this.#set(
            replica,
            ports.find(({ group, name }) => group === replica.group && name === replica.name)
          )
      },
      isSteady: () => [...this.#ports.keys()].every((replica) => replica.host !== machine || this.serves(replica)),
      status: async () => ({
        address: machine.address,
        range: { first: 40_000, last: 40_999 },
        ports: [...this.#ports]
          .filter(([replica]) => replica.host === machine && replica.isRunning)
          .map(([replica, { group, port }]) => ({ group, port, isOpen: this.serves(replica) }))
      }),
      reserve: async () => {},
      freed: async () => []
    }
  }

  get #now(): number {
    return this.#platform.site.world.timeline.now
  }

  #opensAtMillis(replica: Replica): number {
    const port = this.#ports.get(replica)
    return port?.powerCuts === replica.host.powerCuts ? port.opensAtMillis : Infinity
  }

  #set(replica: Replica, port: GroupPort | undefined): void {
    if (port === undefined) return void this.#ports.delete(replica)
    const keep = this.#opensAtMillis(replica)
    const drain = Math.max(keep, this.#now + (port.reopenAfterMillis ?? Infinity))
    this.#ports.set(replica, {
      ...port,
      opensAtMillis: { open: 0, keep, drain }[port.action],
      powerCuts: replica.host.powerCuts
    })
  }
}
