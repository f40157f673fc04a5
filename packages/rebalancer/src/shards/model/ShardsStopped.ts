/** The error of `ready` when the process stops first. */
import { Schema } from "effect"

/** This process has stopped taking part in the shards. */
export class ShardsStopped extends Schema.TaggedError<ShardsStopped>()("ShardsStopped", {
  /** Name of the shards. */
  name: Schema.String
}) {
  override get message(): string {
    return `this process has stopped taking part in the shards of ${this.name}`
  }
}
