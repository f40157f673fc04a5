/** The addresses that the machines hand out, and the replicas that have them. */
import type { Host } from "../../world/Host.ts"
import type { Replica } from "./Cluster.ts"

const firstPort = 20_000

/** Each machine counts its ports up. */
export class Addresses {
  /** How many addresses each machine remembers having handed out. */
  readonly counts = new Map<Host, number>()
  readonly #holders = new Map<string, Array<Replica>>()

  /** The address that a machine hands out after so many others. */
  at(host: Host, count: number): Pick<Replica, "peerAddress" | "url"> {
    const port = firstPort + 2 * count
    return { url: `http://${host.address}:${port}`, peerAddress: `${host.address}:${port + 1}` }
  }

  /** Gives the replica its machine's next address. */
  assign(replica: Replica): void {
    const count = this.counts.get(replica.host) ?? 0
    this.counts.set(replica.host, count + 1)
    const { peerAddress } = Object.assign(replica, this.at(replica.host, count))
    this.#holders.set(peerAddress, [...(this.#holders.get(peerAddress) ?? []), replica])
  }

  listenerAt(address: string): Replica | undefined {
    return this.#holders.get(address)?.find((one) => one.isRunning && one.peerAddress === address)
  }
}
