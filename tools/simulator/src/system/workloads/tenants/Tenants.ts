/** The groups of a platform whose agents keep the list: the hosts that found them, and what is promised about each id. */
import type { FoundingSource, ReplicaHost, ReplicaSpec } from "@coterie/rebalancer"

import type { Surroundings } from "../../entries/platform.ts"
import type { Process } from "../../world/Process.ts"
import { type Cluster, erase, type Replica } from "../replicas/Cluster.ts"
import { foundingCommand } from "../replicas/commands.ts"
import type { Founder, Group } from "../replicas/Group.ts"
import { localEngine } from "../replicas/localEngine.ts"
import { localHost } from "../replicas/localHost.ts"
import type { Platform } from "../replicas/Platform.ts"

type Named = Pick<Replica, "group" | "name">

/** What a recovery or restore has built. */
interface Copy {
  readonly cluster: Cluster
  /** The survivor of a recovery. A restore has none. */
  readonly source: Replica | undefined
}

/** Follows each id from its first replica to its deletion. */
export class Tenants {
  readonly platform: Platform
  /** The names whose deletion is under way. */
  readonly deleting = new Set<string>()
  readonly #specs = new WeakMap<Replica, ReplicaSpec>()
  /** By name, its ids in the order in which they first reached a host. */
  readonly #ids = new Map<string, Array<string>>()
  /** The ids that a client has been sent to, those that may serve, and those that the operator has given up. */
  readonly #served = new Set<string>()
  readonly #recovered = new Set<string>()
  readonly #givenUp = new Set<string>()
  /** By id. */
  readonly #copies = new Map<string, Copy>()
  /** The ids of the recoveries that the operator was told have failed. */
  readonly #refused = new Set<string>()
  /** Their machines have lost power, and their hosts have not started them since. */
  readonly #awaitingStart = new Set<Replica>()
  /** For each agent and name, the oldest id that the agent may still hand out. */
  readonly #known = new WeakMap<Process, Map<string, number>>()

  constructor(platform: Platform) {
    this.platform = platform
  }

