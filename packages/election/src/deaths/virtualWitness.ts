/** `DeathProofs` on a machine in memory, for simulations and test clusters. */
import { Effect, Queue, Stream } from "effect"

import { type Death, deathOf, probationMillis, proofName, topicPrefix } from "./core/proofName.ts"
import type { VirtualMachine } from "./core/VirtualMachine.ts"
import type { Witness } from "./Witness.ts"

/** A process on a virtual machine. Pass this object to the machine's `kill`. */
export interface VirtualProcess {
  /** Unique among the processes of all machines: digits and lower-case letters. */
  readonly name: string
  readonly machine: VirtualMachine
  /** The machine's time of day. */
  readonly nowMillis: () => number
  /** Runs a callback as soon as the process can. */
  readonly post: (callback: () => void) => void
}

/** Call it when the process starts. */
export const virtualWitness = (process: VirtualProcess): Witness => {
  const { machine, nowMillis } = process
  const startedAtMillis = nowMillis()
  const isAlive = (proof: string): boolean => machine.sockets.get(proof)?.listener !== undefined
  const aliveAtStart = new Set([...machine.sockets.keys()].filter(isAlive))
  let offers = 0

  const check = (proof: string): Death | undefined => {
    const socket = machine.sockets.get(proof)
    if (socket === undefined || isAlive(proof)) return undefined
    const wasSeenAlive = aliveAtStart.has(proof)
    return deathOf(proof, { ...socket, nowMillis: nowMillis(), startedAtMillis, wasSeenAlive })
  }
  /** Polls now and after each change. */
  const observe = (poll: () => void): Effect.Effect<void> => {
    const watcher = (): void => process.post(poll)
    machine.watchers.add(watcher)
    poll()
    return Effect.sync(() => void machine.watchers.delete(watcher))
  }

  return {
    offer: (terms) =>
      Effect.acquireRelease(
        Effect.sync(() => {
          const name = proofName(terms, `${process.name}-${++offers}`)
          const socket = { listener: process, renewedAtMillis: nowMillis(), wasSettled: false }
          machine.sockets.set(name, socket)
          return {
            name,
            renew: () => void (socket.renewedAtMillis = nowMillis()),
            hold: (heldMillis = 0, wasRetrying = false) =>
              void Object.assign(socket, { wasSettled: heldMillis >= probationMillis, wasRetrying })
          }
        }),
        ({ name }) => Effect.sync(() => isAlive(name) && machine.remove(name))
      ),
    check: (proof) => Effect.sync(() => check(proof)),
    watch: (proof) =>
      Effect.suspend(() => {
        let stop = Effect.void
        return Effect.callback<Death | undefined>((resume) => {
          stop = observe(() => isAlive(proof) || resume(Effect.succeed(check(proof))))
        }).pipe(Effect.ensuring(Effect.suspend(() => stop)))
      }),
    deaths: (topic) =>
      Stream.callback<Death>((queue) => {
        const told = new Set<string>()
        const poll = (): void => {
          for (const proof of machine.sockets.keys()) {
            const death = proof.startsWith(topicPrefix(topic)) && !told.has(proof) ? check(proof) : undefined
            if (death === undefined) continue
            told.add(proof)
            Queue.offerUnsafe(queue, death)
          }
        }
        return Effect.acquireRelease(
          Effect.sync(() => observe(poll)),
          (stop) => stop
        )
      }),
    forget: ({ proof }) => Effect.sync(() => machine.remove(proof))
  }
}
