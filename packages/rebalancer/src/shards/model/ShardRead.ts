/** The options, result and errors of a read at a copy of a shard's state. */
import type { ReadLevel } from "@coterie/election"
import type { NodeId } from "@coterie/membership"
import type { TimeInput } from "@coterie/membership/internal/options"
import { Schema } from "effect"

import { showKey } from "../core/showKey.ts"

/** How fresh the result must be, and how long the read may take. */
export interface ShardReadOptions {
  /**
   * How fresh the result must be: `"strong"`, `"bounded_staleness:N"` with N in seconds, or `"eventual"`. Default
   * `"strong"`.
   */
  readonly level?: ReadLevel | undefined
  /** A position that the copy must have applied, such as that of your own write. */
  readonly after?: number | undefined
  /** How long the whole read may take. Default 5 s. */
  readonly timeout?: TimeInput | undefined
}

/** The result of a read at a copy. */
export interface ShardRead<Answer = Schema.Json> {
  /** What `read` of the option `state` returned. */
  readonly answer: Answer
  /** The copy had applied at least this position. */
  readonly position: number
  /** In seconds. The result includes every write that was acknowledged this long before the read began. */
  readonly age: number
  /** The process that served the read. */
  readonly servedBy: NodeId
}

/** A read got no response. It changed nothing, so it is safe to repeat. */
export class ShardReadFailed extends Schema.TaggedError<ShardReadFailed>()("ShardReadFailed", {
  /** Name of the shards. */
  name: Schema.String,
  key: Schema.String,
  shard: Schema.Int,
  /** The cause, for programs; docs/developers/state.md lists the codes. */
  code: Schema.Literals([
    "invalidLevel",
    "invalidQuestion",
    "invalidAnswer",
    "readFailed",
    "catchUpFailed",
    "behind",
    "noCopy",
    "timeout",
    "overloaded",
    "aborted",
    "stopped"
  ]),
  /** The cause, for a person. */
  detail: Schema.String,
  /** With the code `readFailed`: a copy of what `read` threw. */
  error: Schema.optionalKey(Schema.Unknown)
}) {
  override get message(): string {
    const key = showKey(this.key)
    return `cannot read ${key} from shard ${this.shard} of ${this.name}: ${this.detail}`
  }
}
