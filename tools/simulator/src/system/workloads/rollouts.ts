/**
 * Processes that run shards, and an operator. During the faults, she stops all processes at once. Afterwards she rolls
 * out releases, and replaces the next process only once the last one is ready. Each rollout must finish.
 */
import { drawRollouts, type Release, stepsOf } from "../../rolloutPlan.ts"
import type * as Api from "../entries/shards.ts"
import type { Workload } from "../Workload.ts"
import type { Host } from "../world/Host.ts"
import type { Process } from "../world/Process.ts"
import type { World } from "../world/World.ts"
import { passes } from "./misbehave.ts"
import { loggerOf, stateFile } from "./place.ts"

const name = "app"
const shardCount = 5
const handOverMillis = 1000
const shortMillis = 4000
const longMillis = 10_000

/** Enough for a voter's wait, the cooldown of a leader that is being removed, and the leases of its shards. */
const readyMillis = 120_000 + 6 * longMillis

/** A shard's `run` in one process. */
interface Work {
  readonly process: Process
  readonly shard: number
  readonly check: () => void
}

/** The workload. */
export const rollouts: Workload<typeof Api> = {
  entry: new URL("../entries/shards.ts", import.meta.url),
  setUp: (world) => {
    const { random } = world
    const hasStore = random.chance(0.2)
    const voters = ["a", "b", "c", "d", "e"].slice(0, random.pick([3, 3, 3, 5]))
    const cluster = new Cluster(world, { voters, leaseMillis: random.pick([shortMillis, shortMillis, longMillis]) })
    const { hosts, ready, working } = cluster
    const placeOf = ({ host, name: self }: Process, release: Release) => {
      if (hasStore) return { store: world.store.url, self, host: host.address }
      const peers = release.voters.map((id) => [id, `http://${cluster.hostOf(id).address}:7070`] as const)
      return { peers: Object.fromEntries(peers), self: host.name, stateFile, plaintext: true }
    }
    void cluster.keepStoppingAll()
    return {
      hosts,
      leaseName: hasStore ? name : undefined,
      leaseMillis: shortMillis,
      stopMillis: 2 * handOverMillis,
      recoveryMillis: readyMillis,
      leader: () => undefined,
      main: async (process, api) => {
        const release = cluster.releaseOn(process.host)
        const run = (shard: number, { check, signal }: { check: () => void; signal: AbortSignal }) => {
          const work = { process, shard, check }
          cluster.begin(work)
          signal.addEventListener("abort", () => working.delete(work))
        }
        const options = { name, shards: shardCount, lease: release.leaseMillis, handOver: handOverMillis, run }
        try {
          const running = await api.runShards({ ...options, ...placeOf(process, release), logger: loggerOf(process) })
          await Promise.allSettled([running.ready().then(() => ready.add(process)), running.ended])
        } catch (error) {
          if (process.terminated === undefined) throw error
        }
      },
      missing: () => cluster.missing(),
      whenRecovered: () => cluster.rollOut(hasStore),
      violations: () => []
    }
  }
}

/** The machines, what each runs, and the operator's steps. */
class Cluster {
  readonly hosts: ReadonlyArray<Host>
  readonly ready = new Set<Process>()
  readonly working = new Set<Work>()
  readonly #world: World
  readonly #deployed = new Map<Host, Release>()
  #last: Release

  constructor(world: World, first: Release) {
    this.#world = world
    this.#last = first
    this.hosts = [...first.voters, "spare"].map((id) => world.addHost(id))
    this.hostOf("spare").isOn = false
  }

  hostOf(id: string): Host {
    const host = this.hosts.find(({ name }) => name === id)
    if (host === undefined) throw new Error(`there is no machine ${id}`)
    return host
  }

  releaseOn(host: Host): Release {
    return this.#deployed.get(host) ?? this.#last
  }

  begin(work: Work): void {
    const other = this.#leased().find(({ shard }) => shard === work.shard)
    if (other !== undefined && passes(work.check))
      this.#world.violate("twoOwners", `${work.process.name} runs shard ${work.shard} beside ${other.process.name}`)
    this.#world.log(work.process.name, `runs shard ${work.shard}`)
    this.working.add(work)
  }

  missing(): string | undefined {
    const unready = this.hosts.find((host) => host.isOn && !this.#isReady(host))
    if (unready !== undefined) return `${unready.name} is not ready`
    return this.#leased().length < shardCount ? "a shard does not run" : undefined
  }

  /** Some processes may crash instead, or miss the order. */
  async keepStoppingAll(): Promise<void> {
    const { random, timeline } = this.#world
    for (;;) {
      await timeline.sleep(random.between(2, 8) * shortMillis)
      if (!this.#world.isStormy) return
      this.#world.log("operator", "stops all processes")
      for (const process of this.#world.alive)
        if (random.chance(0.9)) process.terminate()
        else if (random.chance(0.5)) process.end("SIGKILL")
    }
  }

  async rollOut(hasStore: boolean): Promise<void> {
    const world = this.#world
    const { random, timeline } = world
    const otherLeaseMillis = this.#last.leaseMillis === shortMillis ? longMillis : shortMillis
    const plan = drawRollouts(random, this.#last, { otherLeaseMillis, spare: hasStore ? undefined : "spare" })
    world.log("operator", JSON.stringify(plan))
    await timeline.sleep(2 * this.#last.leaseMillis)
    if (plan.dead !== undefined) {
      this.hostOf(plan.dead).isOn = false
      this.#processOn(this.hostOf(plan.dead))?.end("SIGKILL")
      await timeline.sleep(2 * this.#last.leaseMillis)
    }
    for (const next of plan.releases) {
      const { added, removed, replaced } = stepsOf(random, this.#last, next, plan.dead)
      for (const id of added) this.#deploy(this.hostOf(id), next)
      for (const host of replaced.map((id) => this.hostOf(id))) {
        await this.#stop(host)
        if (!plan.hasVolumes) host.disk.replace(stateFile, undefined)
        this.#deploy(host, next)
        await this.#until(() => (this.#isReady(host) ? undefined : `${host.name} is not ready`))
        await timeline.sleep(random.pick([0, random.between(0, longMillis)]))
      }
      for (const id of removed) await this.#stop(this.hostOf(id))
      await this.#until(() => this.missing())
      // Each voter must have voted under this list before the next one.
      await timeline.sleep(2 * next.leaseMillis)
      this.#last = next
    }
  }

  #leased(): ReadonlyArray<Work> {
    return [...this.working].filter(({ check, process }) => process.isAlive && passes(check))
  }

  #processOn(host: Host): Process | undefined {
    return this.#world.alive.find((process) => process.host === host)
  }

  #isReady(host: Host): boolean {
    const process = this.#processOn(host)
    return process !== undefined && this.ready.has(process)
  }

  #deploy(host: Host, release: Release): void {
    this.#world.log("operator", `deploys ${JSON.stringify(release)} to ${host.name}`)
    this.#deployed.set(host, release)
    host.isOn = true
  }

  /** No process starts on a machine that is off. */
  async #stop(host: Host): Promise<void> {
    const process = this.#processOn(host)
    process?.terminate()
    await process?.ended
    host.isOn = false
  }

  async #until(missing: () => string | undefined): Promise<void> {
    const { timeline } = this.#world
    const endMillis = timeline.now + readyMillis
    for (let what; (what = missing()) !== undefined; await timeline.sleep(100))
      if (timeline.now > endMillis) return this.#world.violate("stalledRollout", `after ${readyMillis} ms, ${what}`)
  }
}
