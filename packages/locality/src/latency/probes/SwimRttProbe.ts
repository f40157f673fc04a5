/**
 * `RttProbe` by a call between agents over SWIM. Each sample sends one authenticated packet each way, so any pair can
 * be measured at any time.
 *
 * The layer also responds to the others' probes, so every measured agent must run it. The value includes both
 * processes' time for cryptography, which is well below 1 ms unless they are busy. SWIM's own probes (`Swim.rtt`)
 * measure at no extra cost, but their values are minutes old in a large cluster.
 */
import { type CallFailed, NodeId, PeerCall, PeerCalls } from "@coterie/membership"
import { checkOptions, type TimeInput } from "@coterie/membership/internal/options"
import { Effect, Layer } from "effect"

import { EchoLimits, unlessLate } from "./loopLateness.ts"
import { ProbeFailed, type ProbeTarget, RttProbe } from "./RttProbe.ts"

/** Options of `SwimRttProbe`. */
export interface SwimRttProbeOptions {
  /** The member beside a replica; undefined where none is known. Default the member of the replica's id. */
  readonly memberOf?: (target: ProbeTarget) => Effect.Effect<NodeId | undefined>
  /** How long one call may take. Default 3 s. */
  readonly timeout?: TimeInput
  /** A sample during which this process's event loop was later than this is not used. Default 5 ms. */
  readonly latenessMax?: TimeInput
}

/** Measures round trips with calls over SWIM. */
export const SwimRttProbe = {
  /** Measures and answers until its scope closes. An invalid option is a defect (`OptionInvalid`). */
  layer: (options: SwimRttProbeOptions = {}): Layer.Layer<RttProbe, never, PeerCalls> =>
    Layer.effect(
      RttProbe,
      Effect.gen(function* () {
        const limits = yield* checkOptions("SwimRttProbe", EchoLimits, options, ["memberOf"])
        const calls = yield* PeerCalls
        yield* rttCall.serve(calls, () => Effect.void)
        return { measure: makeMeasure({ memberOf: sameName, ...options, ...limits }, calls) }
      })
    )
}

const rttCall = PeerCall.make({ name: "rtt" })

const sameName = ({ id }: ProbeTarget): Effect.Effect<NodeId> => Effect.succeed(NodeId.make(id))

const makeMeasure = (
  { latenessMax, memberOf, timeout }: typeof EchoLimits.Type & Required<Pick<SwimRttProbeOptions, "memberOf">>,
  calls: PeerCalls["Service"]
) =>
  Effect.fn("SwimRttProbe.measure")(function* (target: ProbeTarget) {
    const member = yield* memberOf(target)
    const address = member === undefined ? undefined : yield* calls.addressOf(member)
    const refuse = (kind: ProbeFailed["kind"], detail: string) =>
      new ProbeFailed({ id: target.id, address: address ?? target.address, kind, detail })
    if (member === undefined || address === undefined) {
      return yield* refuse("unreachable", `${member ?? "nobody"} is known beside it as another living member`)
    }
    const call = Effect.timed(rttCall.call(calls, member, undefined, { timeout })).pipe(
      Effect.map(([roundTrip]) => roundTrip),
      Effect.mapError((failure) => refuse(kindOf(failure), failure.message))
    )
    return yield* unlessLate(call, latenessMax, refuse)
  })

const kindOf = ({ kind }: CallFailed): ProbeFailed["kind"] =>
  kind === "timeout" || kind === "refused" || kind === "busy" ? kind : "unreachable"
