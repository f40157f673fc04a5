/** An operator, who runs one command after the other on the agents' machines. */
import type * as Api from "../../entries/agent.ts"
import type { Command } from "../../promises/agents.ts"
import type { Host } from "../../world/Host.ts"
import type { Process } from "../../world/Process.ts"
import type { World } from "../../world/World.ts"

/** How long any of her commands may take, by the time that its process is awake. */
const commandMillisMax = 40_000

/** Each command is a process of its own. */
export class Operator {
  readonly commands: Array<Command> = []
  readonly #world: World
  readonly #hosts: ReadonlyArray<Host>
  readonly #load: (process: Process) => typeof Api

  constructor(world: World, hosts: ReadonlyArray<Host>, load: (process: Process) => typeof Api) {
    this.#world = world
    this.#hosts = hosts
    this.#load = load
  }

  /**
   * Runs commands until the storm is over, each beside an agent that has started. With `onlyLooks`, they change
   * nothing.
   */
  async work(agents: () => ReadonlyArray<Process>, onlyLooks: boolean): Promise<void> {
    const { random, timeline } = this.#world
    for (;;) {
      await timeline.sleep(random.between(500, 4000))
      if (!this.#world.isStormy) return
      const { name } = random.pick(this.#hosts)
      const looks = ["status", "members", "groups", "why leader", `ok-to-stop ${name}`]
      const changes = [
        `drain ${name}`,
        `drain ${name}`,
        `undrain ${name}`,
        `leader --transfer ${name}`,
        `leader db --transfer ${name}`,
        `pin group db ${name}`,
        "unpin group db"
      ]
      const hosts = agents().flatMap(({ host }) => (host.isOn ? [host] : []))
      if (hosts.length > 0)
        await this.run(random.pick(hosts), random.pick(onlyLooks || random.chance(0.2) ? looks : changes))
    }
  }

  /** Resolves when the command has ended. */
  async run(host: Host, line: string): Promise<Command> {
    const world = this.#world
    const command: Command = { line, at: world.timeline.now, exitCode: undefined, output: "" }
    this.commands.push(command)
    const process = world.spawn(host, (started) => {
      started.args = line.split(" ")
      world.log(started.name, `runs coterie ${line}`)
      this.#load(started).main()
    })
    const startMillis = process.awakeMillis
    process.after(commandMillisMax, () => {
      if (process.awakeMillis - startMillis > 0.9 * commandMillisMax)
        world.violate("openPromise", `coterie ${line} has not ended in ${commandMillisMax} ms`)
    })
    if ((await process.ended) === "idle") world.violate("openPromise", `coterie ${line} ran out of work`)
    world.log(process.name, `exit code ${process.exitCode}`)
    return Object.assign(command, { exitCode: process.exitCode, output: process.output })
  }
}
