/** Everything that one seed simulates. */
import { VirtualMachine } from "@coterie/election/-/src/deaths/core/VirtualMachine.ts"

import { makeRandom } from "../../Random.ts"
import { Environment } from "./Environment.ts"
import type { Host } from "./Host.ts"
import { Process } from "./Process.ts"
import { Server } from "./Server.ts"
import { Store } from "./Store.ts"

/** An environment with its processes, its servers, and a lease store. */
export class World extends Environment {
  readonly servers: Array<Server> = []
  readonly store = new Store(this.addServer("store"))
  /** All that were ever started. */
  readonly processes: Array<Process> = []
  readonly #placing = makeRandom(this.seed ^ 0x5eed)
  readonly #shared = new Map<Host, ReadonlyArray<VirtualMachine>>()

  /** The processes that are alive. */
  get alive(): ReadonlyArray<Process> {
    return this.processes.filter(({ isAlive }) => isAlive)
  }

  /** Adds a server, which faults strike too. */
  addServer(name: string): Server {
    const server = new Server(this, this.addHost(name))
    this.servers.push(server)
    return server
  }

  /** In two runs of three, puts these hosts on one or two machines. Their processes then sometimes restart elsewhere. */
  shareMachines(hosts: ReadonlyArray<Host>): void {
    const machines = Array.from({ length: this.#placing.pick([0, 1, 2]) }, () => new VirtualMachine())
    for (const host of machines.length === 0 ? [] : hosts) {
      this.#shared.set(host, machines)
      host.machine = this.#placing.pick(machines)
    }
  }

  /** Starts a process whose first callback is `main`. */
  spawn(host: Host, main: (process: Process) => void): Process {
    const machines = this.#shared.get(host)
    if (machines !== undefined && this.#placing.chance(0.2)) host.machine = this.#placing.pick(machines)
    const count = this.processes.filter((process) => process.host === host).length
    const process = new Process(this, host, `${host.name}${count + 1}`)
    this.processes.push(process)
    this.log(process.name, "starts")
    process.post(() => main(process))
    return process
  }
}
