/** `DeathProofs` on the real machine. */
import { isMainThread } from "node:worker_threads"

import { Clock, Effect, Queue, Stream } from "effect"

import { type Death, deathOf, probationMillis, topicPrefix, validMillisOf } from "./core/proofName.ts"
import {
  type Contact,
  contact,
  listFiles,
  modifiedAtMillis,
  openSocket,
  removeFile,
  unreadySuffix
} from "./socketFiles.ts"
import { noWitness, type Witness } from "./Witness.ts"

/** macOS refuses connections when a backlog is full, and Bun and Deno have sockets and errors of their own. */
export const machineWitness = (): Witness =>
  process.platform === "linux" && !("bun" in process.versions) && !("deno" in process.versions)
    ? witnessIn(`/dev/shm/coterie-${process.geteuid?.()}`)
    : noWitness

/** How often `deaths` looks for new runs. Polling needs no inotify instance, of which a user has only 128. */
const scanMillis = 1000

/** The pause before the next connection to a run that has hung up. It doubles while the connections are short. */
const retryMillis = { first: 2, max: 1000 }

const sweepMillis = 60_000

/** How many dead runs' files are kept whose proofs have no time limit. */
const unlimitedMax = 256

const systemClock = Clock.Clock.defaultValue()
const nowMillis = (): number => systemClock.currentTimeMillisUnsafe()

/** Real time says nothing about the leases of a test on virtual time. */
const onRealTime = <A, R>(effect: Effect.Effect<A, never, R>): Effect.Effect<A | undefined, never, R> =>
  Clock.clockWith((clock) => ("adjust" in clock ? Effect.undefined : effect))

/** The witness whose sockets are in this directory. */
export const witnessIn = (directory: string): Witness => {
  let sweptAtMillis = -Infinity
  const offer: Witness["offer"] = Effect.fnUntraced(function* (terms) {
    // The socket of a worker thread closes with the thread, while its process lives on.
    if (!isMainThread) return undefined
    const socket = yield* Effect.acquireRelease(
      Effect.sync(() => openSocket(directory, terms)),
      (opened) => Effect.sync(() => opened?.close())
    )
    if (socket === undefined) return undefined
    if (Math.abs(nowMillis() - sweptAtMillis) > sweepMillis) {
      sweptAtMillis = nowMillis()
      void sweep(directory)
    }
    return {
      name: socket.name,
      renew: () => socket.touch(nowMillis()),
      hold: (heldMillis = 0, wasRetrying = false) =>
        socket.mark({ wasSettled: heldMillis >= probationMillis, wasRetrying })
    }
  }, onRealTime)

  /** All who watch one run share a connection, as the ticks of many jobs do. */
  const watches = new Map<string, { readonly waiting: Set<(death: Death | undefined) => void>; stop: () => void }>()
  const watch = (proof: string, onEnd: (death: Death | undefined) => void): (() => void) => {
    const running = watches.get(proof)
    const shared = running ?? { waiting: new Set(), stop: () => {} }
    shared.waiting.add(onEnd)
    if (running === undefined) {
      watches.set(proof, shared)
      shared.stop = follow(directory, proof, (death) => {
        watches.delete(proof)
        for (const tell of shared.waiting) tell(death)
      })
    }
    return () => {
      shared.waiting.delete(onEnd)
      if (shared.waiting.size > 0 || watches.get(proof) !== shared) return
      watches.delete(proof)
      shared.stop()
    }
  }

  const deaths = (topic: string) =>
    Stream.callback<Death>((queue) =>
      onRealTime(
        Effect.acquireRelease(
          Effect.sync(() => followTopic(directory, topic, (death) => Queue.offerUnsafe(queue, death))),
          (stop) => Effect.sync(stop)
        )
      )
    )

  return {
    offer,
    check: (proof) =>
      onRealTime(Effect.promise(async () => deathIn(proof, await probe(directory, proof), { wasSeenAlive: false }))),
    watch: (proof) =>
      onRealTime(
        Effect.callback<Death | undefined>((resume) =>
          Effect.sync(watch(proof, (death) => resume(Effect.succeed(death))))
        )
      ),
    deaths,
    forget: ({ proof }) => Effect.asVoid(onRealTime(Effect.sync(() => removeFile(directory, proof))))
  }
}

const deathIn = (proof: string, ended: Contact, { wasSeenAlive }: { readonly wasSeenAlive: boolean }) =>
  ended._tag === "Dead"
    ? deathOf(proof, {
        ...ended.marks,
        nowMillis: nowMillis(),
        startedAtMillis: nowMillis() - process.uptime() * 1000,
        wasSeenAlive
      })
    : undefined

const probe = (directory: string, proof: string): Promise<Contact> =>
  new Promise((end) => {
    const { hangUp } = contact(directory, proof, { connect: () => hangUp(), end })
  })

/** Stays connected to a run until it is dead or its file is gone. Returns a function that stops. */
const follow = (directory: string, proof: string, onEnd: (death: Death | undefined) => void): (() => void) => {
  let wasSeenAlive = false
  let isStopped = false
  let timer: NodeJS.Timeout | undefined
  let connection: ReturnType<typeof contact> | undefined
  const attach = (pauseMillis: number): void => {
    const sinceMillis = nowMillis()
    connection = contact(directory, proof, {
      connect: () => void (wasSeenAlive = true),
      end: (ended) => {
        if (isStopped) return
        if (ended._tag !== "Closed") return onEnd(deathIn(proof, ended, { wasSeenAlive }))
        const pause = nowMillis() - sinceMillis > retryMillis.max ? retryMillis.first : pauseMillis
        // oxlint-disable-next-line no-restricted-globals -- a timer of Effect would keep the process alive
        timer = setTimeout(attach, pause, Math.min(2 * pause, retryMillis.max)).unref()
      }
    })
  }
  attach(retryMillis.first)
  return () => {
    isStopped = true
    clearTimeout(timer)
    connection?.hangUp()
  }
}

const followTopic = (directory: string, topic: string, onDeath: (death: Death) => void): (() => void) => {
  const prefix = topicPrefix(topic)
  const followed = new Map<string, () => void>()
  const scan = (): void => {
    for (const name of listFiles(directory)) {
      if (!name.startsWith(prefix) || followed.has(name)) continue
      followed.set(
        name,
        follow(directory, name, (death) => death && onDeath(death))
      )
    }
    for (const [name, stop] of followed) {
      if (modifiedAtMillis(directory, name) !== undefined) continue
      stop()
      followed.delete(name)
    }
  }
  // oxlint-disable-next-line no-restricted-globals -- a timer of Effect would keep the process alive
  const timer = setInterval(scan, scanMillis).unref()
  scan()
  return () => {
    clearInterval(timer)
    for (const stop of followed.values()) stop()
  }
}

/** Removes the files of dead runs that can prove nothing more, and the oldest of those without a limit. */
const sweep = async (directory: string): Promise<void> => {
  const files = listFiles(directory)
    .map((name) => ({ name, ageMillis: nowMillis() - (modifiedAtMillis(directory, name) ?? Infinity) }))
    .toSorted((one, other) => one.ageMillis - other.ageMillis)
  let unlimited = 0
  for (const { ageMillis, name } of files) {
    if (name.endsWith(unreadySuffix) && ageMillis > sweepMillis) removeFile(directory, name)
    const validMillis = validMillisOf(name)
    if (validMillis === undefined) continue
    const isSpent = validMillis === Infinity ? ++unlimited > unlimitedMax : ageMillis > validMillis
    if (isSpent && (await probe(directory, name))._tag === "Dead") removeFile(directory, name)
  }
}
