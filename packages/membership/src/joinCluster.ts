/** Membership for programs that do not use Effect: SWIM gossip over UDP, behind plain async functions. */
import { EventEmitter, on } from "node:events"

import { Context, Effect, Fiber, Layer, ManagedRuntime, References, Stream } from "effect"

import { type MemberRefused, watchAdmission } from "./join/admission.ts"
import { type JoinClusterOptions, readOptions } from "./join/joinOptions.ts"
import { type Member, Membership, type MembershipChangeKind, type MemberState } from "./Membership.ts"
import { layerLogger } from "./platform/programLogger.ts"
import { SwimTransport } from "./swim/SwimTransport.ts"

export { MemberRefused } from "./join/admission.ts"
export type { JoinClusterOptions } from "./join/joinOptions.ts"

/** A member as this process sees it. */
export interface ClusterMember {
  readonly id: string
  /** Where it gossips, as `host:port`. Undefined until this process has learned it. */
  readonly address: string | undefined
  /** A `suspect` member has missed a probe, and may still recover. A member that has `left` called `stop()`. */
  readonly state: MemberState
  readonly labels: Readonly<Record<string, string>>
}

/** What happened to one member. */
export interface ClusterChange {
  readonly kind: MembershipChangeKind
  readonly member: ClusterMember
  /** The evidence, as a readable clause. */
  readonly reason: string
}

/** `joinCluster` returns this handle, through which a process follows the members and leaves the cluster. */
export interface Cluster {
  /** The address that other members can give in their `seeds`. */
  readonly address: string
  /**
   * All known members, sorted by id: this one, and also those that have died or left. Throws `MemberRefused` once this
   * member was refused.
   */
  members(): ReadonlyArray<ClusterMember>
  /**
   * The changes from this call on, for a `for await` loop. The loop ends after `stop()`, and throws `MemberRefused` if
   * this member is refused.
   */
  changes(): AsyncIterable<ClusterChange>
  /** Replaces this member's labels. Rejects if they exceed the limits of `labels`, or if this member has stopped. */
  setLabels(labels: Readonly<Record<string, string>>): Promise<void>
  /** Tells the others that this member is leaving, which takes about a second, and closes the port. */
  stop(): Promise<void>
}

/**
 * Joins a cluster, and resolves once a seed has let this member in or all seeds have failed to. In the second case this
 * member is alone, and keeps trying. Rejects with `MemberRefused` if every seed refuses it for good, or if a live
 * member has its id. Also rejects if an option is invalid or the port cannot be opened.
 *
 * @example
 *   import { joinCluster } from "@coterie/membership/joinCluster"
 *
 *   // Between machines, give `keys` instead of `plaintext`.
 *   const cluster = await joinCluster({
 *     cluster: "cache",
 *     self: "a",
 *     port: 7946,
 *     seeds: ["127.0.0.1:7946"],
 *     plaintext: true
 *   })
 *   for await (const { kind, member } of cluster.changes()) console.log(member.id, kind)
 */
export const joinCluster = async (options: JoinClusterOptions): Promise<Cluster> => {
  const { layer, seeds } = await readOptions(options)
  const logs =
    options.logger === undefined ? Layer.succeed(References.MinimumLogLevel, "Error") : layerLogger(options.logger)
  const runtime = ManagedRuntime.make(Layer.provideMerge(layer, logs))
  const services = await runtime.context()
  const membership = Context.get(services, Membership)
  const { address } = Context.get(services, SwimTransport)
  const feed = makeFeed()
  const forwarding = runtime.runFork(
    Stream.runForEach(membership.changes, ({ kind, member, reason }) =>
      Effect.sync(() => feed.publish({ kind, member: plain(member), reason }))
    )
  )

  let refusal: MemberRefused | undefined
  let stopping: Promise<void> | undefined
  const leave = async () => {
    if (refusal === undefined) await runtime.runPromise(membership.leave)
    await runtime.dispose()
    await Effect.runPromise(Fiber.await(forwarding))
    feed.end(refusal)
  }
  const stop = () => (stopping ??= leave())
  const noteRefusal = Effect.catch((error: MemberRefused) => Effect.sync(() => void (refusal ??= error)))
  const { firstAttempt, untilRefused } = runtime.runSync(watchAdmission)
  const refused = runtime.runFork(noteRefusal(untilRefused))

  if (seeds.some((seed) => seed !== address)) await runtime.runPromise(noteRefusal(firstAttempt))
  if (refusal !== undefined) {
    await stop()
    throw refusal
  }
  refused.addObserver(() => void stop())

  return {
    address,
    members: () => {
      if (refusal !== undefined) throw refusal
      return Effect.runSync(membership.members).map(plain)
    },
    changes: feed.subscribe,
    setLabels: (labels) =>
      stopping === undefined
        ? runtime.runPromise(membership.setMetadata(labels))
        : Promise.reject(refusal ?? new Error("this member has stopped")),
    stop
  }
}

const plain = ({ address, id, metadata, state }: Member): ClusterMember => ({
  id,
  address,
  state,
  labels: metadata
})

/**
 * Passes changes to any number of loops. Each loop has its own buffer from the moment of `subscribe`, before its first
 * iteration.
 */
const makeFeed = () => {
  const emitter = new EventEmitter<{ change: [ClusterChange]; end: [] }>().setMaxListeners(0)
  let ended: { readonly error: Error | undefined } | undefined
  async function* read(events: AsyncIterable<ReadonlyArray<ClusterChange>> | readonly []) {
    for await (const changes of events) yield* changes
    if (ended?.error !== undefined) throw ended.error
  }
  return {
    publish: (change: ClusterChange) => void emitter.emit("change", change),
    subscribe: () => read(ended === undefined ? on(emitter, "change", { close: ["end"] }) : []),
    end: (error: Error | undefined) => {
      ended = { error }
      emitter.emit("end")
    }
  }
}
