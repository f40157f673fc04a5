/** The piggybacks of one node, called in the order of registration. One that dies is counted and skipped. */
import { Effect, type Schema, type Scope } from "effect"

import type { NodeId } from "../Membership.ts"
import { logSeldom } from "../platform/logSeldom.ts"
import { isPayloadName } from "./HeartbeatMessage.ts"
import { countPiggybackFailure, countUnclaimed } from "./heartbeatMetrics.ts"
import type { HeartbeatPiggyback } from "./Heartbeats.ts"

/** Payloads of one beat by piggyback. */
export type Payloads = Readonly<Record<string, Schema.Json>>

/** All piggybacks as one. */
export interface Piggybacks {
  readonly ride: (piggyback: HeartbeatPiggyback) => Effect.Effect<void, never, Scope.Scope>
  readonly request: (peer: NodeId) => Effect.Effect<Payloads>
  readonly maySkipRepeats: (name: string) => boolean
  /** Whether a piggyback needs a beat to this peer in every round. */
  readonly needsEveryRound: (peer: NodeId) => boolean
  readonly onTick: Effect.Effect<void>
  readonly onBeat: (from: NodeId, payloads: Payloads) => Effect.Effect<Payloads>
  /**
   * `sent` has the payloads of our beat. A piggyback that was left out of the beat is called only if the reply has a
   * payload for it.
   */
  readonly onReply: (from: NodeId, payloads: Payloads, sent?: Payloads) => Effect.Effect<void>
}

/**
 * Starts without piggybacks. Only those with the audience `everybody` exchange payloads with peers that are not
 * configured.
 */
export const makePiggybacks = (isConfigured: (peer: NodeId) => boolean = () => true): Piggybacks => {
  const piggybacks = new Map<string, HeartbeatPiggyback>()

  const meets = ({ audience }: HeartbeatPiggyback, peer: NodeId): boolean =>
    audience === "everybody" || isConfigured(peer)

  const gather = Effect.fnUntraced(function* (
    peer: NodeId,
    ask: (piggyback: HeartbeatPiggyback) => Effect.Effect<Schema.Json | undefined>
  ) {
    const payloads: Array<readonly [string, Schema.Json]> = []
    for (const piggyback of piggybacks.values()) {
      if (!meets(piggyback, peer)) continue
      const payload = yield* guarded(
        piggyback.name,
        Effect.suspend(() => ask(piggyback))
      )
      if (payload !== undefined) payloads.push([piggyback.name, payload])
    }
    return Object.fromEntries(payloads)
  })

  const count = (from: NodeId, payloads: Payloads) =>
    countUnclaimed(
      Object.keys(payloads).filter((name) => {
        const piggyback = piggybacks.get(name)
        return piggyback === undefined || !meets(piggyback, from)
      }).length
    )

  return {
    ride: (piggyback) =>
      Effect.acquireRelease(
        Effect.suspend(() => {
          const { name } = piggyback
          if (piggybacks.has(name)) return Effect.die(`rider ${name} is already on this node`)
          if (!isPayloadName(name)) return Effect.die("the name of a rider is not a PayloadName")
          piggybacks.set(name, piggyback)
          return Effect.void
        }),
        () => Effect.sync(() => piggybacks.delete(piggyback.name))
      ),
    request: (peer) => gather(peer, (piggyback) => piggyback.request(peer)),
    maySkipRepeats: (name) => piggybacks.get(name)?.maySkipRepeats === true,
    needsEveryRound: (peer) =>
      [...piggybacks.values()].some((piggyback) => piggyback.maySkipRepeats !== true && meets(piggyback, peer)),
    onTick: Effect.suspend(() =>
      Effect.forEach(piggybacks.values(), ({ name, onTick }) => guarded(name, onTick), { discard: true })
    ),
    onBeat: (from, payloads) =>
      Effect.andThen(
        count(from, payloads),
        gather(from, (piggyback) => piggyback.onBeat(from, own(payloads, piggyback.name)))
      ),
    onReply: (from, payloads, sent) =>
      Effect.andThen(
        count(from, payloads),
        gather(from, (piggyback) => passReply(piggyback, from, own(payloads, piggyback.name), sent))
      )
  }
}

const passReply = (piggyback: HeartbeatPiggyback, from: NodeId, payload: Schema.Json | undefined, sent?: Payloads) => {
  const wasLeftOut = piggyback.maySkipRepeats === true && sent !== undefined && !Object.hasOwn(sent, piggyback.name)
  return wasLeftOut && payload === undefined ? Effect.undefined : Effect.as(piggyback.onReply(from, payload), undefined)
}

const own = (payloads: Payloads, name: string) => (Object.hasOwn(payloads, name) ? payloads[name] : undefined)

const guarded = <A>(name: string, effect: Effect.Effect<A>): Effect.Effect<A | undefined> =>
  Effect.catchDefect(effect, (defect) =>
    Effect.logWarning("a heartbeat rider died", { rider: name, defect }).pipe(
      logSeldom(`rider died: ${name}`),
      Effect.andThen(countPiggybackFailure(name)),
      Effect.as(undefined)
    )
  )
