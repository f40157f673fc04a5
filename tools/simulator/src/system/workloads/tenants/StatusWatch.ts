/** Checks the agents' status against the machines. */
import { findWeaknesses, type GroupFacts, settleMillis, warningsIn } from "../../promises/okStatus.ts"
import type { World } from "../../world/World.ts"
import { readMachines } from "../machines.ts"
import { isUp } from "../replicas/Cluster.ts"
import { ask } from "../replicas/OnCall.ts"
import type { Platform } from "../replicas/Platform.ts"
import type { Ports } from "./Ports.ts"

const pollMillis = 3000
const founders = ["a", "b", "c"]

/** It asks for the status only while the machines show a weakness, because a status is costly to simulate. */
export class StatusWatch {
  readonly #world: World
  readonly #platform: Platform
  readonly #ports: Ports
  readonly #wanted: ReadonlyMap<string, number>

  /** `wanted` has the number of replicas of each group that should exist. */
  constructor(platform: Platform, ports: Ports, wanted: ReadonlyMap<string, number>) {
    this.#world = platform.site.world
    this.#platform = platform
    this.#ports = ports
    this.#wanted = wanted
  }

  /** The first promise that the machines do not keep now. */
  weakness(): string | undefined {
    const groups = [...this.#wanted].flatMap(([name, wanted]) => this.#read(name, wanted) ?? [])
    return findWeaknesses({ ...readMachines(this.#world, founders), groups })[0]
  }

  agentVoters(): ReadonlyArray<string> {
    return readMachines(this.#world, founders).agents.working
  }

  /** Why the status is not ok without a warning. */
  async warning(turn = this.#world.seed): Promise<string | undefined> {
    const { agents } = this.#platform
    const agent = agents[turn % agents.length]
    const findings = agent && (await ask(agent, ({ status }) => status()))
    return findings === undefined ? "no agent responds" : warningsIn(findings)[0]?.summary
  }

  /** It asks the agents in turn, and stays with one that says ok. */
  async watch(): Promise<never> {
    const { timeline } = this.#world
    for (let sinceMillis = timeline.now, turn = 0; ; await timeline.sleep(pollMillis)) {
      const weakness = this.weakness()
      if (weakness === undefined || (await this.warning(turn)) !== undefined)
        [sinceMillis, turn] = [timeline.now, turn + 1]
      else if (timeline.now - sinceMillis > settleMillis)
        this.#world.violate("falseOk", `the status is ok, but ${weakness}`)
    }
  }

  #read(name: string, wanted: number): GroupFacts | undefined {
    const group = this.#platform.groups.get(name)
    if (group === undefined) return undefined
    const { replicas, rightful } = group
    const { now } = this.#world.timeline
    return {
      name,
      wanted,
      listed: rightful.voters.length,
      working: rightful.voters.flatMap((one) => (isUp(one, now) && rightful.isSound(one) ? one.host.name : [])),
      openPorts: replicas
        .filter((replica) => this.#ports.serves(replica))
        .map((replica) => ({ machine: replica.host.name, hasGroupsData: rightful.isSound(replica) }))
    }
  }
}