  /** What an agent finds on its machine. */
  beside(process: Process): Surroundings {
    const { platform } = this
    return { host: this.#hostOf(process), engine: localEngine(platform, process), ...platform.watch(process) }
  }

  /** A whole group whose list is lost. Returns its replicas, each with the record that its node has. */
  inherit(name: string, id: string, founders: ReadonlyArray<Founder>) {
    const { replicas } = this.platform.create(name, founders)
    const voters = replicas.map((one) => one.name)
    const addresses = replicas.map((one) => one.peerAddress)
    const joined = { id, epoch: 1 }
    const identity = {
      ...joined,
      token: 0,
      serial: 0,
      voters,
      members: voters,
      addresses,
      removed: [],
      discarded: []
    }
    this.#served.add(id)
    return replicas.map((replica) => {
      this.#specs.set(replica, { id, profile: "default" })
      return {
        host: replica.host,
        record: { group: name, name: replica.name, identity, joined, wanted: voters.length }
      }
    })
  }

  /** Like the built-in host, a machine starts its replicas after a boot only once its agent allows that. */
  holdUntilAllowed(replica: Replica): void {
    if (!replica.isRunning) return
    this.#awaitingStart.add(replica)
    replica.opensAtMillis = Infinity
  }

  /** The operator was told that the latest recovery from this replica has failed. */
  noteFailure(source: Replica): void {
    const [id] = [...this.#copies].findLast(([, copy]) => copy.source === source) ?? []
    if (id !== undefined) this.#refused.add(id)
  }

  /** A copy is the group from the moment at which it grows or gets a client. */
  #noteUse(id: string, group: Group): void {
    const copy = this.#copies.get(id)
    if (copy === undefined || this.#recovered.has(id)) return
    const violate = (rule: string, why: string) =>
      group.world.violate(rule, `${group.name} continues from ${copy.source?.name}, ${why}`)
    if (this.#refused.has(id)) violate("refusalTookEffect", "although that recovery has failed")
    if (copy.source !== undefined && [...this.#recovered].some((one) => this.#copies.get(one)?.source === copy.source))
      violate("repeatedRecovery", "for the second time")
    this.#recovered.add(id)
    if (group.clusters.indexOf(copy.cluster) > group.clusters.indexOf(group.rightful)) group.rightful = copy.cluster
  }

  #release(replica: Replica): void {
    if (this.#awaitingStart.delete(replica)) replica.opensAtMillis = 0
  }

  /** The id under which the group serves. */
  idOf(name: string): string {
    const [voter] = this.platform.groups.get(name)?.rightful.voters ?? []
    return (voter && this.#specs.get(voter)?.id) ?? ""
  }

  /** The operator is about to delete the name. Returns how many ids it has had. */
  giveUp(name: string): number {
    const ids = this.#ids.get(name) ?? []
    for (const id of ids) this.#givenUp.add(id)
    return ids.length
  }

  /** From now on, the agent must hand out none of the name's first so many ids. */
  learn(agent: Process, name: string, count: number): void {
    const known = this.#known.get(agent) ?? new Map<string, number>()
    this.#known.set(agent, known.set(name, Math.max(count, known.get(name) ?? 0)))
  }

  /** Returns the check of an agent's response to a client, by what the agent knows before it is asked. */
  checkEndpoints(agent: Process, name: string): (urls: ReadonlyArray<string>) => void {
    const oldest = this.#known.get(agent)?.get(name) ?? 0
    return (urls) => {
      const group = this.platform.groups.get(name)
      if (group === undefined) return
      for (const replica of group.replicas) {
        if (!urls.includes(replica.url)) continue
        const id = this.#specs.get(replica)?.id ?? ""
        this.#noteUse(id, group)
        const place = this.#ids.get(name)?.indexOf(id) ?? 0
        const violate = (rule: string, why: string) =>
          agent.world.violate(rule, `${agent.name} sends a client to ${replica.name} of ${name}, ${why}`)
        if (place < oldest) violate("oldEndpoint", "although it knows of a later id or a deletion")
        const isSingle = (replica.cluster?.voters.length ?? 0) < 2
        if (isSingle && !this.#served.has(id) && !this.#recovered.has(id))
          violate("earlyEndpoint", "before a majority votes")
        this.#served.add(id)
        this.learn(agent, name, place)
      }
    }
  }

  #hostOf(process: Process): ReplicaHost["Service"] {
    const { platform } = this
    const { host } = process
    const plain = localHost(platform, process)
    const find = ({ group, name }: Named) => platform.groups.get(group)?.find(host, name)
    const specOf = (named: Named) => {
      const replica = find(named)
      return replica && this.#specs.get(replica)
    }
    return {
      ...plain,
      wanted: async () => [],
      list: async () =>
        (await plain.list()).map((one) =>
          Object.assign({}, one, {
            spec: specOf(one),
            isRunning: one.isRunning && find(one)?.opensAtMillis !== Infinity
          })
        ),
      prepare: async (group, name, spec) => {
        this.#noteUse(spec?.id ?? "", platform.groups.get(group) ?? platform.create(group, []))
        const prepared = await plain.prepare(group, name)
        const replica = find(prepared)
        const ids = this.#ids.get(group) ?? []
        if (replica === undefined || spec === undefined) throw new Error("a listed replica needs a spec")
        this.#specs.set(replica, spec)
        if (this.deleting.has(group)) this.#givenUp.add(spec.id)
        this.#ids.set(group, [...new Set([...ids, spec.id])])
        return prepared
      },
      stop: async (named) => {
        const replica = find(named)
        if (replica !== undefined) this.#release(Object.assign(replica, { isRunning: false, joining: undefined }))
      },
      destroy: async (named) => {
        const replica = find(named)
        const id = specOf(named)?.id ?? ""
        if (replica === undefined) return
        const isDispensable = this.#givenUp.has(id) || !(this.#served.has(id) || this.#recovered.has(id))
        if (!isDispensable) return plain.destroy(named)
        process.world.log(process.name, `${named.group}: destroy ${named.name}`)
        erase(replica)
      },
      founder: {
        profiles: async () => ["default"],
        lastEntry: async (named) => ({ term: 1, index: find(named)?.position ?? 0 }),
        resume: async (named) => void Object.assign(find(named) ?? {}, { isRunning: true }),
        allowStarts: (mayStart) => {
          for (const replica of platform.replicasOn(host)) if (mayStart(specOf(replica))) this.#release(replica)
        },
        found: async (named, source) => {
          const group = platform.groups.get(named.group)
          const replica = find(named)
          if (group === undefined || replica === undefined) throw new Error("it is not prepared")
          await this.#found(process, group, replica, source)
        }
      }
    }
  }

  async #found(process: Process, group: Group, replica: Replica, source: FoundingSource): Promise<void> {
    const { host, random, world } = process
    const id = this.#specs.get(replica)?.id ?? ""
    const survivor = source._tag === "survivor" ? group.find(host, source.replica.name) : undefined
    if (survivor !== undefined) survivor.isRunning = false
    const happens = (share: number) => world.isStormy && random.chance(share)
    await process.sleep(random.between(10, world.isStormy ? 2500 : 100))
    // The agent dies just before or after the commit.
    if (survivor !== undefined && happens(0.25))
      world.timeline.after(random.between(0, 30), () => this.platform.powerOff(host, 3000))
    if (happens(this.platform.settings.badShare)) throw new Error("it has exited")
    world.log(process.name, `${group.name}: found ${replica.name} as ${id}, ${source._tag}`)
    const { cluster, position } = survivor ?? replica
    const command = foundingCommand(group, replica, [replica])
    Object.assign(replica, { isRunning: true, copyMillis: 0, cluster, position, command })
    const founded = group.found([replica], source._tag === "empty" ? "platform" : "hand")
    if (source._tag !== "empty") this.#copies.set(id, { cluster: founded, source: survivor })
    else if (this.#ids.get(group.name)?.at(-1) === id) group.rightful = founded
  }
}
