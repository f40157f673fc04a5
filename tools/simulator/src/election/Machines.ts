/** The machines of an election's nodes, which prove the deaths of their processes. */
import { type Death, deathOf, probationMillis, proofName } from "@coterie/election/-/src/deaths/core/proofName.ts"
import { VirtualMachine } from "@coterie/election/-/src/deaths/core/VirtualMachine.ts"

import { makeRandom, type Random } from "../Random.ts"

/** One process on its machine. If it crashes without `die`, its death is never proven, as when the machine is lost. */
export interface MachineProcess {
  readonly proof: string
  readonly machine: VirtualMachine
  renew(): void
  hold(heldMillis: number | undefined): void
  /** The deaths that its machine proves now. */
  deaths(): ReadonlyArray<Death>
  /** Calls back at each later death on its machine. */
  watch(onDeath: () => void): void
  /** Call it when the process crashes and its machine stays up. */
  die(): void
}

/** What the machines of a run are made of. */
export interface MachinesOptions {
  readonly seed: number
  /** Default: the seed decides. */
  readonly count?: number | undefined
  readonly leaseMillis: number
  /** Plants a false proof: a process counts as dead once it has not renewed for half a lease. */
  readonly trustsTimeouts?: boolean | undefined
}

/** Places each process. A node usually restarts where it ran, and sometimes elsewhere. */
export class Machines {
  /** The proofs of the processes that have really died. */
  readonly dead = new Set<string>()
  readonly #options: MachinesOptions
  readonly #nowMillis: () => number
  readonly #random: Random
  readonly #machines: ReadonlyArray<VirtualMachine>
  readonly #places = new Map<string, VirtualMachine>()
  #started = 0

  constructor(options: MachinesOptions, nowMillis: () => number) {
    this.#options = options
    this.#nowMillis = nowMillis
    this.#random = makeRandom(options.seed ^ 0x5eed)
    this.#machines = Array.from({ length: options.count ?? this.#random.pick([1, 2, 5]) }, () => new VirtualMachine())
  }

  start(node: string): MachineProcess {
    const before = this.#random.chance(0.8) ? this.#places.get(node) : undefined
    const machine = before ?? this.#random.pick(this.#machines)
    this.#places.set(node, machine)
    const { leaseMillis, trustsTimeouts = false } = this.#options
    const proof = proofName({ topic: "", validMillis: 2 * leaseMillis }, String(++this.#started))
    const startedAtMillis = this.#nowMillis()
    const aliveAtStart = new Set(machine.sockets.keys()).difference(this.dead)
    const listener = {}
    const socket = { listener, renewedAtMillis: startedAtMillis, wasSettled: false }
    machine.sockets.set(proof, socket)
    return {
      proof,
      machine,
      renew: () => void (socket.renewedAtMillis = this.#nowMillis()),
      hold: (heldMillis = 0) => void (socket.wasSettled = heldMillis >= probationMillis),
      deaths: () =>
        [...machine.sockets].flatMap(([name, other]) => {
          const nowMillis = this.#nowMillis()
          const isSilent = trustsTimeouts && nowMillis - other.renewedAtMillis > leaseMillis / 2
          if (other.listener !== undefined && !isSilent) return []
          const death = deathOf(name, { ...other, nowMillis, startedAtMillis, wasSeenAlive: aliveAtStart.has(name) })
          if (death === undefined && other.listener === undefined) machine.sockets.delete(name)
          return death ?? []
        }),
      watch: (onDeath) => void machine.watchers.add(onDeath),
      die: () => {
        this.dead.add(proof)
        machine.kill(listener)
      }
    }
  }
}
