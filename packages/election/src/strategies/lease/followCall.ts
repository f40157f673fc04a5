/** Carries the messages of failsafe mode between a follower and its leader. */
import { createHash } from "node:crypto"

import { OptionInvalid, PeerCall, PeerCalls } from "@coterie/membership"
import { Effect, Option, Schema, type Scope } from "effect"

import type { FollowReply, FollowRequest } from "./core/failsafe.ts"
import { type ContenderEffect, type ContenderTiming, nodeOf } from "./core/leaseContenderState.ts"
import { holderAddress } from "./holderAddress.ts"

const Holder = Schema.String.check(Schema.isMaxLength(512))
const shared = { holder: Holder, epoch: Schema.Natural, sentAtMillis: Schema.Finite }
const Request = Schema.Struct({
  ...shared,
  follower: Holder,
  confirms: Schema.optionalKey(Schema.Finite),
  ttlMillis: Schema.Finite
})
const Reply = Schema.Struct({
  ...shared,
  repliedAtMillis: Schema.Finite,
  ttlMillis: Schema.Finite,
  covers: Schema.optionalKey(Schema.Boolean)
})

export interface FollowCall {
  /** Null when the holder does not answer, or no longer leads. */
  readonly ask: (request: FollowRequest) => Effect.Effect<FollowReply | null>
  /** Answers with the `Reply` among the effects of each request, until the scope closes. */
  readonly serve: (
    step: (request: FollowRequest) => Effect.Effect<ReadonlyArray<ContenderEffect>>
  ) => Effect.Effect<void, never, Scope.Scope>
}

const unused: FollowCall = { ask: () => Effect.succeed(null), serve: () => Effect.void }

/** The call for the lease of this name. Failsafe mode without `PeerCalls` is a defect (`OptionInvalid`). */
export const makeFollowCall = Effect.fnUntraced(function* (
  name: string,
  { outageMillis, ttlMillis }: ContenderTiming
): Effect.fn.Return<FollowCall> {
  if (outageMillis === undefined) return unused
  const calls = Option.getOrUndefined(yield* Effect.serviceOption(PeerCalls))
  if (calls === undefined) {
    const detail = "storeOutage needs PeerCalls, over which the followers confirm their leader"
    return yield* Effect.die(new OptionInvalid({ of: "LeaseElection", option: "storeOutage", detail }))
  }
  const call = PeerCall.make({
    // A node may contend for several leases, and their names need not be valid names of calls.
    name: `lease.follow.${createHash("sha256").update(name).digest("hex").slice(0, 12)}`,
    request: Request,
    reply: Schema.NullOr(Reply),
    timeout: Math.ceil(ttlMillis / 2)
  })
  return {
    ask: (request) => {
      const node = nodeOf(request.holder)
      return Effect.orElseSucceed(call.call(calls, holderAddress(node)?.node ?? node, request), () => null)
    },
    serve: (step) =>
      call.serve(calls, (request) =>
        Effect.map(step(request), (effects) => effects.find((one) => one._tag === "Reply")?.reply ?? null)
      )
  }
})
