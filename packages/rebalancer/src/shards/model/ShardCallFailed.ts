/** What a call to a shard fails with. */
import { Schema } from "effect"

import { showKey } from "../core/showKey.ts"

/** A call to the owner of a key has failed. `outcome` says whether its handler ran. */
export class ShardCallFailed extends Schema.TaggedError<ShardCallFailed>()("ShardCallFailed", {
  /** Name of the shards. */
  name: Schema.String,
  key: Schema.String,
  shard: Schema.Int,
  /**
   * `noOwner`: no owner accepted the request, so it is safe to repeat. `noAnswer`: the handler may have run, in part or
   * in full.
   */
  reason: Schema.Literals(["noOwner", "noAnswer"]),
  /** The cause, for programs; docs/reference/shards.md lists the codes. Every failure of a call has one. */
  code: Schema.optionalKey(
    Schema.Literals([
      "handlerFailed",
      "noOwner",
      "starting",
      "shardFailing",
      "unreachable",
      "overloaded",
      "invalidQuestion",
      "invalidAnswer",
      "ownerLost",
      "timeout",
      "aborted",
      "stopped",
      "ownKey",
      "unsupported"
    ])
  ),
  /** The cause, for a person. */
  detail: Schema.String,
  /** With the outcome `failed`: a copy of what the handler threw. */
  error: Schema.optionalKey(Schema.Unknown)
}) {
  /**
   * `failed`: the handler threw `error`. `notRun`: no handler ran or will run, so the call is safe to repeat.
   * `unknown`: a handler may have run, once.
   */
  readonly outcome: "failed" | "notRun" | "unknown" =
    this.code === "handlerFailed" ? "failed" : this.reason === "noOwner" ? "notRun" : "unknown"

  override get message(): string {
    const key = showKey(this.key)
    const shard = `shard ${this.shard} of ${this.name}`
    return this.outcome === "failed"
      ? `the call for ${key} reached ${shard}, but ${this.detail}`
      : `no response for ${key} from ${shard}: ${this.detail}`
  }
}

/** `ShardCallFailed` by outcome, with the type of what handlers throw. */
export type ShardCallFailure<Failure = Error> = ShardCallFailed &
  (
    | { readonly outcome: "failed"; readonly error: Failure }
    | { readonly outcome: "notRun" }
    | { readonly outcome: "unknown" }
  )
