/** Everything that one seed simulates. */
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

  /** Starts a process whose first callback is `main`. */
  spawn(host: Host, main: (process: Process) => void): Process {
    const count = this.processes.filter((process) => process.host === host).length
    const process = new Process(this, host, `${host.name}${count + 1}`)
    this.processes.push(process)
    this.log(process.name, "starts")
    process.post(() => main(process))
    return process
  }
}
