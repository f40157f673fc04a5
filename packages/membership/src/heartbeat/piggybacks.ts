/** The piggybacks of one node, called in the order of registration. One that dies is counted and skipped. */
import { Effect, type Schema, type Scope } from "effect"

import type { NodeId } from "../Membership.ts"
import { logSeldom } from "../platform/logSeldom.ts"
import { isPayloadName } from "./HeartbeatMessage.ts"
import { countRiderFailure, countUnclaimed } from "./heartbeatMetrics.ts"
import type { HeartbeatPiggyback } from "./Heartbeats.ts"

/** Payloads of one beat by piggyback. */
export type Payloads = Readonly<Record<string, Schema.Json>>

/** All piggybacks as one. */
export interface Piggybacks {
  readonly ride: (rider: HeartbeatPiggyback) => Effect.Effect<void, never, Scope.Scope>
  readonly request: (peer: NodeId) => Effect.Effect<Payloads>
  readonly maySkipRepeats: (rider: string) => boolean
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
    ask: (rider: HeartbeatPiggyback) => Effect.Effect<Schema.Json | undefined>
  ) {
    const payloads: Array<readonly [string, Schema.Json]> = []
    for (const rider of piggybacks.values()) {
      if (!meets(rider, peer)) continue
      const payload = yield* guarded(
        rider.name,
        Effect.suspend(() => ask(rider))
      )
      if (payload !== undefined) payloads.push([rider.name, payload])
    }
    return Object.fromEntries(payloads)
  })

  const count = (from: NodeId, payloads: Payloads) =>
    countUnclaimed(
      Object.keys(payloads).filter((name) => {
        const rider = piggybacks.get(name)
        return rider === undefined || !meets(rider, from)
      }).length
    )

  return {
    ride: (rider) =>
      Effect.acquireRelease(
        Effect.suspend(() => {
          const { name } = rider
          if (piggybacks.has(name)) return Effect.die(`rider ${name} is already on this node`)
          if (!isPayloadName(name)) return Effect.die("the name of a rider is not a PayloadName")
          piggybacks.set(name, rider)
          return Effect.void
        }),
        () => Effect.sync(() => piggybacks.delete(rider.name))
      ),
    request: (peer) => gather(peer, (rider) => rider.request(peer)),
    maySkipRepeats: (name) => piggybacks.get(name)?.maySkipRepeats === true,
    needsEveryRound: (peer) =>
      [...piggybacks.values()].some((rider) => rider.maySkipRepeats !== true && meets(rider, peer)),
    onTick: Effect.suspend(() =>
      Effect.forEach(piggybacks.values(), ({ name, onTick }) => guarded(name, onTick), { discard: true })
    ),
    onBeat: (from, payloads) =>
      Effect.andThen(
        count(from, payloads),
        gather(from, (rider) => rider.onBeat(from, own(payloads, rider.name)))
      ),
    onReply: (from, payloads, sent) =>
      Effect.andThen(
        count(from, payloads),
        gather(from, (rider) => passReply(rider, from, own(payloads, rider.name), sent))
      )
  }
}

const passReply = (rider: HeartbeatPiggyback, from: NodeId, payload: Schema.Json | undefined, sent?: Payloads) => {
  const wasLeftOut = rider.maySkipRepeats === true && sent !== undefined && !Object.hasOwn(sent, rider.name)
  return wasLeftOut && payload === undefined ? Effect.undefined : Effect.as(rider.onReply(from, payload), undefined)
}

const own = (payloads: Payloads, name: string) => (Object.hasOwn(payloads, name) ? payloads[name] : undefined)

const guarded = <A>(rider: string, effect: Effect.Effect<A>): Effect.Effect<A | undefined> =>
  Effect.catchDefect(effect, (defect) =>
    Effect.logWarning("a heartbeat rider died", { rider, defect }).pipe(
      logSeldom(`rider died: ${rider}`),
      Effect.andThen(countRiderFailure(rider)),
      Effect.as(undefined)
    )
  )
